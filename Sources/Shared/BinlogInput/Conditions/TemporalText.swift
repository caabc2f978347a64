import Common

/// Reads dates and times as servers print them, in a form that can be compared.
enum TemporalText {
    /// A number for `YYYY-MM-DD`, with or without a time `hh:mm[:ss[.ffffff]]` after a space or `T`. Later times have greater numbers. A
    /// date alone is its midnight.
    static func dateTime(_ text: UnsafeRawBufferPointer) -> Int64? {
        var rest = text[...]
        // A year has four digits. Servers print five for a damaged value.
        guard let (year, month, day) = rest.takeNumbers(4...5, "-", 1...2), month < 16, day < 32 else { return nil }
        let midnight = midnight(year: Int64(year), month: Int64(month), day: Int64(day))
        if rest.isEmpty { return midnight }
        guard rest.take(" ") || rest.take("T"), let clock = clock(rest, hourDigits: 1...2), clock < microsecondsPerDay else {
            return nil
        }
        return midnight + clock
    }

    /// The beginning of a day, in the units of ``dateTime(_:)``. Month and day may be 0.
    static func midnight(year: Int64, month: Int64, day: Int64) -> Int64 { ((year * 16 + month) * 32 + day) * microsecondsPerDay }

    /// `[-]hh:mm[:ss[.ffffff]]` in microseconds.
    static func time(_ text: UnsafeRawBufferPointer) -> Int64? {
        var rest = text[...]
        let isNegative = rest.take("-")
        return clock(rest, hourDigits: 1...4).map { isNegative ? -$0 : $0 }
    }

    static let microsecondsPerDay: Int64 = 86_400_000_000

    private static func clock(_ text: Slice<UnsafeRawBufferPointer>, hourDigits: ClosedRange<Int>) -> Int64? {
        var rest = text
        guard let hour = rest.takeNumber(hourDigits), rest.take(":"), let minute = rest.takeNumber(1...2), minute < 60 else { return nil }
        let seconds = (hour * 60 + minute) * 60
        if rest.isEmpty { return Int64(seconds * 1_000_000) }
        guard rest.take(":"), let second = rest.takeNumber(1...2), second < 60, let fraction = rest.takeFraction(), rest.isEmpty else {
            return nil
        }
        return Int64((seconds + second) * 1_000_000 + fraction)
    }
}
