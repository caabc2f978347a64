import Synchronization

/// The times in which a person has let a server confirm commits without the cluster. Only these commits may end up at one server alone.
final class Excuses: Sendable {
    private struct Period {
        let server: String
        let begin = ContinuousClock.now
        var end: ContinuousClock.Instant?
    }

    /// A client learns of a commit a moment after the server has ended it.
    private static let delivery = Duration.seconds(1)

    private let periods = Mutex<[Period]>([])

    /// - Returns: the number for ``end(_:)``.
    func begin(at server: MySQLServer) -> Int {
        periods.withLock { periods in
            periods.append(Period(server: server.name))
            return periods.count - 1
        }
    }

    func end(_ numbers: [Int]) { periods.withLock { for number in numbers { $0[number].end = .now } } }

    /// Whether a commit or a read at its server falls into such a time.
    func cover(_ answer: Application.Answer) -> Bool {
        periods.withLock { periods in
            periods.contains { $0.server == answer.server && $0.begin <= answer.time && answer.time <= ($0.end ?? .now) + Self.delivery }
        }
    }
}
