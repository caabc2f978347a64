/// Where a change of the cluster comes from: a request to the admin API.
struct ChangeOrigin: Codable, Hashable, Sendable {
    /// The token that a request came with.
    enum Token: String, Codable, Sendable {
        case none, read, full
    }

    private static let maxRequestBytes = 200

    /// The request whose change is being carried out; nil while the cluster changes something by itself.
    @TaskLocal static var current: ChangeOrigin?

    /// Method and path, as `PUT /v1/retention`.
    var request: String
    /// The client's IP address; nil if it is not known.
    var address: String?
    /// Nil if it is not known.
    var token: Token?
    /// The name of the person, from the header `From`. Kingbus does not verify it. Nil if the client has not sent the header.
    var user: String?
    /// The node that has received the request and passed it on to the leader; nil if the leader has received it.
    var node: String?

    init(request: String) { self.request = LineLogHandler.onOneLine(request, upTo: Self.maxRequestBytes) }
}
