/// Times such as `20261225T213000Z`: in UTC, and sorted like the times themselves. Names of objects, logins and signatures of S3 have them.
package enum CompactTime {
    /// 9999-12-31 23:59:59, in seconds since 1970. Later times are written as this one.
    package static let latest: UInt64 = 253_402_300_799
    /// The length of a time without a fraction.
    package static let characterCount: Int = 16

    /// - Parameter seconds: since 1970.
    package static func text(_ seconds: UInt64) -> String {
        let time = CivilTime(secondsSince1970: min(seconds, latest))
        let (date, clock) = (time.year * 10000 + time.month * 100 + time.day, time.hour * 10000 + time.minute * 100 + time.second)
        return "\(date)T\(String(1_000_000 + clock).dropFirst())Z"
    }

    /// Seconds since 1970; nil unless ``text(_:)`` writes them exactly like this.
    package static func seconds(_ text: Substring) -> UInt64? {
        text.utf8.count == characterCount ? microseconds(text).map { $0 / 1_000_000 } : nil
    }

    /// Microseconds since 1970 of a time that may have a fraction of up to six digits, as in `20261225T213000.25Z`. Nil for other text, and
    /// for a time that does not exist or is before 1970.
    package static func microseconds(_ text: Substring) -> UInt64? {
        Array(text.utf8).withUnsafeBytes { (bytes) -> UInt64? in
            var rest = bytes[...]
            guard let date = rest.takeNumber(8...8), rest.take("T"), let clock = rest.takeNumber(6...6), let fraction = rest.takeFraction(),
                rest.take("Z"), rest.isEmpty
            else { return nil }
            let time = CivilTime(date: (date / 10000, date / 100 % 100, date % 100), clock: (clock / 10000, clock / 100 % 100, clock % 100))
            return time.exists ? UInt64(exactly: time.secondsSince1970 * 1_000_000 + fraction) : nil
        }
    }
}
