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

    /// Why the requests of a connection are held back.
    enum Hold: Hashable {
        /// The primary is about to become read-only, or is so.
        case switchover
        case stop
        /// The nodes no longer send readers to its replica.
        case unfitReplica
    }

    /// Nil while there is none.
    var primary: Destination?
    /// Why new writers wait, as a clause. If there is no primary, it is also the reason for readers.
    var obstacle: String? = "no Kingbus node has responded yet"
    /// The replicas that may get new readers, in the order of preference: those in the proxy's zone, and the others.
    var replicas: [[Destination]] = []
    /// The addresses of those that have no free connection. Such a server greets a client, and refuses it only after its login.
    var fullReplicas: Set<String> = []
    /// Whether a node with a leader has judged the replicas, so that one that is missing is unfit.
    var knowsReplicas = false
    /// Nil if readers are spread. Otherwise a number by which the proxies prefer different replicas.
    var replicaSeed: Int?
    /// Whether writers are held back for a switchover.
    var isDraining = false
    /// See ``RoutingAnswer/cutsWaiting``.
    var cutsWaiting = false
    /// Whether the proxy is about to exit.
    var isStopping = false

    /// - Parameters:
    ///   - readers: the number of connections of readers, by the server's address.
    ///   - avoided: the addresses at which a connection has failed a moment ago.
    func choice(for kind: ClientKind, readers: [String: Int] = [:], avoided: Set<String> = []) -> Choice {
        if kind == .reader {
            for group in replicas {
                let usable = group.filter { !avoided.contains($0.address) && !fullReplicas.contains($0.address) }
                if let best = best(of: usable, readers: readers) { return .connect(best) }
            }
        }
        if let primary, kind == .reader || obstacle == nil { return .connect(primary) }
        return .wait(reason: obstacle ?? "there is no primary")
    }

    /// With one replica, the one that has the readers keeps them, even if another one fits again.
    private func best(of group: [Destination], readers: [String: Int]) -> Destination? {
        func count(_ server: Destination) -> Int { readers[server.address] ?? 0 }
        guard let replicaSeed, !group.isEmpty else { return group.min { count($0) < count($1) } }
        let first = replicaSeed % group.count
        return (group[first...] + group[..<first]).min { count($0) > count($1) }
    }

    /// Nil if the requests of a connection are forwarded.
    func hold(of kind: ClientKind, at server: Destination) -> Hold? {
        if kind == .writer, isDraining { return .switchover }
        if isStopping { return .stop }
        return kind == .reader && knowsReplicas && !allows(kind, at: server) ? .unfitReplica : nil
    }

    func isPrimary(_ server: Destination) -> Bool { primary?.address == server.address }

    /// Whether a connection that a server has not greeted yet goes on waiting for that server.
    func allows(_ kind: ClientKind, at server: Destination) -> Bool {
        isPrimary(server) || kind == .reader && replicas.joined().contains { $0.address == server.address }
    }
}
