import Foundation

/// Whether this is `scripts/test --long`, which has the large sizes, and gives each timed test the whole machine.
let isLongRun = ProcessInfo.processInfo.environment["KINGBUS_LONG"] == "1"

/// How many plans of a random test with servers run at the same time.
let parallelPlans = ProcessInfo.processInfo.environment["KINGBUS_PARALLEL"].flatMap { Int($0) } ?? (isLongRun ? 2 : 1)

/// The seeds of a random test with servers. `KINGBUS_SEED=N` names one; `KINGBUS_SEEDS` asks for that many, from `KINGBUS_FIRST_SEED` on.
///
/// - Parameter ordinary: those of the normal run.
func randomSeeds(longRunCount: UInt64, ordinary: [UInt64] = []) -> [UInt64] {
    func number(_ name: String) -> UInt64? { ProcessInfo.processInfo.environment[name].flatMap { UInt64($0) } }
    if let seed = number("KINGBUS_SEED") { return [seed] }
    let (first, count) = (number("KINGBUS_FIRST_SEED"), number("KINGBUS_SEEDS"))
    guard isLongRun || first != nil || count != nil else { return ordinary }
    return (0..<(count ?? longRunCount)).map { (first ?? 1) + $0 }
}

extension Duration {
    /// A limit that the product promises on a quiet machine. The long run uses it as it is, and the others allow ten times as much.
    /// A test that uses it must be timed in scripts/suites.txt.
    var ifQuiet: Duration { isLongRun ? self : self * 10 }
}
