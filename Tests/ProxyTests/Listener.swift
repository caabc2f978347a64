import ClusterAPI
import NIOCore
import TestSupport

@testable import Proxy

/// A proxy of the nodes n1, n2 and n3, with a clock that the test moves.
struct Listener {
    var knowledge: ClusterKnowledge
    var now = NIODeadline.uptimeNanoseconds(0) + .hours(1)

    init(zone: String? = nil, seed: Int? = nil, saved: ProxyState? = nil, isStarting: Bool = false) {
        knowledge = ClusterKnowledge(
            endpoints: ["n1", "n2", "n3"], rules: .init(maxLagSeconds: 5, zone: zone, replicaSeed: seed), saved: saved)
        if !isStarting { knowledge.endStart() }
    }

    var query: RoutingQuery { RoutingQuery(epoch: knowledge.primary?.epoch ?? 0, index: knowledge.primary?.index ?? 0) }

    mutating func hear(_ answer: RoutingAnswer, from node: String = "n1", to query: RoutingQuery? = nil, hasLeader: Bool = true) {
        now = now + .milliseconds(10)
        knowledge.take(answer, to: query ?? self.query, from: node, hasLeader: hasLeader, at: now)
    }

    /// Completes the write of the state file.
    mutating func save() { knowledge.recordSaved(knowledge.state) }

    /// The next process, after its wait for the nodes. Its state has been through the file.
    func restarted() throws -> Listener {
        let folder = try TemporaryFolder()
        let file = StateFile(path: folder.path("state.json"), endpoints: knowledge.endpoints)
        try file.write(knowledge.state)
        defer { withExtendedLifetime(folder) {} }
        return Listener(saved: try file.read())
    }

    mutating func lose(_ nodes: String...) { for node in nodes { _ = knowledge.noteFailure(of: node, reason: "refused", at: now) } }

    /// The server's name, or why the client waits.
    func way(_ kind: ClientKind = .writer, readers: [String: Int] = [:], avoided: Set<String> = []) -> String {
        switch knowledge.directions(at: now).choice(for: kind, readers: readers, avoided: avoided) {
        case .connect(let server): server.name
        case .wait(let reason): reason
        }
    }
}

extension RoutingAnswer {
    init(
        _ step: PrimaryAnswer.Step, _ server: String? = nil, epoch: UInt64, index: UInt64? = nil, writable: Bool? = true, age: UInt64 = 0,
        confirmed: Bool = false, replicas: [(name: String, zone: String?, lag: UInt64)] = []
    ) {
        let primary = PrimaryAnswer(server: server, address: server.map { "\($0):3306" }, epoch: epoch, step: step)
        self.init(primary: primary, index: index ?? 10 * epoch + (server == nil ? 0 : 2))
        if server != nil, let writable { (self.writable, seenMilliseconds) = (writable, age) }
        self.confirmed = confirmed
        self.replicas = replicas.map { ReadableReplica(name: $0.name, address: "\($0.name):3306", zone: $0.zone, lagSeconds: $0.lag) }
    }
}
