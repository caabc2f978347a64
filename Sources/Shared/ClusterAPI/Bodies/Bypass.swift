/// The body of `POST /v1/bypass`: lets the primary commit without the cluster. The node that answers does that itself, also without a leader.
package struct BypassRequest: RequestParameters {
    @Field("The reason, shown in the status and the history: at most 200 bytes.")
    package var reason: String?
    @Field("The minimum duration of the bypass: seconds, or a string like 2h. At most 7 days.")
    package var duration: AgeAmount?
    @Field("Whether to continue even if a server that can be promoted is unreachable.")
    package var force: Bool?
    @Field("The server that must be the primary, usually the one that a dry run returned.")
    package var server: String?
    @Field("If true, nothing is changed, and the response shows what would be.")
    package var dryRun: Bool?

    package init() {}
}

/// The answer to `POST /v1/bypass` and `DELETE /v1/bypass`.
package struct BypassAnswer: APIObject {
    @Field("The server whose commits do not wait for the cluster. Null if there is no bypass.")
    package var server: String?
    @Field("A short description of each change.")
    package var changes: [String] = []
    @Field("Warnings for the operator.")
    package var warnings: [String] = []

    package init() {}
}
