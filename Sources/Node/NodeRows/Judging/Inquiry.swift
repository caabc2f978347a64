import Common

/// Settles the *doubts* about one replica: keys for which a scan has seen other rows than on the primary. Most of them only show that the
/// replica lags. It runs one ``Round`` at a time, and asks again about the keys that a round has left undecided.
struct Inquiry {
    /// The place from which a scan would find a doubt again.
    struct Origin {
        /// Counts the chunks of the scan.
        var chunk: Int = 0
        /// The key after which the chunk begins.
        var low: RowKey?
    }

    /// A key that is proved to differ.
    struct Difference {
        let key: RowKey
        let kind: Verdict.Kind
        let replicaHash: [UInt8]
    }

    private struct Doubt {
        let key: RowKey
        let origin: Origin
        var rounds = 0

        /// The memory that a round needs for it. Besides the key, that is mostly its three versions of the row.
        var byteCount: Int { key.byteCount + 384 }
    }

    /// The limit for the doubts of a round: about 9,000 integer keys. The scan pauses while this much is not settled.
    static let maxDoubtBytes: Int = 4 << 20
    /// More differences in one table would not change what an operator does.
    static let maxDifferences: Int = 100
    private static let maxRounds = 3
    /// A round has a cost of its own, so fewer doubts than ``maxDifferences`` wait this long for others while the scan goes on.
    private static let collectMilliseconds: UInt64 = 10_000

    private let subject: Round.Subject
    private let parties: Round.Parties
    /// The doubts of the running round, and the others.
    private var asked: [Doubt] = [], waiting: [Doubt] = []
    private var round: Round?
    private var dueAt = MonotonicTime.now

    /// In the order in which they were found.
    private(set) var differences: [Difference] = []
    /// Why some doubts could not be settled, as a clause; nil if all could.
    private(set) var unproven: String?
    /// Whether some of those were given up after a timeout.
    private(set) var hasTimedOut = false
    /// The memory of the doubts that are not settled.
    private(set) var doubtBytes = 0

    /// - Parameter known: the differences that an earlier inquiry about the same keys has found.
    init(about subject: Round.Subject, _ parties: Round.Parties, known: [Difference] = []) {
        (self.subject, self.parties, differences) = (subject, parties, known)
    }

    var doubtCount: Int { asked.count + waiting.count }
    /// The number of doubts in the running round.
    var askedCount: Int { asked.count }
    var isFull: Bool { differences.count >= Self.maxDifferences }
    /// The origin of the first doubt that is not settled. Doubts that are asked again stay at the front.
    var oldestOrigin: Origin? { (asked.first ?? waiting.first)?.origin }

    mutating func add(_ keys: [RowKey], from origin: Origin = Origin()) {
        if waiting.isEmpty { dueAt = .inMilliseconds(Self.collectMilliseconds) }
        let doubts = keys.map { Doubt(key: $0, origin: origin) }
        waiting += doubts
        doubtBytes = doubts.reduce(doubtBytes) { $0 + $1.byteCount }
    }

    /// Takes a step, and returns false if there is none to take now.
    ///
    /// - Parameter expectsMore: whether the scan may add doubts soon.
    mutating func advance(expectsMore: Bool = false) throws(ComparisonFailure) -> Bool {
        if round == nil {
            guard !waiting.isEmpty, !expectsMore || waiting.count >= Self.maxDifferences || .now >= dueAt else { return false }
            var byteCount = 0
            for doubt in waiting {
                guard byteCount < Self.maxDoubtBytes else { break }
                byteCount += doubt.byteCount
                asked.append(doubt)
            }
            waiting.removeFirst(asked.count)
            round = Round(about: asked.map(\.key), of: subject, parties)
        }
        let stepCount = round?.stepCount
        do {
            guard let judged = try round?.advance() else { return round?.stepCount != stepCount }
            for (key, verdict, hash) in judged where !isFull && !differences.contains(where: { $0.key == key }) {
                if case .differs(let kind) = verdict { differences.append(Difference(key: key, kind: kind, replicaHash: hash)) }
            }
            endRound(undecided: Set(judged.filter { $0.verdict == .undecided }.map(\.key)), because: "some rows change too often")
        } catch {
            switch error {
            case .slow: endRound(undecided: Set(round?.keys ?? []), because: error.cause.reason, isTimeout: true)
            case .warned: endRound(undecided: Set(round?.keys ?? []), because: error.cause.reason)
            case .unreadable, .lost: throw error
            }
        }
        return true
    }

    private mutating func endRound(undecided: Set<RowKey>, because reason: String, isTimeout: Bool = false) {
        var again = asked.filter { undecided.contains($0.key) }
        for index in again.indices { again[index].rounds += 1 }
        if again.contains(where: { $0.rounds >= Self.maxRounds }) { (unproven, hasTimedOut) = (reason, hasTimedOut || isTimeout) }
        (waiting, asked, round) = (isFull ? [] : again.filter { $0.rounds < Self.maxRounds } + waiting, [], nil)
        doubtBytes = waiting.reduce(0) { $0 + $1.byteCount }
    }
}
