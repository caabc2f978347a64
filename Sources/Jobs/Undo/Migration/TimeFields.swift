import Common

/// A date with a time of day, or a value of TIME. As in MySQL, the month and the day may be 0, and each month may have 31 days.
struct TimeFields: Hashable {
    var isNegative = false
    var year = 0
    var month = 0
    var day = 0
    var hour = 0
    var minute = 0
    var second = 0
    var microsecond = 0

    /// The zero date.
    init() {}

    /// A time in UTC; nil if it is before 1970.
    init?(secondsSince1970 seconds: Int, microsecond: Int) {
        guard seconds >= 0 else { return nil }
        let time = CivilTime(secondsSince1970: UInt64(seconds))
        (year, month, day, hour, minute, second) = (time.year, time.month, time.day, time.hour, time.minute, time.second)
        self.microsecond = microsecond
    }

    /// Reads `2026-11-21` or `2026-11-21 12:34:56.5`.
    init?(date text: UnsafeRawBufferPointer) {
        var rest = text[...]
        guard let (year, month, day) = rest.takeNumbers(4...4, "-", 2...2), month <= 12, day <= 31,
            rest.isEmpty || rest.take(" ") && takeClock(rest, maxHour: 23)
        else { return nil }
        (self.year, self.month, self.day) = (year, month, day)
    }

    /// Reads `-100:34:56.5`.
    init?(time text: UnsafeRawBufferPointer) {
        var rest = text[...]
        isNegative = rest.take("-")
        guard takeClock(rest, maxHour: 838) else { return nil }
    }

    private mutating func takeClock(_ text: Slice<UnsafeRawBufferPointer>, maxHour: Int) -> Bool {
        var rest = text
        guard let (hour, minute, second) = rest.takeNumbers(2...3, ":", 2...2), hour <= maxHour, minute < 60, second < 60,
            let fraction = rest.takeFraction(), rest.isEmpty
        else { return false }
        (self.hour, self.minute, self.second, microsecond) = (hour, minute, second, fraction)
        return true
    }

    var isZero: Bool { self == TimeFields() }

    /// The seconds of a time in UTC; nil if it is before 1970, or if the calendar does not have the day.
    var secondsSince1970: Int? {
        let time = CivilTime(date: (year, month, day), clock: (hour, minute, second))
        return !isNegative && year >= 1970 && time.exists ? time.secondsSince1970 : nil
    }

    /// The time so many seconds later. The zero date stays what it is. Nil if either time has no ``secondsSince1970``.
    func adding(seconds: Int) -> TimeFields? {
        isZero ? self : secondsSince1970.flatMap { TimeFields(secondsSince1970: $0 + seconds, microsecond: microsecond) }
    }
}
