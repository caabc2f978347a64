import Common
import Logging
import MySQLClient
import MySQLWire
import NIOCore

/// Passes questions about the definitions of tables to the upstream. Nothing is cached: a tool asks again after DDL, and needs the new answer.
///
/// Questions wait in one queue. Each connection to the upstream has a thread, and both end when there are no more questions.
package final class Definitions: @unchecked Sendable {  // All variables are used inside the monitor.
    /// The time for an answer, with the time in the queue and the login.
    static let answerTimeout = TimeAmount.seconds(10)
    static let maxConnections = 2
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

    private struct Job {
        let deadline = MonotonicTime.inMilliseconds(UInt64(Definitions.answerTimeout.nanoseconds / 1_000_000))
        /// Whether a person checks the login and the privileges. That needs a new session, even during a pause.
        var isCheck = false
        /// Gets a session, whether that is new, and the deadline. Returns false if the job must be repeated with a new session.
        var run: @Sendable (DefinitionSession, Bool, MonotonicTime) throws(ClientError) -> Bool
        /// Gets the reason if there is no answer.
        var fail: @Sendable (String) -> Void
    }

    private struct Pause {
        var source: DefinitionSource
        var reason: String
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

    /// The error if the upstream does not answer. Clients try again after it. After "no such table" or an empty list, they would skip rows.
    static func unavailable(_ reason: String) -> ErrorPacket {
        ErrorPacket(.serverShutdown, "This Kingbus binlog server cannot ask its upstream for definitions: \(reason)")
    }

    /// Calls `completion` once, on another thread, with the upstream's rows or error, or with ``unavailable(_:)``.
    func ask(_ subject: SQLDefinitionQuery.Subject, completion: @escaping @Sendable (Result<ResultSet, ErrorPacket>) -> Void) {
        let job = Job { (session, isNew, deadline) throws(ClientError) in
            let answer = try session.ask(subject, until: deadline)
            // A privilege that was granted a moment ago may apply only to a new session.
            if case .failure(let error) = answer, error.sqlState == ErrorCode.specificAccessDenied.sqlState.description {
                self.outdateSessions()
                guard isNew else { return false }
            }
            completion(answer)
            return true
        } fail: {
            completion(.failure(Self.unavailable($0)))
        }
        submit(job)
    }

    /// Checks the privileges of the upstream's user, for at most ``checkTime``. Returns a warning for a person; nil if nothing is missing.
    package func missingGrants() async -> String? {
        let unchecked = "the privileges of the upstream's user cannot be checked"
        let (warnings, continuation) = AsyncStream.makeStream(of: Optional<String>.self)
        let job = Job(isCheck: true) { session, _, _ in
            continuation.yield(session.missingGrants)
            return true
        } fail: { reason in
            _ = continuation.yield("\(unchecked): \(reason)")
        }
        submit(job)
        let timer = Task {
            try? await Task.sleep(for: Definitions.checkTime)
            continuation.finish()
        }
        defer { timer.cancel() }
        for await warning in warnings { return warning }
        return "\(unchecked): it has not answered in time"
    }

    private func outdateSessions() { monitor.locked { earliestStart = .now } }

    private func submit(_ job: Job) {
        monitor.locked {
            jobs.append(job)
            monitor.changed()
            guard jobs.count > idleThreads, threads < Self.maxConnections else { return }
            threads += 1
            WorkerThread { self.work() }.detach()
        }
    }

    // MARK: - On a connection's thread

    private func work() {
        var session: DefinitionSession?
        while let job = nextJob(orClose: &session) {
            let reason = perform(job, in: &session)
            monitor.locked {
                guard let reason else {
                    lastFailure = nil
                    return
                }
                if !job.isCheck { lastFailure = (reason: reason, end: MonotonicTime.inMilliseconds(Self.failureMilliseconds)) }
            }
            let isNew = monitor.locked {
                defer { loggedReason = reason }
                return loggedReason != reason
            }
            guard let reason else { continue }
            session = nil
            if isNew { logger.warning("the upstream cannot be asked for the definitions of tables", metadata: ["reason": "\(reason)"]) }
            job.fail(reason)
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
    private func perform(_ job: Job, in session: inout DefinitionSession?) -> String? {
        guard .now < job.deadline else { return "earlier questions have taken too long" }
        guard let find = monitor.locked({ self.source }) else { return "the node is starting" }
        let source: DefinitionSource
        do { source = try find() } catch { return error.reason }
        if let old = session, job.isCheck || old.source != source || isOutdated(old) { session = nil }
        while true {
            let isNew = session == nil
            if isNew, !job.isCheck, let pause = monitor.locked({ self.pause }), pause.source == source, .now < pause.end {
                return pause.reason
            }
            do throws(ClientError) {
                let current: DefinitionSession
                if let session { current = session } else { current = try logIn(at: source) }
                session = try job.run(current, isNew, job.deadline) ? current : nil
                if session != nil { return nil }
            } catch {
                // The server may have closed a connection while it was idle.
                guard !isNew, error.code == .closed else { return "\(error.endpoint): \(error.reason)" }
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
            failure.reason += "; after this failed login, the node pauses for \(next / 1000) s"
            let reason = "\(failure.endpoint): \(failure.reason)"
            monitor.locked { pause = Pause(source: source, reason: reason, milliseconds: next, end: .inMilliseconds(next)) }
            throw failure
        }
    }
}
