import Common
import LogFormat
import MySQLClient
import NIOCore
import NodeBase

@testable import NodeFailover
@testable import NodeStatus
@testable import NodeUpstream

/// Clients that commit again as soon as they have their ACK, and two replicas, in steps of a millisecond. The estimate, the rule and the pacer
/// are the product's.
struct BusySiteModel {
    struct Replica {
        /// What it needs for a commit and for a byte, in milliseconds. It commits in groups of `group`.
        var commitTime = 2.0
        var byteTime = 0.0001
        var group = 8
        var isStalled = false
        /// It is also stalled at the beginning of each period, in milliseconds.
        var pause = (length: 0, period: 1)
        var answers = true
        fileprivate var (applied, credit, polledAt) = (10, 0.0, -1000)
    }

    var replicas = ["db2": Replica(), "db3": Replica()]
    var transactionBytes = 500
    /// What a client needs for a transaction without flow control, in milliseconds.
    var clientTime = 30
    var switchover: String?
    var view: FailoverDecision.View
    private(set) var commitsPerSecond: [Int] = []
    /// In milliseconds.
    private(set) var longestDelay = 0
    private(set) var lastHeldAt: Int?
    private(set) var now = 0

    private var sizes = [Int](repeating: 0, count: 10)
    private var dump = DumpAssembler.Progress()
    private var pacer = ACKPacer()
    private var closelyPolled: Set<String> = []
    private var arrivals: [Int]
    private var waiting: [(offset: UInt64, since: Int)] = []

    init(target: UInt64?, clients: Int = 32) {
        view = ServerSamples.overview { $0.failover.policy.targetLagSeconds = target }.view
        arrivals = Array(0..<clients)
    }

    private var clock: NIODeadline { .uptimeNanoseconds(UInt64(now + 1000) * 1_000_000) }

    /// The true catch-up time.
    func seconds(of name: String) -> Double {
        let replica = replicas[name]!
        return sizes[replica.applied...].reduce(0) { $0 + replica.commitTime + Double($1) * replica.byteTime } / 1000
    }

    mutating func change(_ body: (inout Replica) -> Void) { for name in ["db2", "db3"] { body(&replicas[name]!) } }

    /// Gives a replica the highest priority.
    mutating func prefer(_ name: String) {
        let target = view.settings.policy.targetLagSeconds
        view.settings =
            ServerSamples.settings { settings in
                var server = settings.failover[name]!
                (server.priority, settings.failover.policy.targetLagSeconds) = (200, target)
                settings.register(server, at: 1)
            }.failover
    }

    mutating func run(seconds: Int) {
        for _ in 0..<seconds {
            commitsPerSecond.append(0)
            for _ in 0..<1000 {
                commit()
                for name in ["db2", "db3"] { apply(at: name) }
                now += 1
            }
        }
    }

    private mutating func commit() {
        while let time = arrivals.first, time <= now {
            arrivals.removeFirst()
            sizes.append(transactionBytes)
            (dump.transactions, dump.bytes) = (dump.transactions + 1, dump.bytes + UInt64(transactionBytes))
            waiting.append((dump.bytes, now))
            let end = UpstreamPosition(file: [], offset: dump.bytes)
            if pacer.hold(end, after: dump, at: clock) { lastHeldAt = now } else { acknowledge(end) }
        }
        if let end = pacer.takeDue(at: clock) { acknowledge(end) }
    }

    private mutating func acknowledge(_ end: UpstreamPosition) {
        while let first = waiting.first, first.offset <= end.offset {
            longestDelay = max(longestDelay, now - waiting.removeFirst().since)
            arrivals.append(now + clientTime)
            commitsPerSecond[now / 1000] += 1
        }
    }

    private mutating func apply(at name: String) {
        var replica = replicas[name]!
        let isStalled = replica.isStalled || now % replica.pause.period < replica.pause.length
        if !isStalled { replica.credit += 1 }
        while replica.applied < sizes.count, !isStalled {
            let count = min(replica.group, sizes.count - replica.applied)
            let time = Double(count) * (replica.commitTime + Double(sizes[replica.applied]) * replica.byteTime)
            guard replica.credit >= time else { break }
            (replica.applied, replica.credit) = (replica.applied + count, replica.credit - time)
        }
        if replica.applied == sizes.count { replica.credit = 0 }
        if replica.answers, now - replica.polledAt >= (closelyPolled.contains(name) ? 200 : 1000) {
            replica.polledAt = now
            poll(name, applied: replica.applied)
        }
        replicas[name] = replica
    }

    private mutating func poll(_ name: String, applied: Int) {
        view.log = ServerSamples.set("db1:1-\(sizes.count)")
        view.required = view.log
        view[name].facts?.executed = ServerSamples.set("db1:1-\(applied)")
        let (facts, log, time) = (view[name].facts!, LogMoment(required: view.log, eventBytes: dump.bytes), clock)
        view[name].progress.take(facts, log: log, at: time)
        let rule = FlowRule(FailoverDecision(view), switchingTo: switchover)
        (pacer.limit, closelyPolled) = (rule.limit, rule.closelyPolled)
    }
}
