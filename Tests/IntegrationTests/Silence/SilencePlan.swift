import TestSupport

/// One or two faults that overlap. The same seed gives the same plan.
///
/// A plan names hosts by numbers: 0 has the primary when the plan begins, and 1 and 2 have the replicas.
struct SilencePlan: Sendable {
    enum Port: CaseIterable { case server, peer, binlog, admin }

    enum Fault: Equatable {
        case powerLoss(Int)
        case pausedNode(Int)
        case pausedServer(Int)
        /// The host and the other hosts do not reach each other. Clients reach all.
        case partition(Int)
        /// Packets from one host to another are dropped: all, or those for one port.
        case oneWay(from: Int, to: Int, Port?)
        case closedPorts(Int, [Port])
        case flapping(Int, downMilliseconds: Int, upMilliseconds: Int)
        case backupLock(Int)
        case globalReadLock(Int)
        case writable(Int)
        /// `failover --to`. A write of two seconds can delay it.
        case change(to: Int, isDelayed: Bool)
        /// Of a server; nil for the cluster.
        case maintenance(Int?)

        /// The hosts at which something fails; empty for the work of a person.
        var failing: Set<Int> {
            switch self {
            case .powerLoss(let host), .pausedNode(let host), .pausedServer(let host), .partition(let host), .closedPorts(let host, _),
                .flapping(let host, _, _):
                [host]
            case .oneWay(let from, let to, _): [from, to]
            case .backupLock, .globalReadLock, .writable, .change, .maintenance: []
            }
        }
    }

    /// When a fault begins, after the one before it has begun.
    enum Start {
        case after(milliseconds: Int)
        /// When a change of the primary has reached this step, or after some seconds without a change.
        case atStep(String)
    }

    struct Event {
        var fault: Fault
        var start = Start.after(milliseconds: 0)
        /// Nil if the fault lasts until the writes have been judged.
        var milliseconds: Int?
    }

    /// The steps of a change, in their order.
    static let steps = ["leaving", "closed", "chosen", "open"]

    let seed: UInt64
    /// The host whose node leads at first.
    let leader: Int
    let events: [Event]
    /// The time from the beginning of the last fault until the writes are judged.
    let hold: Duration

    init(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        self.seed = seed
        leader = random.oneIn(2) ? 0 : 1 + random.below(2)
        var faults: [Fault]
        let replica = 1 + random.below(2)
        let change = Fault.change(to: replica, isDelayed: random.oneIn(3))
        switch random.below(12) {
        case 0, 1: faults = [Self.failure(&random)]
        case 2, 3: faults = [change, Self.failure(&random)]
        case 4, 5: faults = [change, random.oneIn(2) ? .pausedNode(leader) : .pausedServer(random.oneIn(2) ? 0 : replica)]
        case 6: faults = [change, Self.work(&random)]
        case 7: faults = [random.oneIn(2) ? .writable(1 + random.below(2)) : Self.work(&random), change]
        case 8: faults = [random.oneIn(3) ? .writable(replica) : Self.work(&random), Self.failure(&random)]
        case 9: faults = [Self.failure(&random), Self.work(&random)]
        default: faults = [Self.failure(&random), Self.failure(&random)]
        }
        if faults.count == 2, faults[0] == faults[1] { faults.removeLast() }
        var events = faults.map { fault in
            // A person who has made a server writable ends that only when the server answers.
            let isShort = random.oneIn(3) && fault != .writable(1) && fault != .writable(2)
            return Event(fault: fault, milliseconds: isShort ? 200 + random.below(5000) : nil)
        }
        if events.count == 2 {
            let isPlanned = faults[0] == change
            let mayChange = isPlanned || faults[0].failing == [0]
            events[1].start =
                mayChange && !random.oneIn(3)
                ? .atStep(Self.steps[random.below(Self.steps.count)]) : .after(milliseconds: random.below(isPlanned ? 800 : 4000))
        }
        self.events = events
        hold = .milliseconds(4000 + random.below(4000))
    }

    /// The primary's host fails in half of the cases.
    private static func failure(_ random: inout SeededGenerator) -> Fault {
        let host = random.oneIn(2) ? 0 : 1 + random.below(2)
        switch random.below(10) {
        case 0, 1, 2: return .powerLoss(host)
        case 3: return .pausedNode(host)
        case 4: return .pausedServer(host)
        case 5: return .partition(host)
        case 6, 7: return .oneWay(from: (host + 1 + random.below(2)) % 3, to: host, [nil, nil, .server, .peer, .binlog][random.below(5)])
        case 8: return .closedPorts(host, [[.server], [.peer], [.server, .peer], [.binlog, .admin], Port.allCases][random.below(5)])
        default: return .flapping(host, downMilliseconds: 1000 + random.below(1500), upMilliseconds: 300 + random.below(500))
        }
    }

    private static func work(_ random: inout SeededGenerator) -> Fault {
        let host = random.below(3)
        switch random.below(5) {
        case 0: return .backupLock(host)
        case 1: return .globalReadLock(host)
        case 2: return .maintenance(random.oneIn(4) ? nil : host)
        default: return .change(to: host, isDelayed: false)
        }
    }

    /// Whether writes must come back without a person while the faults last.
    ///
    /// - Parameter primary: the host of the last primary.
    func promisesWrites(primary: Int) -> Bool {
        let failures = events.map(\.fault.failing).filter { !$0.isEmpty }
        if failures.count == 2, failures[0].union(failures[1]).count > 1 { return false }
        return events.allSatisfy { event in
            switch event.fault {
            // The primary answers a node that can lead, so it is not replaced.
            case .globalReadLock(primary), .closedPorts(primary, [.server]): event.milliseconds != nil
            case .writable, .maintenance(nil), .maintenance(primary): failures.isEmpty
            default: true
            }
        }
    }
}

extension SilencePlan: CustomStringConvertible {
    var description: String {
        let parts = events.enumerated().map { index, event in
            (index == 0 ? "" : "\(event.start) ") + "\(event.fault)" + (event.milliseconds.map { " for \($0) ms" } ?? "")
        }
        return "leader \(leader), \(parts.joined(separator: ", "))".replacing("IntegrationTests.SilencePlan.Port", with: "")
    }
}
