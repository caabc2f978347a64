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

    /// What a text means.
    struct Reading {
        /// Since 1970.
        let seconds: Double
        /// The zone that the text names, else the one for times without a zone.
        let zone: Zone
        /// Whether the text would mean another time with another `--time-zone`.
        let needsZone: Bool

        var microseconds: UInt64 { UInt64(max(0, (seconds * 1e6).rounded())) }
    }

    private let zone: Zone
    private let zoneName: String
    private let machine: Zone
    private let now: Date
    /// Whether a time that clocks show twice, or never, is read as the earlier of two moments instead of being refused.
    private var takesEarlier = false

    private static let day = 86400

    /// - Parameters:
    ///   - timeZone: for times without a zone: a name of the time zone database, `+02:00`, or `SYSTEM` for the machine's.
    ///   - machine: the zone whose abbreviations are known even if they have another meaning elsewhere.
    /// - Throws: if the zone is unknown, or is a short name that stands for several zones, such as BST.
    package init(timeZone: String, now: Date = Date(), machine: Zone = .machine) throws(ParseError) {
        if let meaning = Zone.aliases[timeZone.asTyped], let other = Zone.otherMeanings[timeZone.asTyped] {
            throw ParseError(
                description: "--time-zone \(timeZone) is ambiguous; use a name such as \(other) or \(meaning), or an offset such as +02:00")
        }
        guard let zone = Zone(named: timeZone.asTyped) else {
            let name = Zone.resolved(timeZone)
            throw ParseError(description: "unknown \(name == timeZone ? "--time-zone" : "TZ") '\(name)'; \(Self.zoneHint)")
        }
        zoneName = if case .system = zone { Zone.systemName } else { Zone.resolved(timeZone.asTyped) }
        (self.now, self.zone, self.machine) = (now, zone, machine)
    }

    /// For what the user may have meant instead. That must have a value also in the hour in which clocks change.
    init(guessing zone: Zone, now: Date) { (self.now, self.zone, machine, zoneName, takesEarlier) = (now, zone, zone, "", true) }

    private static var zoneHint: String {
        FileManager.default.fileExists(atPath: Zone.database)
            ? "use a zone such as Europe/Berlin or +02:00" : "use an offset such as +02:00, or install the tzdata package"
    }

    /// Whether the time is relative to now, so that the same text means another time later.
    package static func isRelative(_ text: String) -> Bool {
        let text = text.asTyped
        return text.hasPrefix("-") || text.lowercased().hasSuffix(" ago")
    }

    /// Whether the text is a time of day without a date, also after `today` or `yesterday`. It means another time on another day.
    package static func isTimeOfDay(_ text: String) -> Bool {
        text.asTyped.lowercased().contains(/^(?:(?:today|yesterday),?\s+(?:at\s+)?)?[0-9]{1,2}(?::[0-9]{2}|\s*[ap]\.?m)/)
    }

    /// Returns microseconds since 1970.
    ///
    /// - Parameter text: a date with or without a time, year first; the output of `date`; a time of day, which means the last such time
    ///   unless `today` or `yesterday` is before it; a number of seconds, milliseconds or microseconds since 1970; or a span before now:
    ///   `-15m`, `-1h30m`, `-2 days`. A zone may follow a time: `+02:00`, `CET`, `Europe/Berlin`.
    package func microseconds(_ text: String) throws(ParseError) -> UInt64 { try read(text).microseconds }

    func read(_ text: String) throws(ParseError) -> Reading {
        let text = text.asTyped
        if Self.isRelative(text) { return Reading(seconds: now.timeIntervalSince1970 - (try span(text)), zone: zone, needsZone: false) }
        if Self.isTimeOfDay(text) { return try timeOfDay(text) }
        if let seconds = try sinceEpoch(text) { return Reading(seconds: seconds, zone: zone, needsZone: false) }
        if let parts = Self.separated(text) ?? Self.compact(text) { return try moment(text, parts) }
        return try moment(text, try Self.withMonthName(text))
    }

    private static let forms = "use the format 2026-11-21T08:00:00Z, '2026-11-21 08:00:00' or -15m"

    /// Seconds of `-1h30m` or `2 hours ago`.
    private func span(_ text: String) throws(ParseError) -> Double {
        let span = text.hasPrefix("-") ? text.dropFirst() : text.dropLast(" ago".count)
        if let seconds = QuantityText.fractionalSeconds(String(span)) { return seconds }
        if !span.isEmpty, span.allSatisfy(\.isWholeNumber) {
            throw ParseError(description: "'\(text)' has no unit; write -\(span)s, -\(span)m, -\(span)h or -\(span)d")
        }
        throw ParseError(description: "'\(text)' is not a time; write a relative time as -15m, -1h30m or '-2 days'")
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
            throw ParseError(description: "'\(text)', read as a Unix timestamp, is more than a year in the future; \(Self.forms)")
        }
        return seconds
    }

    // MARK: - Dates

    private struct Parts {
        var date: DateComponents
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

    /// A time of today or yesterday. Without such a word, it is the last moment up to now at which a clock has shown the time.
    private func timeOfDay(_ text: String) throws(ParseError) -> Reading {
        let now = Int(now.timeIntervalSince1970)
        let word = text.prefix(while: \.isLetter).lowercased()
        guard var parts = Self.separated("1970-01-01 \(text.drop { !$0.isNumber })") else { throw Self.error(text) }
        let zone = try zone(of: parts, near: now, text).zone
        let offset = zone.offset(at: now)
        let (today, clock) = (now + offset).quotientAndRemainder(dividingBy: Self.day)
        let wanted = (parts.date.hour ?? 0) * 3600 + (parts.date.minute ?? 0) * 60 + (parts.date.second ?? 0)
        // After clocks were set back, a time that is later by the clock may have passed today. It then exists twice, which is an error.
        let setBack = max(0, zone.offset(at: now - 3600) - offset)
        let isToday = word.isEmpty ? wanted <= clock + setBack : word == "today"
        let date = civilDate(daysSince1970: UInt64(clamping: isToday ? today : today - 1))
        (parts.date.year, parts.date.month, parts.date.day) = (Int(date.year), Int(date.month), Int(date.day))
        return try moment(text, parts)
    }

    /// - Parameter parts: of the text; nil if it has none of the known forms.
    private func moment(_ text: String, _ parts: Parts?) throws(ParseError) -> Reading {
        guard let parts else { throw Self.error(text) }
        let calendar = Calendar.utc
        let wanted = parts.date
        guard let date = calendar.date(from: wanted), case let there = calendar.dateComponents([.month, .day], from: date),
            there.month == wanted.month, there.day == wanted.day, (wanted.hour ?? 0) < 24, (wanted.minute ?? 0) < 60,
            (wanted.second ?? 0) <= 60
        else { throw ParseError(description: "'\(text)' has a day or an hour that does not exist; \(Self.forms)") }
        let clock = Int(date.timeIntervalSince1970)
        let (zone, region) = try zone(of: parts, near: clock, text)
        let seconds = try local(clock, in: zone, named: parts.zone ?? zoneName, text)
        // In July, 14:05 CET may be meant exactly, or as the time on the clocks of Berlin.
        if let used = region?.period(at: seconds), case let offset = zone.offset(at: seconds), used.offset != offset {
            throw ParseError(
                description: "'\(text)' is ambiguous, because \(used.abbreviation) is in effect on that date; "
                    + "write \(used.abbreviation) or \(Zone.text(offset: offset)) instead of \(parts.zone ?? "")")
        }
        return Reading(seconds: Double(seconds) + parts.fraction, zone: region ?? zone, needsZone: parts.zone == nil)
    }

    /// The zone in which a time is read. For an abbreviation, that is its offset, and `region` is a zone that uses it.
    ///
    /// - Parameter time: seconds since 1970, within a day of the time.
    private func zone(of parts: Parts, near time: Int, _ text: String) throws(ParseError) -> (zone: Zone, region: Zone?) {
        guard let name = parts.zone else { return (zone, nil) }
        if let offset = Zone.offset(name) { return (.fixed(offset), nil) }
        guard name.allSatisfy(\.isLetter) else {
            if let named = Zone(named: name) { return (named, nil) }
            guard name.contains("/") else { throw Self.error(text) }
            throw ParseError(description: "unknown time zone in '\(text)'; \(Self.zoneHint)")
        }
        let abbreviation = name.uppercased()
        for region in [zone, machine] {
            let periods = [time - 2 * Self.day, time + Self.day].map(region.period)
            if let period = periods.first(where: { $0.abbreviation == abbreviation }) { return (.fixed(period.offset), region) }
        }
        guard let known = Zone.abbreviations[abbreviation] else {
            throw ParseError(description: "'\(text)' is not a time: the time zone \(name) is unknown or ambiguous; \(Self.zoneHint)")
        }
        return (.fixed(known.minutes * 60), Zone(named: known.zone))
    }

    /// Converts a local time of a zone to seconds since 1970. This fails for a time that exists twice, because clocks were set back, or
    /// not at all, because clocks were set forward.
    ///
    /// - Parameter clock: the time as if it were UTC.
    private func local(_ clock: Int, in zone: Zone, named name: String, _ text: String) throws(ParseError) -> Int {
        let candidates = Set([clock - Self.day, clock + Self.day].map { clock - zone.offset(at: $0) }).sorted()
        let moments = candidates.filter { zone.offset(at: $0) == clock - $0 }
        if moments.count == 1 { return moments[0] }
        if takesEarlier { return candidates[0] }
        let fault = moments.isEmpty ? "does not exist" : "occurs twice"
        throw ParseError(description: "'\(text)' \(fault) in \(name) because of a clock change; add the UTC offset, as in +02:00")
    }

    /// `YYYY-MM-DD`, also with slashes or dots and without leading zeros. A time may follow after a space or a `T`.
    private static func separated(_ text: String) -> Parts? {
        let datePattern = /([0-9]{4})([-\/.])([0-9]{1,2})([-\/.])([0-9]{1,2})(.*)/
        guard let (_, year, first, month, second, day, rest) = text.wholeMatch(of: datePattern)?.output, first == second else { return nil }
        let timePattern = /(?:[Tt ]\s*([0-9]{1,2})(?::([0-9]{2})(?::([0-9]{2})([.,][0-9]{1,9})?)?)?(?:\s*([AaPp])\.?[Mm]\.?(?![A-Za-z]))?)?/
        guard let match = String(rest).prefixMatch(of: timePattern), match.1 == nil || match.2 != nil || match.5 != nil,
            let end = String(rest.dropFirst(match.0.count)).wholeMatch(of: /\s*([A-Za-z][A-Za-z0-9_\/+:-]*|[+-][0-9:]+)?/)
        else { return nil }
        var hour = match.1.flatMap { Int($0) }
        if let half = match.5?.lowercased() {
            guard let shown = hour, (1...12).contains(shown) else { return nil }
            hour = shown % 12 + (half == "p" ? 12 : 0)
        }
        if hour == nil, mayBeHour(end.1) { return nil }
        return Parts(year, month, day, hour, match.2, match.3, match.4, zone: end.1)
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

    /// What `date` prints in English, in any order: `Sat Nov 21 14:05:00 CET 2026`, `Sat, 21 Nov 2026 14:05:00 +0100`.
    ///
    /// - Throws: if the weekday is not that of the date. One of them is then a mistake.
    private static func withMonthName(_ text: String) throws(ParseError) -> Parts? {
        var words = text.split { $0 == " " || $0 == "," }
        func take(_ isWanted: (Substring) -> Bool) -> Substring? { words.firstIndex(where: isWanted).map { words.remove(at: $0) } }
        func takeNumber(of names: String) -> Int? {
            let names = names.split(separator: " ")
            func index(_ word: Substring) -> Int? { names.firstIndex { word.count >= 3 && $0.hasPrefix(word.lowercased()) } }
            return take { index($0) != nil }.flatMap(index).map { $0 + 1 }
        }
        let weekday = takeNumber(of: "sunday monday tuesday wednesday thursday friday saturday")
        guard let month = takeNumber(of: "january february march april may june july august september october november december"),
            let year = take({ $0.count == 4 && $0.allSatisfy(\.isNumber) }), let day = take({ $0.count <= 2 && $0.allSatisfy(\.isNumber) }),
            let parts = separated((["\(year)-\(month)-\(day)"] + words).joined(separator: " "))
        else { return nil }
        if let weekday, let date = Calendar.utc.date(from: DateComponents(year: Int(year), month: month, day: Int(day))),
            Calendar.utc.component(.weekday, from: date) != weekday
        {
            throw ParseError(description: "'\(text)' is ambiguous, because the weekday does not match the date")
        }
        return parts
    }

    /// Whether the text after a date could be a time as well as an offset, as in `20260105-0900`.
    private static func mayBeHour(_ zone: Substring?) -> Bool { zone.map { $0.hasPrefix("-") && !$0.contains(":") } ?? false }

    private static func error(_ text: String) -> ParseError {
        if text.contains(/^[0-9]{1,2}[-\/.][0-9]{1,2}[-\/.][0-9]{2,4}\b/) {
            return ParseError(description: "'\(text)' is an ambiguous date; write the year first, as in 2026-11-21")
        }
        let isSpan = text.contains(where: \.isLetter) && QuantityText.fractionalSeconds(text) != nil
        if !isSpan, let match = text.wholeMatch(of: /((?:.*[ T])?(?:[01]?[0-9]|2[0-3]))[.h]([0-5][0-9](?:[ AaPp].*)?)/) {
            return ParseError(description: "'\(text)' is not a time; for a time of day, write \(match.1):\(match.2)")
        }
        if QuantityText.fractionalSeconds(text) != nil {
            return ParseError(description: "'\(text)' is a duration; for a time in the past, write -\(text)")
        }
        return ParseError(description: "'\(text)' is not a time; \(forms)")
    }
}
