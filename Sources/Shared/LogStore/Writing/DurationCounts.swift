import Synchronization

/// Counts durations in a few fixed ranges, for histograms. Adding one needs no lock, and allocates no memory.
package final class DurationCounts: Sendable {
    /// The upper ends of all ranges but the last one, in microseconds.
    package static let bounds: [UInt64] = [200, 500, 1000, 2000, 5000, 10_000, 20_000, 50_000, 100_000, 500_000, 2_000_000, 10_000_000]

    /// One more than ``bounds``.
    private let counts = InlineArray<13, Atomic<UInt64>> { _ in Atomic(0) }
    private let total = Atomic<UInt64>(0)

    package init() {}

    package func add(nanoseconds: UInt64) {
        let microseconds = nanoseconds / 1000
        var range = 0
        while range < Self.bounds.count, microseconds > Self.bounds[range] { range += 1 }
        counts[range].wrappingAdd(1, ordering: .relaxed)
        total.wrappingAdd(nanoseconds, ordering: .relaxed)
    }

    /// How many durations were in each range.
    package var ranges: [UInt64] { counts.indices.map { counts[$0].load(ordering: .relaxed) } }

    /// The sum of all durations.
    package var totalNanoseconds: UInt64 { total.load(ordering: .relaxed) }
}
