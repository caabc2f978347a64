import Foundation
import Synchronization

/// The clients of a site. They send the numbered transactions of the shop, read the newest orders, and record what they were told. Each client is a
/// thread, and ends after ``stop()``.
final class Application: Sendable {
    struct Address: Equatable {
        var host: String
        var port: Int
    }

    /// Which server has answered a client, and when.
    struct Answer {
        var server: String
        var time = ContinuousClock.now
    }

    private struct State {
        var writers: Address
        var readers: Address?
        /// The answer that has first shown each order.
        var read: [Int: Answer] = [:]
        /// The servers that have been the primary.
        var known: Set<String> = []
        var lastSent: ContinuousClock.Instant?
        var lastCommit = ContinuousClock.now
        var isPaused = false
        var isOver = false
    }

    /// Between two transactions of a client, in seconds.
    private static let interval = 0.5
    private static let maxCrowd = 40

    /// Numbers and records the transactions.
    let clients: WritingClients
    private let shop: YearShop
    private let site: YearSite
    private let state: Mutex<State>

    /// Begins to write at the first server.
    init(_ shop: YearShop, at site: YearSite) {
        self.shop = shop
        self.site = site
        clients = WritingClients(of: site, [])
        state = Mutex(State(writers: site.address(of: site.servers[0])))
        // This client gives up soon. So it notices the end of a fault before TCP has repeated the packets of the others.
        repeatedly { $0.commitOnce(within: .seconds(3)) }
        for _ in 1...2 { repeatedly { shop.habits.contains(.pool) ? $0.commitInOneSession() : $0.commitOnce(within: .seconds(30)) } }
        repeatedly { $0.readOrders() }
        if shop.habits.contains(.crowd) { repeatedly { $0.growCrowd() } }
        for server in site.servers where shop.habits.contains(.staleClients) {
            repeatedly { application in
                if application.state.withLock({ $0.known.contains(server.name) }) {
                    application.commitOnce(at: site.address(of: server), within: .seconds(60))
                }
                Thread.sleep(forTimeInterval: Self.interval)
            }
        }
    }

    func connect(writers: Address, readers: Address? = nil) { state.withLock { ($0.writers, $0.readers) = (writers, readers) } }

    /// Lets stale clients write to a server that Kingbus has never named.
    func learn(of server: MySQLServer) { state.withLock { _ = $0.known.insert(server.name) } }

    func forgetFormerPrimaries() { state.withLock { $0.known = [] } }

    var isPaused: Bool {
        get { state.withLock { $0.isPaused } }
        set {
            state.withLock { state in
                if state.isPaused { state.lastCommit = .now }
                state.isPaused = newValue
            }
        }
    }

    func stop() { state.withLock { $0.isOver = true } }

    var isOver: Bool { state.withLock { $0.isOver } }

    /// Sends one request of ``Visitors`` in a new session. It blocks its thread.
    func visit(within timeout: Duration) throws {
        var session = try open(state.withLock { $0.writers }, within: timeout)
        try commit(in: &session, isStale: false, within: timeout) { YearShop.visit($0, timeout: timeout) }
    }

    /// Sends one transaction that has one more statement, and does not wait for its answer.
    func send(with statement: @escaping @Sendable (Int) -> String = { _ in "DO 0" }) {
        Thread.detachNewThread { self.commitOnce(within: .seconds(60), with: statement) }
    }

    // MARK: - What it has seen

    var reported: [Int: Answer] {
        Dictionary(uniqueKeysWithValues: clients.commits.map { ($0.number, Answer(server: $0.server, time: $0.reported)) })
    }
    var read: [Int: Answer] { state.withLock { $0.read } }
    /// The number of transactions without an answer.
    var waiting: Int { clients.waitingCount }
    /// How long no commit has ended. Stale clients do not count.
    var pause: Duration { state.withLock { $0.isPaused ? .zero : $0.lastCommit.duration(to: .now) } }

    /// Whether a commit was reported that began after this time. Stale clients do not count.
    func hasCommitted(after time: ContinuousClock.Instant) -> Bool { state.withLock { $0.lastSent.map { $0 > time } ?? false } }

    // MARK: - Clients

    private var isWorking: Bool { state.withLock { !$0.isPaused && !$0.isOver } }

    private func repeatedly(_ work: @escaping @Sendable (Application) -> Void) {
        Thread.detachNewThread {
            while !self.isOver {
                if self.isWorking { work(self) }
                Thread.sleep(forTimeInterval: Self.interval)
            }
        }
    }

    private func open(_ address: Address, within deadline: Duration) throws -> SQLSession {
        try SQLSession.open(as: "app", host: address.host, port: address.port, in: site.clientSpace, within: deadline)
    }

    /// - Parameter server: nil for the address of the writers.
    private func commitOnce(at server: Address? = nil, within deadline: Duration, with statement: (Int) -> String = { _ in "DO 0" }) {
        do {
            var session = try open(server ?? state.withLock { $0.writers }, within: deadline)
            try commit(in: &session, isStale: server != nil, within: deadline) { shop.transaction($0, with: statement($0)) }
        } catch {}
    }

    /// After an error, it connects again at once, and goes on until that fails, too.
    private func commitInOneSession() {
        let address = state.withLock { $0.writers }
        for _ in 1...2 {
            do {
                var session = try open(address, within: .seconds(30))
                while state.withLock({ !$0.isOver && $0.writers == address }) {
                    if isWorking { try commit(in: &session, isStale: false, within: .seconds(30)) { shop.transaction($0) } }
                    Thread.sleep(forTimeInterval: Self.interval)
                }
                return
            } catch {}
        }
    }

    private func commit(in session: inout SQLSession, isStale: Bool, within deadline: Duration, _ transaction: (Int) -> String) throws {
        let commit = try clients.commit(in: &session, within: deadline, transaction)
        state.withLock { state in
            state.known.insert(commit.server)
            if !isStale { (state.lastCommit, state.lastSent) = (commit.reported, max(commit.sent, state.lastSent ?? commit.sent)) }
        }
    }

    private func growCrowd() {
        guard pause > .seconds(1), waiting < Self.maxCrowd else { return }
        for _ in 1...5 { Thread.detachNewThread { self.commitOnce(within: .seconds(8)) } }
    }

    private func readOrders() {
        for address in state.withLock({ [$0.writers, $0.readers] }).compactMap(\.self) {
            let sql = "SELECT id, @@port FROM shop.orders ORDER BY id DESC LIMIT 30"
            let rows = try? SQLSession.run(
                sql, as: "app", host: address.host, port: address.port, in: site.clientSpace, within: .seconds(2))
            let orders = (rows ?? []).map { (Int($0[0]) ?? 0, Answer(server: (try? site.name(ofPort: $0[1])) ?? "")) }
            state.withLock { $0.read.merge(orders) { first, _ in first } }
            Thread.sleep(forTimeInterval: Self.interval)
        }
    }
}
