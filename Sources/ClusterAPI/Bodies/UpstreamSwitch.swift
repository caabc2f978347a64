/// The body of `POST /v1/upstream/switch`.
package struct UpstreamSwitch: RequestParameters, CustomStringConvertible {
    /// The server to pull from, as `mysql://user@host:port?…`. It replaces all servers of the upstream.
    package var url: String
    /// Nil keeps the stored password if the server is one of the upstream's already.
    package var password: String?
    /// The version of the upstream that the sender has seen; nil replaces any version.
    package var version: WholeNumber?
    /// Whether to accept that the server lacks transactions of the log, or has others in addition.
    package var force: Bool?

    package init(url: String, password: String? = nil, version: UInt64? = nil, force: Bool? = nil) {
        self.url = url
        self.password = password
        self.version = version.map(WholeNumber.init)
        self.force = force
    }

    package enum CodingKeys: CodingKey, CaseIterable { case url, password, version, force }

    /// Without the password, and without the URL, which may contain one.
    package var description: String { "UpstreamSwitch(version \(version.map { "\($0.value)" } ?? "any"))" }
}
