import Synchronization
import TestSupport
import Testing

/// Clients of a semi-synchronous primary. They record which commits are reported to them, and how long after the kill of a server the next commit is
/// reported.
final class SemiSyncClients: Sendable {
    private struct Notes {
        var last = 0
        /// The numbers whose commit was reported.
        var reported: Set<Int> = []
        /// When each statement was sent that has no answer yet.
        var open: [Int: ContinuousClock.Instant] = [:]
        /// From the signal to the end of the process.
        var kill: Range<ContinuousClock.Instant>?
        var recovery: Duration?
        var refusals = 0
        var isCrowd = false
        var isStopped = false
    }

    private let notes = Mutex(Notes())
    private let primary: MySQLServer

    init(of primary: MySQLServer) { self.primary = primary }

    /// A row with a number of its own.
    static func row(_ number: Int) -> String { "INSERT INTO safe.t VALUES (\(number))" }

    /// The same, after changes of an account. While one of them waits for its ACK, the primary lets nobody in.
    static func account(_ number: Int) -> String {
        let name = "'u\(number)'@'%'"
        return "CREATE USER \(name); GRANT SELECT ON safe.* TO \(name); DROP USER \(name); \(row(number))"
    }

    /// Sends statements one after another until ``stop()``. If one fails, its commit was not reported.
    ///
    /// - Parameter isExtra: the client only takes part while there is a crowd.
    func send(isExtra: Bool = false, _ statements: @Sendable (Int) -> String) async {
        while let number = begin(isExtra: isExtra) {
            do {
                try await primary.execute(statements(number))
                end(number, isReported: true)
            } catch {
                end(number, isReported: false)
                if error is TimedOut { Issue.record(error, "a client waits for its commit") }
                if "\(error)".contains("Too many connections") { notes.withLock { $0.refusals += 1 } }
                try? await Task.sleep(for: .milliseconds(50))
            }
        }
    }

    private func begin(isExtra: Bool) -> Int? {
        notes.withLock { notes in
            guard !notes.isStopped, !Task.isCancelled, notes.isCrowd || !isExtra else { return nil }
            notes.last += 1
            notes.open[notes.last] = .now
            return notes.last
        }
    }

    private func end(_ number: Int, isReported: Bool) {
        notes.withLock { notes in
            guard let sent = notes.open.removeValue(forKey: number), isReported else { return }
            notes.reported.insert(number)
            // A commit that was sent earlier may have been acknowledged before the kill.
            guard let kill = notes.kill, notes.recovery == nil, sent >= kill.upperBound else { return }
            notes.recovery = ContinuousClock.now - kill.lowerBound
        }
    }

    func stop() { notes.withLock { $0.isStopped = true } }

    /// Lets extra clients begin, or end.
    func setCrowd(_ isCrowd: Bool) { notes.withLock { $0.isCrowd = isCrowd } }

    var reported: Set<Int> { notes.withLock { $0.reported } }

    /// How often the primary had no connection left for a client.
    var refusals: Int { notes.withLock { $0.refusals } }

    // MARK: - Servers that are killed

    func note(_ kill: () async -> Void) async {
        let began = ContinuousClock.now
        await kill()
        notes.withLock {
            $0.kill = began..<max(began, .now)
            $0.recovery = nil
        }
    }

    /// The time from the last kill to the next commit that was reported; nil before that.
    var recovery: Duration? { notes.withLock { $0.recovery } }

    /// Whether all statements that were sent before the last kill have an answer or have failed.
    var haveAnswers: Bool {
        notes.withLock { notes in notes.open.values.allSatisfy { $0 >= notes.kill?.upperBound ?? $0 } }
    }
}
