import FoundationEssentials

/// A file of the system's time zone database, in the format TZif of RFC 9636.
///
/// Foundation knows named zones only together with ICU, which would add 38 MB to each program.
package struct ZoneFile: Sendable {
    /// Seconds since 1970, in ascending order, each with what clocks show from then on.
    private let transitions: [(time: Int, period: ZonePeriod)]
    private let firstPeriod: ZonePeriod
    /// For times after the last transition.
    private let rule: ZoneRule?

    /// Nil if the bytes are not a complete file of version 2 or later, or if the file counts leap seconds, which binlogs do not.
    package init?(_ bytes: [UInt8]) {
        // The first block has times of 32 bits, for old readers.
        guard let old = Block(in: bytes, at: 0, timeBytes: 4), let block = Block(in: bytes, at: old.end, timeBytes: 8),
            block.leapSecondCount == 0, block.typeCount > 0
        else { return nil }
        let indexes = block.start + 8 * block.timeCount
        let types = indexes + block.timeCount
        let names = types + Block.typeBytes * block.typeCount
        let periods = stride(from: types, to: names, by: Block.typeBytes).map { type in
            let name = bytes[names..<block.end].dropFirst(Int(bytes[type + Block.typeBytes - 1])).prefix { $0 != 0 }
            return ZonePeriod(offset: Self.integer(in: bytes, at: type, byteCount: 4), abbreviation: String(decoding: name, as: UTF8.self))
        }
        guard bytes[indexes..<types].allSatisfy({ $0 < periods.count }) else { return nil }
        transitions = (0..<block.timeCount).map {
            (Self.integer(in: bytes, at: block.start + 8 * $0, byteCount: 8), periods[Int(bytes[indexes + $0])])
        }
        firstPeriod = periods[0]
        guard let footer = String(decoding: bytes[block.end...], as: UTF8.self).wholeMatch(of: /\n(.*)\n/)?.1 else { return nil }
        rule = ZoneRule(footer)
        guard rule != nil || footer.isEmpty else { return nil }
    }

    /// Seconds east of UTC at a time, which is in seconds since 1970.
    package func offset(at time: Int) -> Int { period(at: time).offset }

    func period(at time: Int) -> ZonePeriod {
        if let rule, time >= transitions.last?.time ?? .min { return rule.period(at: time) }
        return transitions.last { $0.time <= time }?.period ?? firstPeriod
    }

    /// A signed big-endian number.
    private static func integer(in bytes: [UInt8], at start: Int, byteCount: Int) -> Int {
        bytes[start + 1..<start + byteCount].reduce(Int(Int8(bitPattern: bytes[start]))) { $0 << 8 | Int($1) }
    }

    /// A header, and the bounds of the data after it.
    private struct Block {
        static let typeBytes = 6
        private static let headerBytes = 44
        private static let countsOffset = 20

        let start: Int
        let end: Int
        let leapSecondCount: Int
        let timeCount: Int
        let typeCount: Int

        init?(in bytes: [UInt8], at header: Int, timeBytes: Int) {
            start = header + Self.headerBytes
            guard start <= bytes.count, bytes[header...].starts(with: "TZif".utf8) else { return nil }
            let counts = (0..<6).map { ZoneFile.integer(in: bytes, at: header + Self.countsOffset + 4 * $0, byteCount: 4) }
            (leapSecondCount, timeCount, typeCount) = (counts[2], counts[3], counts[4])
            end = start + zip(counts, [1, 1, timeBytes + 4, timeBytes + 1, Self.typeBytes, 1]).reduce(0) { $0 + $1.0 * $1.1 }
            guard counts.allSatisfy({ $0 >= 0 }), end <= bytes.count else { return nil }
        }
    }
}

/// The time that the clocks of a zone show between two changes.
struct ZonePeriod {
    /// Seconds east of UTC.
    let offset: Int
    /// `CEST`, or `+03` in zones that have no letters for it.
    let abbreviation: String
}

/// The yearly rule at the end of a file, such as `CET-1CEST,M3.5.0,M10.5.0/3`.
private struct ZoneRule {
    /// Clocks change on a weekday of a month.
    private struct Change {
        let month: Int
        /// 1 to 4, or 5 for the last one.
        let week: Int
        /// 0 is Sunday.
        let weekday: Int
        /// Local time before the change. It may be negative, or more than a day.
        let secondOfDay: Int

        init?(_ text: Substring) {
            guard let match = text.wholeMatch(of: /M([1-9]|1[0-2])\.([1-5])\.([0-6])(?:\/(.+))?/), let month = Int(match.1),
                let week = Int(match.2), let weekday = Int(match.3), let second = ZoneRule.seconds(match.4 ?? "2")
            else { return nil }
            (self.month, self.week, self.weekday, secondOfDay) = (month, week, weekday, second)
        }

        /// The local time of the change, in seconds since 1970 as if it were UTC.
        func clock(in year: Int) -> Int? {
            let day = DateComponents(year: year, month: month, weekday: weekday + 1, weekdayOrdinal: week == 5 ? -1 : week)
            return Calendar.utc.date(from: day).map { Int($0.timeIntervalSince1970) + secondOfDay }
        }
    }

    private let standard: ZonePeriod
    private let daylight: (period: ZonePeriod, start: Change, end: Change)?

    init?(_ text: Substring) {
        let parts = text.split(separator: ",")
        // The offsets in this text count west of UTC.
        guard let match = parts.first?.wholeMatch(of: /(<[^>]+>|[A-Za-z]+)([-+0-9:]+)(?:(<[^>]+>|[A-Za-z]+)([-+0-9:]+)?)?/),
            let west = Self.seconds(match.2)
        else { return nil }
        func period(_ name: Substring, west: Int) -> ZonePeriod {
            ZonePeriod(offset: -west, abbreviation: String(name).filter { !"<>".contains($0) })
        }
        standard = period(match.1, west: west)
        guard parts.count > 1 else {
            daylight = nil
            return
        }
        guard parts.count == 3, let start = Change(parts[1]), let end = Change(parts[2]) else { return nil }
        daylight = (period(match.3 ?? match.1, west: match.4.flatMap(Self.seconds) ?? west - 3600), start, end)
    }

    func period(at time: Int) -> ZonePeriod {
        let year = Calendar.utc.component(.year, from: Date(timeIntervalSince1970: Double(time)))
        guard let daylight, let start = daylight.start.clock(in: year), let end = daylight.end.clock(in: year) else { return standard }
        let (hasStarted, hasEnded) = (time >= start - standard.offset, time >= end - daylight.period.offset)
        // South of the equator, the year begins with daylight saving time.
        return (start < end ? hasStarted && !hasEnded : hasStarted || !hasEnded) ? daylight.period : standard
    }

    /// Seconds of `2`, `-1` or `3:30`.
    private static func seconds(_ text: Substring) -> Int? {
        guard let match = text.wholeMatch(of: /([-+]?)([0-9]{1,3})(?::([0-9]{2}))?(?::([0-9]{2}))?/) else { return nil }
        return (match.1 == "-" ? -1 : 1) * [match.2, match.3, match.4].reduce(0) { $0 * 60 + ($1.flatMap { Int($0) } ?? 0) }
    }
}

extension Calendar {
    static let utc: Calendar = {
        var calendar = Calendar(identifier: .gregorian)
        calendar.timeZone = .gmt
        return calendar
    }()
}
