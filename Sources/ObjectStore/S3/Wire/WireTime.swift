import Glibc

/// The forms in which S3 and its neighbours write a time. All are in UTC, and stand for seconds since 1970.
enum WireTime {
    private static let months: [Substring] = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]

    /// `20261225T213000Z`
    static func basic(_ seconds: Int) -> String {
        var (seconds, fields) = (seconds, tm())
        gmtime_r(&seconds, &fields)
        func digits(_ values: Int32...) -> String { values.map { ($0 < 10 ? "0" : "") + String($0) }.joined() }
        return digits(fields.tm_year + 1900, fields.tm_mon + 1, fields.tm_mday) + "T" + digits(fields.tm_hour, fields.tm_min, fields.tm_sec)
            + "Z"
    }

    /// Reads `2026-12-25T21:30:00Z`. A fraction of the second is dropped.
    static func seconds(iso text: String) -> Int? { seconds(of: text.prefix(19).split { "-T: ".contains($0) }) }

    /// Reads the header `Date`: `Fri, 25 Dec 2026 21:30:00 GMT`.
    static func seconds(http text: String) -> Int? {
        let words = text.split { $0 == " " || $0 == ":" }
        guard words.count == 8, let month = months.firstIndex(of: words[2]) else { return nil }
        return seconds(of: [words[3], "\(month + 1)", words[1]] + words[4...6])
    }

    /// - Parameter texts: year, month, day, hour, minute and second.
    private static func seconds(of texts: [Substring]) -> Int? {
        let numbers = texts.compactMap { Int32($0) }
        let ranges: [ClosedRange<Int32>] = [1970...9999, 1...12, 1...31, 0...23, 0...59, 0...60]
        guard numbers.count == 6, zip(ranges, numbers).allSatisfy({ $0.contains($1) }) else { return nil }
        var fields = tm()
        (fields.tm_year, fields.tm_mon, fields.tm_mday) = (numbers[0] - 1900, numbers[1] - 1, numbers[2])
        (fields.tm_hour, fields.tm_min, fields.tm_sec) = (numbers[3], numbers[4], numbers[5])
        return timegm(&fields)
    }
}
