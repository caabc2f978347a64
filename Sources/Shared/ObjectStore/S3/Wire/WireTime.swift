import Common

/// The forms in which S3 and its neighbours write a time. All are in UTC, and stand for seconds since 1970.
enum WireTime {
    private static let months: [Substring] = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]

    /// Reads `2026-12-25T21:30:00Z`, also with an offset such as `+01:00`. A fraction of the second is dropped.
    static func seconds(iso text: String) -> Int? {
        guard let time = seconds(of: text.prefix(19).split { "-T: ".contains($0) }) else { return nil }
        let zone = text.dropFirst(19).drop { $0 != "+" && $0 != "-" }
        guard let sign = zone.first else { return time }
        let digits = zone.dropFirst().filter { $0 != ":" }
        guard digits.count == 2 || digits.count == 4, let number = UInt16(digits) else { return nil }
        let minutes = digits.count == 2 ? Int(number) * 60 : Int(number) / 100 * 60 + Int(number) % 100
        return time + (sign == "+" ? -60 : 60) * minutes
    }

    /// Reads the header `Date`: `Fri, 25 Dec 2026 21:30:00 GMT`.
    static func seconds(http text: String) -> Int? {
        let words = text.split { $0 == " " || $0 == ":" }
        guard words.count == 8, let month = months.firstIndex(of: words[2]) else { return nil }
        return seconds(of: [words[3], "\(month + 1)", words[1]] + words[4...6])
    }

    /// - Parameter texts: year, month, day, hour, minute and second.
    private static func seconds(of texts: [Substring]) -> Int? {
        let numbers = texts.compactMap { Int32($0) }.map { Int($0) }
        let ranges: [ClosedRange<Int>] = [1970...9999, 1...12, 1...31, 0...23, 0...59, 0...60]
        guard numbers.count == 6, zip(ranges, numbers).allSatisfy({ $0.contains($1) }) else { return nil }
        return CivilTime(date: (numbers[0], numbers[1], numbers[2]), clock: (numbers[3], numbers[4], numbers[5])).secondsSince1970
    }
}
