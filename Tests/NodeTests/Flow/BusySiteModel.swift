import Common
import Glibc
import LogFormat
import MySQLClient
import NIOCore
import NodeBase

@testable import NodeFailover
@testable import NodeStatus
@testable import NodeUpstream

/// A primary with its writers and two replicas, in steps of a millisecond. The estimate, the rule and the pacer are the product's.
///
/// There are three kinds of writers. Clients commit again as soon as they have their ACK, as those of sysbench do. Visitors keep coming, however
/// slow the site is. A job is one more client, whose transactions are heavy for the replicas.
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

    /// Each visitor places one order.
    struct Visitors {
        var perSecond = 0.0
        /// Whether they arrive at random, or at equal intervals.
        var isRandom = false
        /// Whether each order changes the same row, and holds its lock until the ACK.
        var sharesRow = true
        /// The connections of the application's pool; nil if each visitor opens one.
        var pool: Int?
    }

    struct Job {
        /// The transactions that it has yet to commit.
        var count: Int
        /// What one of them takes on the primary and on a replica, in milliseconds.
        var primaryTime: Int
        var replicaTime: Double
        var bytes = 500
        /// Nil while it waits for an ACK.
        fileprivate var dueAt: Int? = 0

        init(count: Int = .max, primaryTime: Int, replicaTime: Double, bytes: Int = 500) {
            (self.count, self.primaryTime, self.replicaTime, self.bytes) = (count, primaryTime, replicaTime, bytes)
        }
    }

    private enum Writer {
        case client, job
        case visitor(arrivedAt: Int)
    }

    private static let maxConnections = 151

    var replicas = ["db2": Replica(), "db3": Replica()]
    /// A change applies at once, as if the program had been started again.
    var clients: Int { didSet { arrivals = Array(now..<now + clients) } }
    var transactionBytes = 500
    /// What a client needs for a transaction without flow control, in milliseconds.
    var clientTime = 30
    var visitors = Visitors() { didSet { nextVisitorAt = Double(now) } }
    var job: Job?
    var switchover: String?
    var view: FailoverDecision.View
    private(set) var rule = FlowRule()
    /// Those of all writers.
    private(set) var commitsPerSecond: [Int] = []
    /// The orders that have committed, that have found no free connection, and that have taken over 100 ms.
    private(set) var orders = (committed: 0, failed: 0, slow: 0)
    /// In milliseconds.
    private(set) var longestDelay = 0
    private(set) var lastHeldAt: Int?
    private(set) var now = 0

    private var log = [(bytes: Int, extraTime: Double)](repeating: (0, 0), count: 10)
    private var dump = DumpAssembler.Progress()
    private var pacer = ACKPacer()
    private var arrivals: [Int]
    private var waiting: [(offset: UInt64, since: Int, writer: Writer)] = []
    /// The arrival times of the visitors who wait for the row or for the pool.
    private var queue: [Int] = []
    private var committingVisitors = 0
    private var nextVisitorAt = 0.0
    private var primaryPolledAt = 0
    private var seed: UInt64 = 1

    init(target: UInt64?, clients: Int = 32) {
        view = ServerSamples.overview { $0.failover.policy.targetLagSeconds = target }.view
        self.clients = clients
        arrivals = Array(0..<clients)
    }

    /// A site with the target of `init`, and only visitors.
    init(_ visitors: Visitors) {
        self.init(target: 10, clients: 0)
        self.visitors = visitors
    }

    private var clock: NIODeadline { .uptimeNanoseconds(UInt64(now + 1000) * 1_000_000) }

    private var delay: TimeAmount { lastHeldAt.map { now - $0 < 1000 } == true ? pacer.meanDelay : .zero }

    var throttling: FailoverReport.Throttling? { rule.period.report(delay: delay, at: clock) }

    private var sessions: SessionCounts {
        let active = min(queue.count + committingVisitors, visitors.pool ?? .max)
        return SessionCounts(
            connections: 10 + clients + (visitors.pool ?? active), rowLockWaits: visitors.sharesRow ? max(0, active - 1) : 0,
            maxConnections: Self.maxConnections)
    }

    /// The true catch-up time.
    func seconds(of name: String) -> Double {
        let replica = replicas[name]!
        return (replica.applied..<log.count).reduce(0) { $0 + time(of: $1, at: replica) } / 1000
    }

    /// Above 0 and up to 1. Each run gets the same numbers.
    mutating func draw() -> Double {
        seed = seed &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
        return Double(seed >> 40 + 1) / Double(1 << 24)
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

    /// A node that has just started becomes the leader.
    mutating func forgetHistory() {
        for name in ServerSamples.names { view[name].progress = ServerProgress() }
        (rule, pacer.limit) = (FlowRule(), nil)
    }

    mutating func run(seconds: Int) {
        for _ in 0..<seconds {
            commitsPerSecond.append(0)
            for _ in 0..<1000 {
                write()
                if let end = pacer.removeDue(at: clock) { acknowledge(end) }
                for name in ["db2", "db3"] { apply(at: name) }
                pollPrimary()
                now += 1
            }
        }
    }

    private mutating func write() {
        while let time = arrivals.first, time <= now {
            arrivals.removeFirst()
            commit(.client, bytes: transactionBytes)
        }
        if let due = job?.dueAt, due <= now, let running = job, running.count > 0 {
            (job!.count, job!.dueAt) = (running.count - 1, nil)
            commit(.job, bytes: running.bytes, extraTime: running.replicaTime)
        }
        while visitors.perSecond > 0, nextVisitorAt <= Double(now) {
            nextVisitorAt += 1000 / visitors.perSecond * (visitors.isRandom ? -Glibc.log(draw()) : 1)
            if sessions.connections < Self.maxConnections { queue.append(now) } else { orders.failed += 1 }
        }
        while !queue.isEmpty, committingVisitors < (visitors.sharesRow ? 1 : visitors.pool ?? .max) {
            committingVisitors += 1
            commit(.visitor(arrivedAt: queue.removeFirst()), bytes: transactionBytes)
        }
    }

    private mutating func commit(_ writer: Writer, bytes: Int, extraTime: Double = 0) {
        log.append((bytes, extraTime))
        (dump.transactions, dump.bytes) = (dump.transactions + 1, dump.bytes + UInt64(bytes))
        waiting.append((dump.bytes, now, writer))
        let end = UpstreamPosition(file: [], offset: dump.bytes)
        if pacer.hold(end, after: dump, at: clock) { lastHeldAt = now } else { acknowledge(end) }
    }

    private mutating func acknowledge(_ end: UpstreamPosition) {
        while let first = waiting.first, first.offset <= end.offset {
            longestDelay = max(longestDelay, now - waiting.removeFirst().since)
            commitsPerSecond[now / 1000] += 1
            switch first.writer {
            case .client: if arrivals.count < clients { arrivals.append(now + clientTime) }
            case .job: if let time = job?.primaryTime { job?.dueAt = now + time }
            case .visitor(let arrivedAt):
                (committingVisitors, orders.committed) = (committingVisitors - 1, orders.committed + 1)
                if now - arrivedAt > 100 { orders.slow += 1 }
            }
        }
    }

    private func time(of index: Int, at replica: Replica) -> Double {
        replica.commitTime + Double(log[index].bytes) * replica.byteTime + log[index].extraTime
    }

    private mutating func apply(at name: String) {
        var replica = replicas[name]!
        let isStalled = replica.isStalled || now % replica.pause.period < replica.pause.length
        if !isStalled { replica.credit += 1 }
        while replica.applied < log.count, !isStalled {
            // A heavy transaction ends its group.
            var (end, total) = (replica.applied, 0.0)
            repeat {
                (total, end) = (total + time(of: end, at: replica), end + 1)
            } while end < min(replica.applied + replica.group, log.count) && log[end - 1].extraTime == 0
            guard replica.credit >= total else { break }
            (replica.applied, replica.credit) = (end, replica.credit - total)
        }
        if replica.applied == log.count { replica.credit = 0 }
        if replica.answers, now - replica.polledAt >= (rule.closelyPolled.contains(name) ? 200 : 1000) {
            replica.polledAt = now
            poll(name, applied: replica.applied)
        }
        replicas[name] = replica
    }

    private mutating func poll(_ name: String, applied: Int) {
        view.log = ServerSamples.set("db1:1-\(log.count)")
        view.required = view.log
        view[name].facts?.executed = ServerSamples.set("db1:1-\(applied)")
        let (facts, moment, time) = (view[name].facts!, LogMoment(required: view.log, eventBytes: dump.bytes), clock)
        view[name].progress.record(facts, log: moment, at: time)
        decide()
    }

    private mutating func pollPrimary() {
        let isClose = rule.closelyPolled.contains("db1")
        guard now - primaryPolledAt >= (isClose ? 200 : 1000) else { return }
        let counts = isClose ? sessions : nil
        (view["db1"].progress.sessions, primaryPolledAt) = (counts, now)
        decide()
    }

    private mutating func decide() {
        let (decision, delay, time) = (FailoverDecision(view), delay, clock)
        rule.update(decision, switchingTo: switchover, delay: delay, at: time)
        pacer.limit = rule.limit
    }
}
