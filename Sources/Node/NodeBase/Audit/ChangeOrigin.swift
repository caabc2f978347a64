import Common

/// Where a change of the cluster comes from: a request to the admin API.
package struct ChangeOrigin: Codable, Hashable, Sendable {
    /// The token that a request came with.
    package enum Token: String, Codable, Sendable {
        case none, read, full
    }

    private static let maxRequestBytes = 200

    /// The request whose change is being carried out; nil while the cluster changes something by itself.
    @TaskLocal package static var current: ChangeOrigin?

    /// Method and path, as `PUT /v1/retention`.
    var request: String
    /// The client's IP address; nil if it is not known.
    package var address: String?
    /// Nil if it is not known.
    package var token: Token?
    /// The name of the person, from the header `From`. Kingbus does not verify it. Nil if the client has not sent the header.
    package var user: String?
    /// The node that has received the request and passed it on to the leader; nil if the leader has received it.
    package var node: String?

    /// The person and the address, as far as they are known: `ann@pc7 (10.0.0.5)`.
    package var author: String { user.map { user in address.map { "\(user) (\($0))" } ?? user } ?? address ?? "unknown" }

    package init(request: String) { self.request = TerminalText.escaped(request, upTo: Self.maxRequestBytes) }
}
