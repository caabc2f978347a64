import Common

/// Orders the clusters that continue one history. Each `recover` makes a new generation, and the cluster with the highest one has authority.
///
///     let generation = Generation(after: highestSeen, at: now, random: .random(in: 0 ... .max))
///     "\(generation)"  // 1799402285-3fa9c1d27b00e412
///
/// There is no lease. An old cluster that meets nothing of the new one still confirms its own clients' commits. They are saved, and never
/// merged.
package struct Generation: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// That of a cluster which was never recovered.
    package static let first: Generation = Generation(time: 0, random: 0)
    /// The highest ``time``, in the year 2106. A server's mark or a request can contain any number.
    package static let maxTime: UInt64 = UInt64(UInt32.max)

    /// When it was made, in seconds since 1970. It is later than that of all generations that its maker had seen.
    package let time: UInt64
    /// Distinguishes two recoveries in the same second.
    package let random: UInt64

    private init(time: UInt64, random: UInt64) { (self.time, self.random) = (time, random) }

    /// A generation that is higher than another one, even if the clock is behind.
    ///
    /// - Parameter now: seconds since 1970.
    package init(after highest: Generation, at now: UInt64, random: UInt64) {
        self.init(time: min(max(now, highest.time + 1), Self.maxTime), random: random)
    }

    /// Reads a ``description``; nil for any other text.
    package init?(parsing text: some StringProtocol) {
        let parts = text.split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count == 2, let time = UInt64(parts[0]), time <= Self.maxTime, let random = UInt64(parts[1], radix: 16) else {
            return nil
        }
        self.init(time: time, random: random)
    }

    package var description: String { "\(time)-\(String(random, radix: 16))" }

    package static func < (left: Self, right: Self) -> Bool { (left.time, left.random) < (right.time, right.random) }
}
