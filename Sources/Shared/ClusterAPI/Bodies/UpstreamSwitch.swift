/// The body of `POST /v1/upstream/switch`.
package struct UpstreamSwitch: RequestParameters, CustomStringConvertible {
    @Field("The server to read from, as mysql://user@host:port. It replaces all other upstream servers.")
    package var url: String
    @Field("The password for the server. Defaults to the password stored in the cluster, if that belongs to this server.")
    package var password: String?
    @Field("The expected current version of the upstream settings. If omitted, the version is not checked.")
    package var version: WholeNumber?
    @Field("Whether to switch even if the server's transactions differ from those in the cluster log.")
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
