import Common
import FoundationEssentials

/// Reads the times of `--since` and `--until`. It takes the usual forms, and refuses a text that could mean two different times.
///
///     try TimeText(timeZone: "Europe/Berlin").microseconds("2026-11-21 08:00:00")
///     try TimeText(timeZone: "UTC").microseconds("-1h30m")
package struct TimeText {
    package struct ParseError: Error, CustomStringConvertible {
        package let description: String
    }

    private let zone: Zone
    private let zoneName: String
    private let now: Date

    /// - Parameter timeZone: for times without a zone: a name of the time zone database, `+02:00`, or `SYSTEM` for the machine's.
    package init(timeZone: String, now: Date = Date()) throws(ParseError) {
        guard let zone = Zone(named: timeZone.asTyped) else {
            let hasNames = FileManager.default.fileExists(atPath: Zone.database)
            let hint = hasNames ? "write it like Europe/Berlin or +02:00" : "write it like +02:00, or install the package tzdata"
            let name = Zone.resolved(timeZone)
            throw ParseError(description: "\(name == timeZone ? "--time-zone" : "TZ") '\(name)' is not known; \(hint)")
        }
        zoneName = if case .system = zone { Zone.systemName } else { Zone.resolved(timeZone.asTyped) }
        self.now = now
        self.zone = zone
    }

    /// Whether the time is relative to now, so that the same text means another time later.
    package static func isRelative(_ text: String) -> Bool {
        let text = text.asTyped
        return text.hasPrefix("-") || text.lowercased().hasSuffix(" ago")
    }

    /// Whether the text is a time of day without a date. It means another time on another day.
    package static func isTimeOfDay(_ text: String) -> Bool { text.asTyped.contains(/^[0-9]{1,2}:[0-9]{2}/) }

    /// Returns microseconds since 1970.
    ///
    /// - Parameter text: a date with or without a time, year first; a time of day, which means the last such time; a number of seconds, milliseconds or microseconds since 1970; or a span
    ///   before now: `-15m`, `-1h30m`, `-2 days`.
    package func microseconds(_ text: String) throws(ParseError) -> UInt64 {
        let typed = text.asTyped
        let seconds: Double
        if Self.isRelative(typed) {
            let span = try span(typed)
            seconds = now.timeIntervalSince1970 - span
        } else if Self.isTimeOfDay(typed) {
            seconds = try lastMoment(typed)
        } else if let epoch = try sinceEpoch(typed) {
            seconds = epoch
        } else {
            seconds = try moment(typed, Self.separated(typed) ?? Self.compact(typed))
        }
        return UInt64(max(0, (seconds * 1e6).rounded()))
    }

    private static let forms = "write it as 2026-11-21T08:00:00Z, '2026-11-21 08:00:00' or -15m"

    /// Seconds of `-1h30m` or `2 hours ago`.
    private func span(_ text: String) throws(ParseError) -> Double {
        let span = text.hasPrefix("-") ? text.dropFirst() : text.dropLast(" ago".count)
        if let seconds = QuantityText.fractionalSeconds(String(span)) { return seconds }
        if !span.isEmpty, span.allSatisfy(\.isWholeNumber) {
            throw ParseError(description: "'\(text)' has no unit; write -\(span)s, -\(span)m, -\(span)h or -\(span)d")
        }
        throw ParseError(description: "'\(text)' is not a time; write a span before now as -15m, -1h30m or '-2 days'")
    }

    // MARK: - Since 1970

    private static let secondsPerYear = 366 * 86400.0

    /// Seconds since 1970, from a number of 9 or 10 digits (seconds), 13 (milliseconds) or 16 (microseconds); nil for other text.
    private func sinceEpoch(_ text: String) throws(ParseError) -> Double? {
        guard let match = text.wholeMatch(of: /@?([0-9]{9,10}(?:\.[0-9]{1,9})?|[0-9]{13}|[0-9]{16})/), let number = Double(match.1) else {
            return nil
        }
        let seconds = number >= 1e15 ? number / 1e6 : number >= 1e12 ? number / 1e3 : number
        guard seconds <= now.timeIntervalSince1970 + Self.secondsPerYear else {
            throw ParseError(description: "'\(text)' would be more than a year from now, as seconds since 1970; \(Self.forms)")
        }
        return seconds
    }

    // MARK: - Dates

    private struct Parts {
        let date: DateComponents
        let fraction: Double
        let zone: String?

        /// - Parameter fraction: a point or comma and the digits after it.
        init(
            _ year: Substring, _ month: Substring, _ day: Substring, _ hour: Int?, _ minute: Substring?, _ second: Substring?,
            _ fraction: Substring?, zone: Substring?
        ) {
            date = DateComponents(
                year: Int(year), month: Int(month), day: Int(day), hour: hour ?? 0, minute: minute.flatMap { Int($0) } ?? 0,
                second: second.flatMap { Int($0) } ?? 0)
            self.fraction = fraction.flatMap { Double("0." + $0.dropFirst()) } ?? 0
            self.zone = zone.map(String.init)
        }
    }

    /// The last moment up to now at which a clock has shown a time of day.
    private func lastMoment(_ text: String) throws(ParseError) -> Double {
        let (now, day) = (now.timeIntervalSince1970, 86400)
        guard let parts = Self.separated("1970-01-01 \(text)") else { throw Self.error(text) }
        let offset = parts.zone.flatMap(Zone.offset) ?? zone.offset(at: Int(now))
        let (today, clock) = (Int(now) + offset).quotientAndRemainder(dividingBy: day)
        let wanted = (parts.date.hour ?? 0) * 3600 + (parts.date.minute ?? 0) * 60 + (parts.date.second ?? 0)
        // After clocks were set back, a time that is later by the clock may have passed today. It then exists twice, which is an error.
        let setBack = parts.zone == nil ? max(0, zone.offset(at: Int(now) - 3600) - offset) : 0
        let date = civilDate(daysSince1970: UInt64(clamping: wanted <= clock + setBack ? today : today - 1))
        return try moment(text, Self.separated("\(date.year)-\(date.month)-\(date.day) \(text)"))
    }

    /// - Parameter parts: of the text; nil if it has none of the known forms.
    private func moment(_ text: String, _ parts: Parts?) throws(ParseError) -> Double {
        guard let parts else { throw Self.error(text) }
        let calendar = Calendar.utc
        let wanted = parts.date
        guard let date = calendar.date(from: wanted), case let there = calendar.dateComponents([.month, .day], from: date),
            there.month == wanted.month, there.day == wanted.day, (wanted.hour ?? 0) < 24, (wanted.minute ?? 0) < 60,
            (wanted.second ?? 0) <= 60
        else { throw ParseError(description: "'\(text)' has a day or an hour that does not exist; \(Self.forms)") }
        let clock = date.timeIntervalSince1970
        guard let name = parts.zone else { return Double(try local(Int(clock), text)) + parts.fraction }
        guard let offset = Zone.offset(name) else { throw Self.error(text) }
        return clock - Double(offset) + parts.fraction
    }

    /// Converts a local time of the zone to seconds since 1970. This fails for a time that exists twice, because clocks were set back, or
    /// not at all, because clocks were set forward.
    ///
    /// - Parameter clock: the time as if it were UTC.
    private func local(_ clock: Int, _ text: String) throws(ParseError) -> Int {
        let day = 86400
        let offsets = Set([clock - day, clock + day].map(zone.offset))
        let moments = offsets.map { clock - $0 }.filter { zone.offset(at: $0) == clock - $0 }
        if let moment = moments.first, moments.count == 1 { return moment }
        let fault = moments.isEmpty ? "does not exist" : "exists twice"
        throw ParseError(
            description: "'\(text)' \(fault) in \(zoneName), because clocks were changed; add the offset from UTC, as in +02:00")
    }

    /// `YYYY-MM-DD`, also with slashes or dots and without leading zeros. A time may follow after a space or a `T`.
    private static func separated(_ text: String) -> Parts? {
        let datePattern = /([0-9]{4})([-\/.])([0-9]{1,2})([-\/.])([0-9]{1,2})(.*)/
        guard let (_, year, first, month, second, day, rest) = text.wholeMatch(of: datePattern)?.output, first == second else { return nil }
        let pattern =
            /(?:[Tt ]\s*([0-9]{1,2}):([0-9]{2})(?::([0-9]{2})([.,][0-9]{1,9})?)?(?:\s*([AaPp])\.?[Mm]\.?)?)?\s*([A-Za-z]+|[+-][0-9:]+)?/
        guard let match = String(rest).wholeMatch(of: pattern) else { return nil }
        var hour = match.1.flatMap { Int($0) }
        if let half = match.5?.lowercased() {
            guard let shown = hour, (1...12).contains(shown) else { return nil }
            hour = shown % 12 + (half == "p" ? 12 : 0)
        }
        if hour == nil, mayBeHour(match.6) { return nil }
        return Parts(year, month, day, hour, match.2, match.3, match.4, zone: match.6)
    }

    /// `YYYYMMDD`, `YYYYMMDDhhmm` or `YYYYMMDDhhmmss`.
    private static func compact(_ text: String) -> Parts? {
        let pattern =
            /([0-9]{4})([0-9]{2})([0-9]{2})(?:[Tt ]?([0-9]{2})([0-9]{2})(?:([0-9]{2})([.,][0-9]{1,9})?)?)?\s*([A-Za-z]+|[+-][0-9:]+)?/
        guard let match = text.wholeMatch(of: pattern) else { return nil }
        // Twelve digits may also be YYMMDDhhmmss, as MySQL reads them. From 2013 on, the third and fourth digit cannot be a month.
        if match.4 != nil, match.6 == nil, !(2013...2099).contains(Int(match.1) ?? 0) { return nil }
        if match.4 == nil, mayBeHour(match.8) { return nil }
        return Parts(match.1, match.2, match.3, match.4.flatMap { Int($0) }, match.5, match.6, match.7, zone: match.8)
    }

    /// Whether the text after a date could be a time as well as an offset, as in `20260105-0900`.
    private static func mayBeHour(_ zone: Substring?) -> Bool { zone.map { $0.hasPrefix("-") && !$0.contains(":") } ?? false }

    private static func error(_ text: String) -> ParseError {
        if text.contains(/^[0-9]{1,2}[-\/.][0-9]{1,2}[-\/.][0-9]{2,4}\b/) {
            return ParseError(description: "'\(text)' could mean two different days; write the year first, as in 2026-11-21")
        }
        if QuantityText.fractionalSeconds(text) != nil {
            return ParseError(description: "'\(text)' is a span of time; for a time before now, write -\(text)")
        }
        return ParseError(description: "'\(text)' is not a time; \(forms)")
    }
}
