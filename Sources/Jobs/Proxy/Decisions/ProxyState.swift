import ClusterAPI
import LogFormat

/// The part of a proxy's knowledge that lasts through an outage of all nodes, and through its own restart.
struct ProxyState: Hashable, Sendable {
    /// Nil until a node has reported one.
    var primary: KnownPrimary?
    /// The highest generation that a node or a server has shown, by the cluster's UUID.
    var generations: [String: KnownGeneration] = [:]
    var servers: [RoutedServer] = []
    /// That of the account with which the proxy polls the ``servers``.
    var password: String?
    /// Nil unless a server has been polled since the last response of a node with a leader.
    var watch: ServerWatch?

    /// The highest generation of the cluster that the proxy follows; nil if that was never recovered.
    var generation: KnownGeneration? { primary?.cluster.flatMap { generations[$0] } }
    /// That generation, for comparisons.
    var highest: Generation { generation?.value ?? .first }
    /// The last server that was taken for the primary.
    var lastPrimary: Destination? { watch?.primary ?? primary?.server }
}

/// A generation, and the signature with which the proxy can prove it to a node. It is stored as text.
struct KnownGeneration: Hashable, Sendable {
    /// Far more than a signature has. A header that is too long would make each request fail.
    private static let maxTokenBytes = 512

    let value: Generation
    /// See ``RoutingAnswer/generation``.
    let token: String

    /// A generation without a signature, as a server shows it.
    init(_ value: Generation) { (self.value, token) = (value, "\(value).") }

    /// Nil if the text is not a ``RoutingAnswer/generation``.
    init?(token: String) {
        guard token.utf8.count <= Self.maxTokenBytes, let value = Generation(parsing: token.prefix { $0 != "." }) else { return nil }
        (self.value, self.token) = (value, token)
    }

    var isSigned: Bool { !token.hasSuffix(".") }
}

extension KnownGeneration: Codable {
    init(from decoder: any Decoder) throws {
        guard let generation = KnownGeneration(token: try String(from: decoder)) else {
            throw DecodingError.dataCorrupted(.init(codingPath: decoder.codingPath, debugDescription: "not a generation"))
        }
        self = generation
    }

    func encode(to encoder: any Encoder) throws { try token.encode(to: encoder) }
}
