import Foundation
import TestSupport

/// How often, and where, the node is killed.
struct KillPlan {
    /// When the node is killed after it was started again.
    enum Moment {
        /// After some time, which may be in the middle of its start.
        case after(Duration)
        /// In the middle of a big transaction, when this many bytes of it are stored.
        case inside(BigTransaction, bytes: UInt64)
    }

    let seed: UInt64
    /// Bytes of rows in a big transaction.
    let bigBytes: Int
    let moments: [Moment]

    /// The plan of the normal run, or of the long one (`KINGBUS_LONG=1`); the same for the same `KINGBUS_SEED`.
    static func make() -> KillPlan {
        let environment = ProcessInfo.processInfo.environment
        let seed = environment["KINGBUS_SEED"].flatMap { UInt64($0) } ?? .random(in: 1...1_000_000)
        return isLongRun
            ? KillPlan(seed: seed, kills: 100, bigTransactions: 4, killsInEach: 5, bigBytes: 200 << 20, longestLife: 3000)
            : KillPlan(seed: seed, kills: 8, bigTransactions: 2, killsInEach: 2, bigBytes: 16 << 20, longestLife: 1500)
    }

    /// - Parameters:
    ///   - killsInEach: the number of kills inside each big transaction, one after the other.
    ///   - longestLife: milliseconds from a start to a kill.
    private init(seed: UInt64, kills: Int, bigTransactions: Int, killsInEach: Int, bigBytes: Int, longestLife: Int) {
        self.seed = seed
        self.bigBytes = bigBytes
        var random = SeededGenerator(seed: seed)
        let betweenBig = (kills - bigTransactions * killsInEach) / bigTransactions
        var moments: [Moment] = []
        for number in 0..<bigTransactions {
            for _ in 0..<betweenBig { moments.append(.after(.milliseconds(Int.random(in: 1...longestLife, using: &random)))) }
            let transaction = BigTransaction(number: number, isXA: number % 2 == 1, bytes: bigBytes)
            for _ in 0..<killsInEach {
                moments.append(.inside(transaction, bytes: .random(in: UInt64(bigBytes / 20)...UInt64(bigBytes / 10 * 8), using: &random)))
            }
        }
        self.moments = moments
    }
}
