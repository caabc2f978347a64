import Foundation
import Synchronization
import TestSupport

/// The requests of ``Habit/visitors``. Each has its own connection, and arrives on time, even if earlier requests still wait. So slow commits do not
/// reduce the load: requests pile up at the shared row until they time out, or until the server has no free connection.
final class Visitors: Sendable {
    private struct State {
        var perSecond: Double
        var confirmed = 0
        /// The errors of the requests that have failed while no fault was active.
        var failures: [String] = []
        var activeFaults = 0
        var lastFaultEnd = ContinuousClock.now
    }

    private static let timeout = Duration.seconds(20)

    private let application: Application
    private let journal: Journal
    private let maxConnections: Double
    private let state: Mutex<State>

    /// No request arrives before ``start()``.
    init(of application: Application, at site: YearSite) {
        self.application = application
        journal = site.journal
        maxConnections = Double(site.plan.maxConnections)
        // The requests that wait during an outage take at most a quarter of the connections.
        state = Mutex(State(perSecond: min(2, maxConnections / 4 / (Self.timeout / .seconds(1)))))
    }

    /// Requests arrive until the application stops, except while it pauses.
    func start() {
        Thread.detachNewThread { [self] in
            while !application.isOver {
                if !application.isPaused { Thread.detachNewThread { self.visit() } }
                Thread.sleep(forTimeInterval: 1 / state.withLock { $0.perSecond })
            }
        }
    }

    private func visit() {
        let sent = ContinuousClock.now
        do {
            try application.visit(within: Self.timeout)
            state.withLock { $0.confirmed += 1 }
        } catch {
            state.withLock { state in
                guard state.activeFaults == 0, state.lastFaultEnd < sent else { return }
                if state.failures.isEmpty { journal.add("the first request fails without a fault: \(error)") }
                state.failures.append("\(error)")
            }
        }
    }

    // MARK: - The peak

    /// The highest rate for which the site is sized. The shared row is locked for at most half of the time, at the present speed of this host.
    /// The connections last for a stall of several seconds, such as an election.
    var peakPerSecond: Double {
        let times = application.clients.commits.suffix(50).map { ($0.reported - $0.sent) / .seconds(1) }.sorted()
        return min(20, maxConnections / 8, 0.5 / times[times.count / 2])
    }

    /// Raises the rate while `body` runs. It begins when the site has served this rate for some seconds.
    func arrive(perSecond rate: Double, isolation: isolated (any Actor)? = #isolation, during body: () async throws -> Void) async throws {
        let (usual, confirmed) = state.withLock { (exchange(&$0.perSecond, with: rate), $0.confirmed) }
        defer { state.withLock { $0.perSecond = usual } }
        try await eventually("the first visitors of the peak") { state.withLock { $0.confirmed } > confirmed + Int(rate * 6) }
        try await body()
    }

    // MARK: - Failures

    /// A request may fail if it overlaps the time between this call and ``endFault()``.
    func beginFault() { state.withLock { $0.activeFaults += 1 } }

    func endFault() { state.withLock { ($0.activeFaults, $0.lastFaultEnd) = ($0.activeFaults - 1, .now) } }

    /// The requests that have failed without a fault since the last call; nil if there are none.
    func takeViolation() -> Violation? {
        let failures = state.withLock { exchange(&$0.failures, with: []) }
        guard !failures.isEmpty else { return nil }
        let counts = Dictionary(grouping: failures, by: \.self).map { "\($1.count) with \"\($0)\"" }
        return Violation(.failedRequests, counts.sorted().joined(separator: ", "))
    }
}
