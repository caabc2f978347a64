/// The body of `POST /v1/bypass`: lets the primary commit without the cluster. The node that answers does that itself, also without a leader.
package struct BypassRequest: RequestParameters {
    @Field("Why, for the status and the history: at most 200 bytes.")
    package var reason: String?
    @Field("It lasts at least this long: seconds, or a text like 2h. At most 7 days.")
    package var duration: AgeAmount?
    @Field("Whether to go on although a server that can become the primary cannot be reached.")
    package var force: Bool?
    @Field("Only this server may be the primary, usually the one that a dry run has named.")
    package var server: String?
    @Field("Whether nothing is changed, and the answer says what would be.")
    package var dryRun: Bool?

    package init() {}
}

/// The answer to `POST /v1/bypass` and `DELETE /v1/bypass`.
package struct BypassAnswer: APIObject {
    @Field("The server whose commits do not wait for the cluster. Null if there is no bypass.")
    package var server: String?
    @Field("The changes, each as a phrase.")
    package var changes: [String] = []
    @Field("What a person should know.")
    package var warnings: [String] = []

    package init() {}
}
