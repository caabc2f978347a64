import Common
import Logging
import MySQLClient
import MySQLWire
import NIOCore
import NodeBase

/// Passes questions about the definitions of tables to the upstream. Nothing is cached: a tool asks again after DDL, and needs the new answer.
///
/// Questions about its positions take the same way. All wait in one queue. Each connection to the upstream has a thread, and both end
/// when there are no more questions.
package final class Definitions: @unchecked Sendable {  // All variables are used inside the monitor.
    /// The time for the first attempt, with the time in the queue and the login.
    static let answerTimeout = TimeAmount.seconds(10)
    static let maxConnections = 2
    /// The most memory of waiting questions. They outlive their connections, so the limit of connections does not bound them.
    static let maxWaitingBytes: Int = 16 << 20
    /// About what a question holds besides its statement.
    private static let jobBytes: Int = 8 << 10
    /// Short, because the upstream may have few free connections.
    private static let idleMilliseconds: UInt64 = 1000
    /// A session keeps the global privileges that it began with, so an older one gets no more questions.
    private static let sessionSeconds = 5.0
    /// The time for ``missingGrants()``. A follower that has passed a change to the leader waits only a few seconds for the answer.
    private static let checkTime = Duration.seconds(3)
    /// How long ``recentFailure`` lasts if nobody asks again.
    private static let failureMilliseconds: UInt64 = 70_000
    /// Pauses after failed logins. A server blocks an address after many unfinished logins, and an account after some wrong passwords.
    private static let pauseMilliseconds: (first: UInt64, afterRefusal: UInt64, longest: UInt64) = (5000, 60_000, 600_000)

    package typealias Source = @Sendable () throws(DefinitionSource.Absence) -> DefinitionSource

    /// The result of one attempt.
    enum Answer: Hashable, Sendable {
        case rows(ResultSet)
        /// The upstream's own error, or 1053 for a failure that a person must correct.
        case error(ErrorPacket)
        /// No upstream can be asked now. A later attempt may succeed.
        case unavailable
    }

    /// Why a job got no answer.
    private struct Failure {
        let reason: String
        /// Whether it lasts until a person corrects something, such as a password.
        let isLasting: Bool

        init(_ reason: String) { (self.reason, isLasting) = (reason, false) }

        init(_ error: ClientError) {
            reason = "\(error.endpoint): \(error.reason)"
            if case .refused(let code) = error.code {
                isLasting = !error.isTransient && code != .serverOffline
            } else {
                isLasting = error.code == .malformed
            }
        }
    }

    private struct Job {
        enum Kind {
            case definition
            /// A person checks the login and the privileges. That needs a new session, even during a pause.
            case check
            /// It begins a dump, after which the session cannot be used.
            case position
        }

        let deadline: MonotonicTime
        var kind: Kind = .definition
        var byteCount: Int = Definitions.jobBytes
        /// Gets a session, whether that is new, and the deadline. Returns false if the job must be repeated with a new session.
        var run: @Sendable (DefinitionSession, Bool, MonotonicTime) throws(ClientError) -> Bool
        /// Gets the reason if there is no answer.
        var fail: @Sendable (Failure) -> Void
    }

    private struct Pause {
        var source: DefinitionSource
        var failure: Failure
        var milliseconds: UInt64
        var end: MonotonicTime
    }

    private let logger: Logger
    private let monitor = Monitor()
    private var source: Source?
    private var jobs: [Job] = []
    private var threads = 0
    private var idleThreads = 0
    private var pause: Pause?
    /// The reason of the last failure that was logged; nil after a success.
    private var loggedReason: String?
    private var lastFailure: (reason: String, end: MonotonicTime)?
    /// Sessions that began earlier get no more questions.
    private var earliestStart = MonotonicTime.now

    init(logger: Logger) { self.logger = logger }

    package func setSource(_ source: @escaping Source) { monitor.locked { self.source = source } }

    /// Why the last question got no answer; nil if it got one, or was asked long ago.
    package var recentFailure: String? {
        guard let failure = monitor.locked({ self.lastFailure }), MonotonicTime.now < failure.end else { return nil }
        return failure.reason
    }

    /// Makes one attempt, and calls `completion` once, on any thread.
    ///
    /// - Parameter statement: one that the node has written, never a client's text.
    func ask(_ statement: String, within time: TimeAmount, completion: @escaping @Sendable (Answer) -> Void) {
        let byteCount = Self.jobBytes + statement.utf8.count
        let job = Job(deadline: Self.deadline(in: time), byteCount: byteCount) { (session, isNew, deadline) throws(ClientError) in
            let answer = try session.ask(statement, until: deadline)
            // A privilege that was granted a moment ago may apply only to a new session.
            if case .failure(let error) = answer, error.sqlState == ErrorCode.specificAccessDenied.sqlState.description {
                self.outdateSessions()
                guard isNew else { return false }
            }
            switch answer {
            case .success(let rows): completion(.rows(rows))
            case .failure(let error): completion(.error(error))
            }
            return true
        } fail: { failure in
            // After "no such table" or an empty list, clients would skip rows.
            let message: String = "This Kingbus binlog server cannot query its upstream for table definitions: \(failure.reason)"
            completion(failure.isLasting ? .error(ErrorPacket(.serverShutdown, message)) : .unavailable)
        }
        submit(job)
    }

    /// An ``UpstreamBoundary/Search`` with one attempt.
    func findBoundary(at position: UpstreamPosition, completion: @escaping @Sendable (UpstreamBoundary) -> Void) {
        let job = Job(deadline: Self.deadline(in: Self.answerTimeout), kind: .position) { (session, _, _) throws(ClientError) in
            completion(try UpstreamBoundary(at: position, on: session.connection))
            return true
        } fail: { failure in
            completion(.unknown(reason: failure.reason))
        }
        submit(job)
    }

    /// Checks the privileges of the upstream's user, for at most ``checkTime``. Returns a warning for a person; nil if nothing is missing.
    package func missingGrants() async -> String? {
        let unchecked = "the privileges of the upstream account cannot be checked"
        let (warnings, continuation) = AsyncStream.makeStream(of: Optional<String>.self)
        let job = Job(deadline: Self.deadline(in: Self.answerTimeout), kind: .check) { session, _, _ in
            continuation.yield(session.missingGrants)
            return true
        } fail: { failure in
            _ = continuation.yield("\(unchecked): \(failure.reason)")
        }
        submit(job)
        let timer = Task {
            try? await Task.sleep(for: Definitions.checkTime)
            continuation.finish()
        }
        defer { timer.cancel() }
        for await warning in warnings { return warning }
        return "\(unchecked): the upstream did not respond in time"
    }

    private static func deadline(in time: TimeAmount) -> MonotonicTime { .inMilliseconds(UInt64(time.nanoseconds / 1_000_000)) }

    private func outdateSessions() { monitor.locked { earliestStart = .now } }

    private func submit(_ job: Job) {
        let isTaken: Bool = monitor.locked {
            guard jobs.reduce(job.byteCount, { $0 + $1.byteCount }) <= Self.maxWaitingBytes else { return false }
            jobs.append(job)
            monitor.changed()
            if jobs.count > idleThreads, threads < Self.maxConnections {
                threads += 1
                WorkerThread { self.work() }.detach()
            }
            return true
        }
        if !isTaken { job.fail(Failure("too many queries are queued")) }
    }

    // MARK: - On a connection's thread

    private func work() {
        var session: DefinitionSession?
        while let job = nextJob(orClose: &session) {
            let failure: Failure? = perform(job, in: &session)
            // The reader gets the reason of a failure, and the list of refused readers shows it.
            guard job.kind != .position else {
                session = nil
                if let failure { job.fail(failure) }
                continue
            }
            let reason: String? = failure?.reason
            monitor.locked {
                guard let reason else {
                    lastFailure = nil
                    return
                }
                if job.kind != .check { lastFailure = (reason: reason, end: MonotonicTime.inMilliseconds(Self.failureMilliseconds)) }
            }
            let isNew = monitor.locked {
                defer { loggedReason = reason }
                return loggedReason != reason
            }
            guard let failure, let reason else { continue }
            session = nil
            if isNew { logger.warning("failed to query the upstream for table definitions", metadata: ["reason": "\(reason)"]) }
            job.fail(failure)
        }
    }

    /// Waits for a job. Returns nil if none comes: the thread must then end.
    private func nextJob(orClose session: inout DefinitionSession?) -> Job? {
        let end = MonotonicTime.inMilliseconds(Self.idleMilliseconds)
        return monitor.locked {
            idleThreads += 1
            while jobs.isEmpty, monitor.wait(until: end) {}
            idleThreads -= 1
            if !jobs.isEmpty { return jobs.removeFirst() }
            session = nil
            threads -= 1
            return nil
        }
    }

    /// Returns the reason if the job gets no answer.
    private func perform(_ job: Job, in session: inout DefinitionSession?) -> Failure? {
        guard .now < job.deadline else { return Failure("timed out waiting for earlier queries") }
        guard let find = monitor.locked({ self.source }) else { return Failure("the node is starting") }
        let source: DefinitionSource
        do { source = try find() } catch { return Failure(error.reason) }
        if let old = session, job.kind == .check || old.source != source || isOutdated(old) { session = nil }
        while true {
            let isNew = session == nil
            if isNew, job.kind != .check, let pause = monitor.locked({ self.pause }), pause.source == source, .now < pause.end {
                return pause.failure
            }
            do throws(ClientError) {
                let current: DefinitionSession
                if let session { current = session } else { current = try logIn(at: source) }
                session = try job.run(current, isNew, job.deadline) ? current : nil
                if session != nil { return nil }
            } catch {
                // The server may have closed a connection while it was idle.
                guard !isNew, error.code == .closed else { return Failure(error) }
                session = nil
            }
        }
    }

    private func isOutdated(_ session: DefinitionSession) -> Bool {
        let earliest = monitor.locked { self.earliestStart }
        return session.start < earliest || MonotonicTime.now.seconds(since: session.start) > Self.sessionSeconds
    }

    private func logIn(at source: DefinitionSource) throws(ClientError) -> DefinitionSession {
        do {
            let session = try DefinitionSession(to: source)
            monitor.locked { pause = nil }
            return session
        } catch {
            guard [.silent, .tls, .refused(.accessDenied)].contains(error.code) else { throw error }
            let previous = monitor.locked { self.pause }
            let last = previous?.source == source ? previous?.milliseconds : nil
            let longest = error.code == .refused(.accessDenied) ? Self.pauseMilliseconds.afterRefusal : Self.pauseMilliseconds.longest
            let next = last.map { min(2 * $0, longest) } ?? Self.pauseMilliseconds.first
            var failure: ClientError = error
            failure.reason += "; the node waits \(next / 1000) s before it tries to log in again"
            monitor.locked { pause = Pause(source: source, failure: Failure(failure), milliseconds: next, end: .inMilliseconds(next)) }
            throw failure
        }
    }
}
