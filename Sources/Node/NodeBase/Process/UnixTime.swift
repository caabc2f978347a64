import FoundationEssentials

/// The wall clock.
package enum UnixTime {
    /// Seconds since 1970, UTC, and the rest in microseconds.
    package static var now: (seconds: UInt64, microseconds: UInt32) {
        let time = max(0, Date().timeIntervalSince1970)
        let seconds = UInt64(time)
        return (seconds, UInt32((time - Double(seconds)) * 1_000_000))
    }

    /// Milliseconds since 1970, UTC.
    package static var milliseconds: UInt64 { UInt64(max(0, Date().timeIntervalSince1970) * 1000) }

    /// `2026-01-31T10:20:30Z`.
    package static func text(_ seconds: UInt64) -> String { Date(timeIntervalSince1970: Double(seconds)).formatted(.iso8601) }
}
