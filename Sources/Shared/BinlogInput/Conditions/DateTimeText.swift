import Common

/// A date, or a date with a time, as people write it: `2026-01-05`, `2026/1/5 13:05`, `20260105`, `2026-01-05T13:05:07.5+02:00`.
///
/// The year comes first and has four digits, because other orders mean different dates in different countries.
struct DateTimeText {
    private var year: Int64
    private var month: Int64
    private var day: Int64
    /// Since midnight.
    private var microseconds: Int64 = 0
    /// Whether there is a time zone.
    let hasZone: Bool

    /// Nil for other text, and for days that do not exist. As in MySQL, month and day may be 0.
    init?(_ text: String) {
        let pattern = /([0-9]{4})([\-\/.])([0-9]{1,2})([\-\/.])([0-9]{1,2})(?:[T ]+([0-9:.]+)\s*(Z|z|[+\-][0-9]{2}:?[0-9]{2})?)?/
        let digits = /([0-9]{4})([0-9]{2})([0-9]{2})(?:([0-9]{2})([0-9]{2})([0-9]{2}))?/
        var clock: String?
        var zone: Substring?
        if let match = text.wholeMatch(of: pattern) {
            guard match.2 == match.4, let year = Int64(match.1), let month = Int64(match.3), let day = Int64(match.5) else { return nil }
            (self.year, self.month, self.day) = (year, month, day)
            clock = match.6.map(String.init)
            zone = match.7
        } else if let match = text.wholeMatch(of: digits) {
            guard let year = Int64(match.1), let month = Int64(match.2), let day = Int64(match.3) else { return nil }
            (self.year, self.month, self.day) = (year, month, day)
            if let hour = match.4, let minute = match.5, let second = match.6 { clock = "\(hour):\(minute):\(second)" }
        } else {
            return nil
        }
        hasZone = zone != nil
        guard month <= 12, day <= dayCount else { return nil }
        if let clock {
            guard let time = Array(clock.utf8).withUnsafeBytes({ TemporalText.time($0) }), time < TemporalText.microsecondsPerDay else {
                return nil
            }
            microseconds = time
        }
        guard let zone, zone.lowercased() != "z" else { return }
        let offset = zone.filter(\.isNumber)
        guard month > 0, day > 0, let hours = Int64(offset.prefix(2)), let minutes = Int64(offset.suffix(2)), hours <= 14, minutes < 60
        else {
            return nil
        }
        moveToUTC(minutes: (zone.first == "-" ? -1 : 1) * (hours * 60 + minutes))
    }

    /// In the units of ``TemporalText``; in UTC if there is a time zone.
    var value: Int64 { TemporalText.midnight(year: year, month: month, day: day) + microseconds }

    /// The number of days in the month; 31 for month 0.
    private var dayCount: Int64 { Int64(CivilTime.dayCount(year: Int(year), month: Int(month))) }

    /// - Parameter minutes: the offset of the time zone from UTC; less than a day.
    private mutating func moveToUTC(minutes: Int64) {
        microseconds -= minutes * 60_000_000
        if microseconds < 0 {
            microseconds += TemporalText.microsecondsPerDay
            day -= 1
            guard day == 0 else { return }
            (year, month) = month == 1 ? (year - 1, 12) : (year, month - 1)
            day = dayCount
        } else if microseconds >= TemporalText.microsecondsPerDay {
            microseconds -= TemporalText.microsecondsPerDay
            day += 1
            guard day > dayCount else { return }
            (year, month, day) = month == 12 ? (year + 1, 1, 1) : (year, month + 1, 1)
        }
    }
}
