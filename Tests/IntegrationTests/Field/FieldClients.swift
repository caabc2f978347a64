import Synchronization

/// The clients of an application, with ordinary privileges. They write to the server that Kingbus names, and note which commits were reported.
///
/// Each waits for its answer as long as it takes, because a late OK is a promise, too. Some keep writing to servers that were the primary before.
final class FieldClients: Sendable {
    private struct State {
        var next = 1
        /// The server that has reported each transaction.
        var reported: [Int: String] = [:]
        /// When the newest transaction that a server has reported was sent.
        var lastReported: [String: ContinuousClock.Instant] = [:]
        /// When the transactions without an answer were sent, by server and number.
        var waiting: [String: [Int: ContinuousClock.Instant]] = [:]
        var primary: String?
        var known: Set<String> = []
        var isPaused = false
    }

    private static let tick = Duration.milliseconds(150)
    /// A transaction without an answer after this time makes a crowd grow.
    private static let slow = Duration.milliseconds(300)

    private let site: FieldSite
    private let workload: [FieldWorkload]
    private let state = Mutex(State())

    init(at site: FieldSite, _ workload: [FieldWorkload]) {
        self.site = site
        self.workload = workload
    }

    /// The server that has reported each transaction, by its number.
    var reported: [Int: String] { state.withLock { $0.reported } }

    /// The servers that have reported a transaction that was sent after this time.
    func servers(reportingAfter time: ContinuousClock.Instant) -> Set<String> {
        state.withLock { Set($0.lastReported.filter { $0.value > time }.keys) }
    }

    /// Whether so many clients wait at a server that no more come.
    func isCrowded(_ name: String) -> Bool { state.withLock { $0.waiting[name]?.count ?? 0 } >= maxWaiting }

    func pause(_ isPaused: Bool) { state.withLock { $0.isPaused = isPaused } }

    /// Makes some clients write to a server that Kingbus has never named.
    func learn(of name: String) { state.withLock { _ = $0.known.insert(name) } }

    private var maxWaiting: Int { workload.contains(.crowd) ? 40 : 4 }

    /// Sends transactions until the task is cancelled.
    func run() async {
        var round = 0
        while (try? await Task.sleep(for: Self.tick)) != nil {
            round += 1
            if state.withLock({ $0.isPaused }) { continue }
            if round % 2 == 1, let primary = try? await site.primary() {
                state.withLock { $0.primary = primary }
                learn(of: primary)
            }
            let (primary, known, waiting) = state.withLock { ($0.primary, $0.known, $0.waiting) }
            for name in known where name == primary || round % 3 == 0 {
                let sent = Array(waiting[name, default: [:]].values)
                let grows = workload.contains(.crowd) && sent.contains { $0 + Self.slow < .now }
                for _ in 0..<max(0, min(grows ? 5 : 1, maxWaiting - sent.count)) { send(to: name) }
            }
        }
    }

    /// Sends a transaction, and does not wait for the answer. Its session ends with the server at the latest.
    func send(to name: String, _ transaction: ((Int) -> String)? = nil) {
        let sent = ContinuousClock.now
        let number = state.withLock { state in
            state.next += 1
            state.waiting[name, default: [:]][state.next] = sent
            return state.next
        }
        let sql = transaction?(number) ?? FieldWorkload.transaction(number, of: workload)
        Task { [port = site[name].port] in
            let isReported = (try? await MySQLServer.run(sql, as: "app", at: port, within: .seconds(600))) != nil
            state.withLock { state in
                state.waiting[name]?[number] = nil
                guard isReported else { return }
                state.reported[number] = name
                state.lastReported[name] = max(sent, state.lastReported[name] ?? sent)
            }
        }
    }

    /// Whether a transaction at this server has no answer yet.
    func waits(at name: String) -> Bool { state.withLock { $0.waiting[name]?.isEmpty == false } }
}
