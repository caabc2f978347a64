/// The body of `POST /v1/upstream/switch`.
package struct UpstreamSwitch: RequestParameters, CustomStringConvertible {
    @Field("The server to read from, as mysql://user@host:port. It replaces all others.")
    package var url: String
    @Field("The password for the server. Without it, the stored one is used if it was for this server.")
    package var password: String?
    @Field("The version that the change replaces. Without it, any version is replaced.")
    package var version: WholeNumber?
    @Field("Whether to accept that the server has other transactions than the log.")
    package var force: Bool?

    package init() {}

    package init(url: String, password: String? = nil, version: UInt64? = nil, force: Bool? = nil) {
        self.url = url
        self.password = password
        self.version = version.map(WholeNumber.init)
        self.force = force
    }

    /// Without the password, and without the URL, which may contain one.
    package var description: String { "UpstreamSwitch(version \(version.map { "\($0.value)" } ?? "any"))" }
}
