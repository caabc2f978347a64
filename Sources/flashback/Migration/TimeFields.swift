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
        let date = civilDate(daysSince1970: UInt64(seconds / 86400))
        (year, month, day) = (Int(date.year), Int(date.month), Int(date.day))
        (hour, minute, second) = (seconds / 3600 % 24, seconds / 60 % 60, seconds % 60)
        self.microsecond = microsecond
    }

    /// Reads `2026-11-21` or `2026-11-21 12:34:56.5`.
    init?(date text: UnsafeRawBufferPointer) {
        var rest = text[...]
        guard let year = rest.takeNumber(4...4), rest.take("-"), let month = rest.takeNumber(2...2), rest.take("-"),
            let day = rest.takeNumber(2...2), month <= 12, day <= 31, rest.isEmpty || rest.take(" ") && takeClock(rest, maxHour: 23)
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
        guard let hour = rest.takeNumber(2...3), rest.take(":"), let minute = rest.takeNumber(2...2), rest.take(":"),
            let second = rest.takeNumber(2...2), hour <= maxHour, minute < 60, second < 60
        else { return false }
        (self.hour, self.minute, self.second) = (hour, minute, second)
        guard rest.take(".") else { return rest.isEmpty }
        let digits = rest.count
        guard let fraction = rest.takeNumber(1...6), rest.isEmpty else { return false }
        microsecond = fraction * Int(powersOfTen[6 - digits])
        return true
    }

    var isZero: Bool { self == TimeFields() }

    /// The seconds of a time in UTC; nil if it is before 1970, or if the calendar does not have the day.
    var secondsSince1970: Int? {
        // Years begin in March, as in ``civilDate(daysSince1970:)``.
        let year = month <= 2 ? year - 1 : year
        let days = year * 365 + year / 4 - year / 100 + year / 400 + (153 * ((month + 9) % 12) + 2) / 5 + day - 1 - 719_468
        let seconds = days * 86400 + hour * 3600 + minute * 60 + second
        return TimeFields(secondsSince1970: seconds, microsecond: microsecond) == self ? seconds : nil
    }

    /// The time so many seconds later. The zero date stays what it is. Nil if either time has no ``secondsSince1970``.
    func adding(seconds: Int) -> TimeFields? {
        isZero ? self : secondsSince1970.flatMap { TimeFields(secondsSince1970: $0 + seconds, microsecond: microsecond) }
    }
}

extension Slice<UnsafeRawBufferPointer> {
    fileprivate mutating func take(_ mark: Unicode.Scalar) -> Bool {
        guard first == UInt8(ascii: mark) else { return false }
        self = dropFirst()
        return true
    }

    fileprivate mutating func takeNumber(_ digitCounts: ClosedRange<Int>) -> Int? {
        let digits = prefix(while: \.isASCIIDigit)
        guard digitCounts.contains(digits.count) else { return nil }
        self = dropFirst(digits.count)
        return digits.reduce(0) { $0 * 10 + Int($1 & 15) }
    }
}
