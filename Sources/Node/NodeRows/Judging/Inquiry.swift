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
    }

    /// The most keys of a round.
    static let maxDoubts: Int = 10_000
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

    /// - Parameter known: the differences that an earlier inquiry about the same keys has found.
    init(about subject: Round.Subject, _ parties: Round.Parties, known: [Difference] = []) {
        (self.subject, self.parties, differences) = (subject, parties, known)
    }

    var doubtCount: Int { asked.count + waiting.count }
    var isFull: Bool { differences.count >= Self.maxDifferences }
    /// The origin of the first doubt that is not settled. Doubts that are asked again stay at the front.
    var oldestOrigin: Origin? { (asked.first ?? waiting.first)?.origin }

    mutating func add(_ keys: [RowKey], from origin: Origin = Origin()) {
        if waiting.isEmpty { dueAt = .inMilliseconds(Self.collectMilliseconds) }
        waiting += keys.map { Doubt(key: $0, origin: origin) }
    }

    /// Takes a step, and returns false if there is none to take now.
    ///
    /// - Parameter expectsMore: whether the scan may add doubts soon.
    mutating func advance(expectsMore: Bool = false) throws(ComparisonFailure) -> Bool {
        if round == nil {
            guard !waiting.isEmpty, !expectsMore || waiting.count >= Self.maxDifferences || .now >= dueAt else { return false }
            asked = Array(waiting.prefix(Self.maxDoubts))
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
            case .slow, .warned: endRound(undecided: Set(round?.keys ?? []), because: error.cause.reason)
            case .unreadable, .lost: throw error
            }
        }
        return true
    }

    private mutating func endRound(undecided: Set<RowKey>, because reason: String) {
        var again = asked.filter { undecided.contains($0.key) }
        for index in again.indices { again[index].rounds += 1 }
        if again.contains(where: { $0.rounds >= Self.maxRounds }) { unproven = reason }
        (waiting, asked, round) = (isFull ? [] : again.filter { $0.rounds < Self.maxRounds } + waiting, [], nil)
    }
}
