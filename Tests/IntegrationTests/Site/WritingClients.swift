import Synchronization
import TestSupport
import Testing

/// Clients that send numbered transactions, and record each commit that is reported to them. A transaction that fails, or has no answer in time, was
/// not reported.
///
///     let clients = WritingClients(of: site, [Writer(target: .primary) { "INSERT INTO safe.t VALUES (\($0))" }])
///     try await clients.write { try await clients.nextCommit(after: .now) }
final class WritingClients: Sendable {
    struct Commit {
        let number: Int
        let server: String
        let sent: ContinuousClock.Instant
        let reported: ContinuousClock.Instant
        /// The first value that its statements have returned.
        let value: String?
    }

    private struct State {
        var lastNumber = 0
        /// In the order in which they were reported.
        var commits: [Commit] = []
        var reported: [Int: String] = [:]
        /// The transactions without an answer, by number. The server behind a load balancer is not known.
        var waiting: [Int: (server: String?, sent: ContinuousClock.Instant)] = [:]
        var refusals = 0
        var primary: String?
    }

    private final class Period: Sendable {
        let isOver = Atomic(false)
    }

    /// The pause between two requests for the name of the primary. It adds to each measured time, but a shorter one needs more processor time.
    private static let primaryPause = Duration.milliseconds(isLongRun ? 50 : 200)

    private let site: any JudgedSite
    private let writers: [Writer]
    private let state = Mutex(State())

    init(of site: any JudgedSite, _ writers: [Writer]) {
        self.site = site
        self.writers = writers
    }

    // MARK: - Writing

    /// Lets each client send one transaction after the other while `body` runs, and waits for the end of their last ones.
    ///
    /// - Parameter others: clients that write instead of the usual ones. A call inside `body` adds them to those that write already.
    @discardableResult
    func write<Value>(with others: [Writer]? = nil, during body: () async throws -> Value) async throws -> Value {
        let (writers, period) = (others ?? writers, Period())
        return try await withThrowingTaskGroup(of: Void.self) { group in
            if writers.contains(where: { $0.target == .primary }) { group.addTask { await self.followPrimary(in: period) } }
            for writer in writers { group.addTask { await self.write(as: writer, in: period) } }
            let result: Result<Value, any Error>
            do { result = .success(try await body()) } catch { result = .failure(error) }
            period.isOver.store(true, ordering: .relaxed)
            try await group.waitForAll()
            return try result.get()
        }
    }

    private func followPrimary(in period: Period) async {
        while !period.isOver.load(ordering: .relaxed) {
            if let primary = try? await site.currentPrimary() { state.withLock { $0.primary = primary } }
            try? await Task.sleep(for: Self.primaryPause)
        }
    }

    private func write(as writer: Writer, in period: Period) async {
        while !period.isOver.load(ordering: .relaxed) {
            let server: String? =
                switch writer.target {
                case .server(let name): name
                case .primary: state.withLock { $0.primary }
                case .balancer: nil
                }
            var pause = writer.pause
            if writer.target == .primary, server == nil {
                pause = Self.primaryPause / 4
            } else if let error = await commit(at: server, as: writer) {
                guard writer.expects(error) else {
                    Issue.record(error, "a client's transaction has failed")
                    return
                }
                pause = writer.retryPause ?? max(pause, .milliseconds(50))
            }
            if pause > .zero { try? await Task.sleep(for: pause) }
        }
    }

    /// Sends one transaction in a new session.
    ///
    /// - Returns: the error, if the commit was not reported.
    private func commit(at name: String?, as writer: Writer) async -> (any Error)? {
        let (host, port) =
            switch (writer.target, site.servers.first { $0.name == name }) {
            case (.balancer(let port), _): ("127.0.0.1", port)
            case (_, let server?): (site.address(of: server.name), server.port)
            case (_, nil): preconditionFailure("a client needs a server or a load balancer")
            }
        let number = begin(at: name)
        defer { state.withLock { $0.waiting[number] = nil } }
        do {
            try await onThread { [self] in
                let end = ContinuousClock.now + writer.timeout
                let space = writer.space ?? site.clientSpace
                var session = try SQLSession.open(as: writer.user, host: host, port: port, in: space, within: writer.timeout)
                _ = try commit(number, writer.transaction(number), in: &session, within: end - .now)
            }
            return nil
        } catch {
            if "\(error)".contains("Too many connections") { state.withLock { $0.refusals += 1 } }
            return error
        }
    }

