import Common
import Logging
import MySQLClient
import NIOCore

/// Passes questions about the definitions of tables to the upstream. Nothing is cached: a tool asks again after DDL, and needs the new answer.
///
/// Questions wait in one queue. Each connection to the upstream has a thread, and both end when there are no more questions.
package final class Definitions: @unchecked Sendable {  // All variables are used inside the monitor.
    /// The time for an answer, with the time in the queue and the login.
    static let answerTimeout = TimeAmount.seconds(10)
    static let maxConnections = 2
    /// Short, because the upstream may have few free connections, and because a session keeps the global privileges that it began with.
    private static let idleMilliseconds: UInt64 = 1000
    /// Pauses after failed logins. A server blocks an address after many unfinished logins, and an account after some wrong passwords.
    private static let pauseMilliseconds: (first: UInt64, longest: UInt64) = (5000, 3_600_000)

    package typealias Source = @Sendable () throws(DefinitionSource.Absence) -> DefinitionSource

    private struct Job {
        let deadline = MonotonicTime.inMilliseconds(UInt64(Definitions.answerTimeout.nanoseconds / 1_000_000))
        var needsNewSession = false
        /// Does the work, and returns whether the session can be used again.
        var run: @Sendable (DefinitionSession, MonotonicTime) throws(ClientError) -> Bool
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

    init(logger: Logger) { self.logger = logger }

    package func setSource(_ source: @escaping Source) { monitor.locked { self.source = source } }

    /// The error if the upstream does not answer. Clients try again after it. After "no such table" or an empty list, they would skip rows.
    static func unavailable(_ reason: String) -> ErrorPacket {
        ErrorPacket(.serverShutdown, "This Kingbus binlog server cannot ask its upstream for definitions: \(reason)")
    }

    /// Calls `completion` once, on another thread, with the upstream's rows or error, or with ``unavailable(_:)``.
    func ask(_ subject: SQLDefinitionQuery.Subject, completion: @escaping @Sendable (Result<ResultSet, ErrorPacket>) -> Void) {
        let job = Job { (session, deadline) throws(ClientError) in
            let answer = try session.ask(subject, until: deadline)
            completion(answer)
            // A privilege that is granted now may apply only to a new session.
            if case .failure(let error) = answer, error.sqlState == ErrorCode.specificAccessDenied.sqlState.description { return false }
            return true
        } fail: {
            completion(.failure(Self.unavailable($0)))
        }
        submit(job)
    }

    /// Checks the privileges of the upstream's user. Returns a warning for a person; nil if nothing is missing.
    package func missingGrants() async -> String? {
        await withCheckedContinuation { continuation in
            let job = Job(needsNewSession: true) { session, _ in
                continuation.resume(returning: session.missingGrants)
                return true
            } fail: {
                continuation.resume(returning: "the privileges of the upstream's user cannot be checked: \($0)")
            }
            submit(job)
        }
    }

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
        if job.needsNewSession || session?.source != source { session = nil }
        while true {
            let isNew = session == nil
            if isNew, let pause = monitor.locked({ self.pause }), pause.source == source, .now < pause.end { return pause.reason }
            do throws(ClientError) {
                let current: DefinitionSession
                if let session { current = session } else { current = try logIn(at: source, until: job.deadline) }
                session = try job.run(current, job.deadline) ? current : nil
                return nil
            } catch {
                // The server may have closed a connection while it was idle.
                guard !isNew, error.code == .closed else { return "\(error.endpoint): \(error.reason)" }
                session = nil
            }
        }
    }

    private func logIn(at source: DefinitionSource, until deadline: MonotonicTime) throws(ClientError) -> DefinitionSession {
        do {
            let session = try DefinitionSession(to: source, until: deadline)
            monitor.locked { pause = nil }
            return session
        } catch {
            guard [.silent, .tls, .refused(.accessDenied)].contains(error.code) else { throw error }
            monitor.locked {
                let last = pause?.source == source ? pause?.milliseconds : nil
                let next = last.map { min(2 * $0, Self.pauseMilliseconds.longest) } ?? Self.pauseMilliseconds.first
                pause = Pause(source: source, reason: "\(error.endpoint): \(error.reason)", milliseconds: next, end: .inMilliseconds(next))
            }
            throw error
        }
    }
}
