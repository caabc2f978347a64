import Synchronization

/// Decides when and where the clients of an application send a transaction. They have ordinary privileges, and write to the server that Kingbus
/// names. Some keep writing to servers that were the primary before.
final class FieldLoad: Sendable {
    private struct State {
        var known: Set<String> = []
        var isPaused = false
    }

    private static let tick = Duration.milliseconds(150)
    /// A transaction without an answer after this time makes a crowd grow.
    private static let slow = Duration.milliseconds(300)

    let clients: WritingClients
    private let site: Site
    private let hasCrowd: Bool
    private let state = Mutex(State())

    init(at site: Site, _ workload: [FieldWorkload]) {
        self.site = site
        hasCrowd = workload.contains(.crowd)
        // A client waits for its answer as long as it takes, because a late OK is a promise, too.
        let writer = Writer(
            target: .primary, user: "app", timeout: .seconds(600), transaction: { FieldWorkload.transaction($0, of: workload) })
        clients = WritingClients(of: site, [writer])
    }

    /// The servers that have reported a transaction that was sent after this time.
    func servers(reportingAfter time: ContinuousClock.Instant) -> Set<String> { Set(clients.commits(after: time).map(\.server)) }

    /// Whether so many clients wait at a server that no more come.
    func isCrowded(_ name: String) -> Bool { clients.waiting(at: name).count >= maxWaiting }

    func pause(_ isPaused: Bool) { state.withLock { $0.isPaused = isPaused } }

    /// Makes some clients write to a server that Kingbus has never named.
    func learn(of name: String) { state.withLock { _ = $0.known.insert(name) } }

    private var maxWaiting: Int { hasCrowd ? 40 : 4 }

    /// Sends transactions until the task is cancelled.
    func run() async {
        var round = 0
        var primary: String?
        while (try? await Task.sleep(for: Self.tick)) != nil {
            round += 1
            if state.withLock({ $0.isPaused }) { continue }
            if round % 2 == 1, let named = try? await site.namedPrimary() {
                primary = named
                learn(of: named)
            }
            for name in state.withLock({ $0.known }) where name == primary || round % 3 == 0 {
                let sent = clients.waiting(at: name)
                let grows = hasCrowd && sent.contains { $0 + Self.slow < .now }
                for _ in 0..<max(0, min(grows ? 5 : 1, maxWaiting - sent.count)) { clients.send(to: name) }
            }
        }
    }
}