    /// Sends the next transaction in a session of the caller, and records its commit. It blocks its thread.
    func commit(in session: inout SQLSession, within deadline: Duration, _ transaction: (Int) -> String) throws -> Commit {
        let number = begin(at: nil)
        defer { state.withLock { $0.waiting[number] = nil } }
        return try commit(number, transaction(number), in: &session, within: deadline)
    }

    /// - Returns: the number of the transaction.
    private func begin(at server: String?) -> Int {
        state.withLock { state in
            state.lastNumber += 1
            state.waiting[state.lastNumber] = (server, .now)
            return state.lastNumber
        }
    }

    private func commit(_ number: Int, _ sql: String, in session: inout SQLSession, within deadline: Duration) throws -> Commit {
        let rows = try session.query("SELECT @@port; " + sql, within: deadline)
        let server = try site.name(ofPort: rows.first?.first)
        return state.withLock { state in
            let sent = state.waiting[number]?.sent ?? .now
            let commit = Commit(number: number, server: server, sent: sent, reported: .now, value: rows.dropFirst().first?.first)
            state.commits.append(commit)
            state.reported[number] = server
            return commit
        }
    }

    // MARK: - What was reported

    /// The server that has reported each commit, by the number of its transaction.
    var reported: [Int: String] { state.withLock { $0.reported } }

    /// Removes commits from ``reported``, after an operator has seen their list and has accepted their loss.
    func abandon(_ numbers: Set<Int>) { state.withLock { state in for number in numbers { state.reported[number] = nil } } }

    /// All reported commits, in the order of their reports.
    var commits: [Commit] { state.withLock { $0.commits } }

    /// The number of transactions without an answer.
    var waitingCount: Int { state.withLock { $0.waiting.count } }

    /// How often a server had no connection left for a client.
    var refusals: Int { state.withLock { $0.refusals } }

    /// When the transactions were sent that have no answer from this server yet.
    func waiting(at name: String) -> [ContinuousClock.Instant] {
        state.withLock { $0.waiting.values.filter { $0.server == name }.map(\.sent) }
    }

    /// The reported commits that were sent after a time, in the order of their reports.
    func commits(after time: ContinuousClock.Instant) -> [Commit] {
        state.withLock { state in
            let first = state.commits.lastIndex { $0.reported <= time }.map { $0 + 1 } ?? 0
            return state.commits[first...].filter { $0.sent > time }
        }
    }

    /// Waits until a commit that was sent after `time` is reported.
    ///
    /// - Parameter former: a server whose commits do not count.
    func firstCommit(after time: ContinuousClock.Instant, notAt former: String? = nil) async throws -> Commit {
        var first: Commit?
        do {
            try await eventually("a commit" + (former.map { " at another server than \($0)" } ?? "")) {
                first = commits(after: time).first { $0.server != former }
                return first != nil
            }
        } catch {
            guard let site = site as? Site else { throw error }
            throw CommandFailed(description: "\(error); \(waitingCount) clients wait; \(site.cluster.logs)")
        }
        return try #require(first)
    }

    /// Waits for ``firstCommit(after:notAt:)``, and returns how long after `time` it was reported.
    @discardableResult
    func nextCommit(after time: ContinuousClock.Instant, notAt former: String? = nil) async throws -> Duration {
        try await firstCommit(after: time, notAt: former).reported - time
    }

    /// Waits until this many more commits are reported.
    func waitForCommits(_ count: Int) async throws {
        let wanted = reported.count + count
        try await eventually("\(count) more commits") { reported.count >= wanted }
    }

    /// The numbers of the reported commits that a server does not have.
    func missing(at server: MySQLServer) async throws -> Set<Int> {
        try await CommitJudge(site: site, clients: self).missing(reported.keys, at: server)
    }
}
