/// A MySQL server to which connections lead.
struct Destination: Codable, Hashable, Sendable {
    var name: String
    /// `host:port`.
    var address: String
}

/// The port at which a client has connected.
enum ClientKind: Sendable {
    case writer, reader
}

/// Where connections lead now. It changes only if a connection may have to do something, and not with each second of lag.
struct Directions: Hashable, Sendable {
    /// What a new connection does.
    enum Choice: Hashable {
        case connect(Destination)
        /// The client gets this clause in its error if it has waited too long.
        case wait(reason: String)
    }

    /// Nil while there is none.
    var primary: Destination?
    /// Why new writers wait, as a clause. If there is no primary, it is also the reason for readers.
    var obstacle: String? = "no node has answered yet"
    /// The replicas that may get new readers, in the order of preference: those in the proxy's zone, and the others.
    var replicas: [[Destination]] = []

    /// - Parameters:
    ///   - readers: the number of connections of readers, by the server's address.
    ///   - avoided: the addresses at which a connection has failed a moment ago.
    func choice(for kind: ClientKind, readers: [String: Int] = [:], avoided: Set<String> = []) -> Choice {
        if kind == .reader {
            for group in replicas {
                let usable = group.filter { !avoided.contains($0.address) }
                if let best = usable.min(by: { readers[$0.address] ?? 0 < readers[$1.address] ?? 0 }) { return .connect(best) }
            }
        }
        if let primary, kind == .reader || obstacle == nil { return .connect(primary) }
        return .wait(reason: obstacle ?? "there is no primary")
    }

    func isPrimary(_ server: Destination) -> Bool { primary?.address == server.address }

    /// Whether a connection that a server has not greeted yet goes on waiting for that server.
    func allows(_ kind: ClientKind, at server: Destination) -> Bool {
        isPrimary(server) || kind == .reader && replicas.joined().contains { $0.address == server.address }
    }
}
