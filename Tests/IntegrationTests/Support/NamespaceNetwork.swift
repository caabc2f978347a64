import Glibc
import TestSupport
import Testing

/// Machines of a simulated network. Each is a network namespace with an interface eth0, which is connected to a bridge in one more namespace.
final class NamespaceNetwork: Sendable {
    struct Machine: Sendable {
        let address: String
        let space: NetworkNamespace
    }

    /// The addresses of the cluster's members, 14 at most.
    static let memberAddresses = "10.77.0.0/28"
    static let outsideAddress = "10.77.0.100"

    let members: [Machine]
    /// A machine that is not a member: that of the primary, or that of the clients.
    let outside: Machine
    /// Nil if no member is far away.
    let link: LongLink?
    private let bridges: [NetworkNamespace]

    /// Whether this process may create such a network, and drop packets in it.
    static func isPermitted() async -> Bool {
        guard getuid() == 0, let network = try? await NamespaceNetwork(members: 1) else { return false }
        return (try? await network.apply([.loss(perMille: 10)], to: 0)) != nil
    }

    /// - Parameter far: this many members, the last ones, are at the other end of the ``link``.
    init(members count: Int, far: Int = 0) async throws {
        bridges = try (0...min(far, 1)).map { _ in try NetworkNamespace() }
        for bridge in bridges { try await bridge.run("ip link add bridge0 type bridge; ip link set bridge0 up") }
        link = far > 0 ? try await LongLink(between: bridges[0], and: bridges[1]) : nil
        var members: [Machine] = []
        for number in 1...count {
            members.append(try await Self.machine("10.77.0.\(number)", at: bridges[number > count - far ? 1 : 0]))
        }
        self.members = members
        outside = try await Self.machine(Self.outsideAddress, at: bridges[0])
    }

    private static func machine(_ address: String, at bridge: NetworkNamespace) async throws -> Machine {
        let space = try NetworkNamespace()
        let port = "port\(address.split(separator: ".").last ?? "")"
        try await bridge.run(
            """
            ip link add \(port) type veth peer name eth0 netns \(space.path)
            ip link set \(port) master bridge0
            ip link set \(port) up
            """)
        try await space.run(
            """
            ip link set lo up
            ip address add \(address)/24 dev eth0
            ip link set eth0 up
            """)
        return Machine(address: address, space: space)
    }

    /// Gives a member's network these faults and no others, all at the same moment.
    func apply(_ faults: [NetworkFault], to member: Int) async throws {
        try await load(faults.flatMap(\.rules), at: member)
    }

    /// Waits until TCP has delivered what these members have sent to each other. After a fault it does not try again at once.
    func waitForDelivery(between places: [Int]) async throws {
        for from in places {
            for to in places where to != from {
                let sockets = "ss -Htn state established state syn-sent dst \(members[to].address)"
                try await eventually("the packets from \(members[from].address) to arrive at \(members[to].address)") {
                    // The third column has the bytes that are not acknowledged.
                    (try? await members[from].space.run(sockets + " | awk '{ bytes += $3 } END { exit NR == 0 || bytes > 0 }'")) != nil
                }
            }
        }
    }

    /// Gives a member's network these faults while `body` runs, in addition to its other ones.
    func with(
        _ faults: [NetworkFault], at member: Int, isolation: isolated (any Actor)? = #isolation, during body: () async throws -> Void
    ) async throws {
        let rules = faults.flatMap(\.rules)
        try await load(rules, at: member, options: "--noflush")
        try await body()
        try await load(rules.map { $0.replacing("-A ", with: "-D ") }, at: member, options: "--noflush")
    }

    /// Makes a member silent for the time `down`, lets it answer for the time `up`, and so on, while `body` runs.
    func withFlappingLink(
        at member: Int, down: Duration, up: Duration, isolation: isolated (any Actor)? = #isolation, during body: () async throws -> Void
    ) async throws {
        let flapping = Task.detached {
            while !Task.isCancelled {
                try await self.with([.isolation], at: member) { try? await Task.sleep(for: down) }
                try? await Task.sleep(for: up)
            }
        }
        defer { flapping.cancel() }
        try await body()
        flapping.cancel()
        try await flapping.value
    }

    private func load(_ rules: [String], at member: Int, options: String = "") async throws {
        let table = (["*filter"] + rules + ["COMMIT"]).joined(separator: "\n")
        try await members[member].space.run("iptables-restore --wait \(options) <<'END'\n\(table)\nEND")
    }
}

extension Trait where Self == ConditionTrait {
    static var needsNamespaces: Self { .enabled("needs root, network namespaces and iptables") { await NamespaceNetwork.isPermitted() } }
    static var needsLongLink: Self { .enabled(if: LongLink.isPermitted, "needs /dev/net/tun") }
}
