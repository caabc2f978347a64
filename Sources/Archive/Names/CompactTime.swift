import Common

/// Times as names have them, such as `20261225T213000Z`: in UTC, and sorted like the times themselves.
enum CompactTime {
    /// 9999-12-31 23:59:59, in seconds since 1970. Later times are written as this one.
    static let latest: UInt64 = 253_402_300_799
    static let characterCount = 16

    /// - Parameter seconds: since 1970.
    static func text(_ seconds: UInt64) -> String {
        let seconds = min(seconds, latest)
        let date = civilDate(daysSince1970: seconds / 86400)
        let time = seconds / 3600 % 24 * 10000 + seconds / 60 % 60 * 100 + seconds % 60
        return "\(padded(date.year * 10000 + date.month * 100 + date.day, to: 8))T\(padded(time, to: 6))Z"
    }

    /// Seconds since 1970; nil unless ``text(_:)`` writes them exactly like this.
    static func seconds(_ text: Substring) -> UInt64? {
        guard text.utf8.count == characterCount, let date = UInt64(text.prefix(8)), let time = UInt64(text.suffix(7).dropLast()) else {
            return nil
        }
        let (year, month, day) = (date / 10000, date / 100 % 100, date % 100)
        guard year >= 1970, (1...12).contains(month), day >= 1 else { return nil }
        // With years that begin in March, the leap day is the last day of its year.
        let (marchYear, marchMonth) = month <= 2 ? (year - 1, month + 9) : (year, month - 3)
        let days = marchYear * 365 + marchYear / 4 - marchYear / 100 + marchYear / 400 + (153 * marchMonth + 2) / 5 + day - 719_469
        let seconds = days * 86400 + time / 10000 * 3600 + time / 100 % 100 * 60 + time % 100
        return Self.text(seconds) == text ? seconds : nil
    }
}

/// The number with leading zeros. Hexadecimal digits are in lower case.
func padded(_ number: UInt64, to digits: Int, radix: Int = 10) -> String {
    let text = String(number, radix: radix)
    return String(repeating: "0", count: max(0, digits - text.utf8.count)) + text
}
