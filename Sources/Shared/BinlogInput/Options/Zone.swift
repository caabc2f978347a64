import FoundationEssentials
import Glibc

/// A time zone, as `--time-zone` names it.
///
///     Zone(named: "Europe/Berlin")?.text(microseconds: 1_794_704_400_000_000)  // 2026-11-15 02:00:00 CET
package enum Zone: Sendable {
    /// Seconds east of UTC.
    case fixed(Int)
    case file(ZoneFile)
    /// The zone of this machine, or of the variable `TZ`.
    case system

    package static let utc = Zone.fixed(0)

    /// The zone of this machine. If `TZ` has an unknown name, it is UTC, as for `date`.
    package static var machine: Zone { Zone(named: "SYSTEM") ?? .system }

    /// The folder of the time zone database.
    package static var database: String { ProcessInfo.processInfo.environment["TZDIR"] ?? "/usr/share/zoneinfo" }

    /// The name of the zone `system`.
    static var systemName: String {
        let link = try? FileManager.default.destinationOfSymbolicLink(atPath: "/etc/localtime")
        let name = ProcessInfo.processInfo.environment["TZ"] ?? link ?? "/etc/localtime"
        return String(name.split(separator: "zoneinfo/").last ?? "UTC")
    }

    /// Java's short names. The time zone database does not have them.
    static let aliases = [
        "ACT": "Australia/Darwin", "AET": "Australia/Sydney", "AGT": "America/Argentina/Buenos_Aires", "ART": "Africa/Cairo",
        "AST": "America/Anchorage", "BET": "America/Sao_Paulo", "BST": "Asia/Dhaka", "CAT": "Africa/Maputo", "CNT": "America/St_Johns",
        "CST": "America/Chicago", "CTT": "Asia/Shanghai", "EAT": "Africa/Nairobi", "ECT": "Europe/Paris",
        "IET": "America/Indiana/Indianapolis", "IST": "Asia/Kolkata", "JST": "Asia/Tokyo", "MIT": "Pacific/Apia", "NET": "Asia/Yerevan",
        "NST": "Pacific/Auckland", "PLT": "Asia/Karachi", "PNT": "America/Phoenix", "PRT": "America/Puerto_Rico",
        "PST": "America/Los_Angeles", "SST": "Pacific/Guadalcanal", "VST": "Asia/Ho_Chi_Minh",
    ]

    /// The other common meaning of some of Java's short names, hours away from Java's. `--time-zone` refuses these names.
    static let otherMeanings = [
        "ACT": "Australia/Sydney", "ART": "America/Argentina/Buenos_Aires", "AST": "America/Halifax", "BST": "Europe/London",
        "CST": "Asia/Shanghai", "ECT": "America/Guayaquil", "IST": "Asia/Jerusalem", "MIT": "Pacific/Marquesas", "NST": "America/St_Johns",
        "SST": "Asia/Singapore",
    ]

    /// Whether the name is a short name that stands for several zones, such as BST.
    package static func isAmbiguous(_ name: String) -> Bool { otherMeanings[name] != nil }

    /// Abbreviations that have one meaning, with their minutes east of UTC. The zone shows in which part of the year people use them.
    static let abbreviations: [String: (minutes: Int, zone: String)] = [
        "WET": (0, "Europe/Lisbon"), "WEST": (60, "Europe/Lisbon"), "CET": (60, "Europe/Berlin"), "CEST": (120, "Europe/Berlin"),
        "EET": (120, "Europe/Athens"), "EEST": (180, "Europe/Athens"), "MSK": (180, "Europe/Moscow"), "WAT": (60, "Africa/Lagos"),
        "CAT": (120, "Africa/Maputo"), "SAST": (120, "Africa/Johannesburg"), "EAT": (180, "Africa/Nairobi"), "PKT": (300, "Asia/Karachi"),
        "WIB": (420, "Asia/Jakarta"), "HKT": (480, "Asia/Hong_Kong"), "SGT": (480, "Asia/Singapore"), "JST": (540, "Asia/Tokyo"),
        "KST": (540, "Asia/Seoul"), "AWST": (480, "Australia/Perth"), "ACST": (570, "Australia/Adelaide"),
        "ACDT": (630, "Australia/Adelaide"), "AEST": (600, "Australia/Sydney"), "AEDT": (660, "Australia/Sydney"),
        "NZST": (720, "Pacific/Auckland"), "NZDT": (780, "Pacific/Auckland"), "HST": (-600, "Pacific/Honolulu"),
        "AKST": (-540, "America/Anchorage"), "AKDT": (-480, "America/Anchorage"), "PDT": (-420, "America/Los_Angeles"),
        "MST": (-420, "America/Denver"), "MDT": (-360, "America/Denver"), "EST": (-300, "America/New_York"),
        "EDT": (-240, "America/New_York"),
    ]

    /// - Parameter name: `SYSTEM`, an offset, or a name of the database in any letter case.
    /// - Returns: nil if the name is not known.
    package init?(named name: String) {
        let name = Self.resolved(name)
        if name.uppercased() == "SYSTEM" {
            self = .system
        } else if let offset = Self.offset(name) ?? Self.offset(name.replacing(/^(?:GMT|UTC)/, with: "")) {
            self = .fixed(offset)
        } else if let path = Self.path(of: Self.aliases[name] ?? name), let bytes = FileManager.default.contents(atPath: path),
            let file = ZoneFile(Array(bytes))
        {
            self = .file(file)
        } else {
            return nil
        }
    }

    /// For `SYSTEM`, the name in the variable `TZ`, if it has one: the C library would silently use UTC for a name that it does not find.
    /// Values with digits are left to it, because they may be rules such as `CET-1CEST`.
    static func resolved(_ name: String) -> String {
        guard name.uppercased() == "SYSTEM", let variable = ProcessInfo.processInfo.environment["TZ"],
            variable.contains(/^[A-Za-z][A-Za-z_\/-]*$/)
        else { return name }
        return variable
    }

    /// Seconds east of UTC at a time, which is in seconds since 1970.
    package func offset(at time: Int) -> Int { period(at: time).offset }

    func period(at time: Int) -> ZonePeriod {
        switch self {
        case .fixed(let offset): return ZonePeriod(offset: offset, abbreviation: offset == 0 ? "UTC" : Self.text(offset: offset))
        case .file(let file): return file.period(at: time)
        case .system:
            var (time, local) = (time, tm())
            localtime_r(&time, &local)
            return ZonePeriod(offset: local.tm_gmtoff, abbreviation: local.tm_zone.map { String(cString: $0) } ?? "UTC")
        }
    }

    /// A time for people, as the clocks of this zone show it: `2026-11-15 02:00:00 CET`.
    ///
    /// - Parameters:
    ///   - microseconds: since 1970.
    ///   - showsFraction: whether a part of a second is shown, if there is one.
    package func text(microseconds: UInt64, showsFraction: Bool = false) -> String {
        let (seconds, fraction) = (Int(microseconds / 1_000_000), Int(microseconds % 1_000_000))
        let period = period(at: seconds)
        var (clock, parts) = (seconds + period.offset, tm())
        gmtime_r(&clock, &parts)
        let date = [parts.tm_year + 1900, parts.tm_mon + 1, parts.tm_mday].map { Self.digits(Int($0)) }.joined(separator: "-")
        let time = [parts.tm_hour, parts.tm_min, parts.tm_sec].map { Self.digits(Int($0)) }.joined(separator: ":")
        return "\(date) \(time)\(showsFraction && fraction > 0 ? "." + Self.digits(fraction, count: 6) : "") \(period.abbreviation)"
    }

    /// `+02:00` for 7200 seconds east of UTC.
    static func text(offset: Int) -> String { "\(offset < 0 ? "-" : "+")\(digits(abs(offset) / 3600)):\(digits(abs(offset) / 60 % 60))" }

    private static func digits(_ number: Int, count: Int = 2) -> String {
        String(repeating: "0", count: max(0, count - "\(number)".count)) + "\(number)"
    }

    /// Seconds east of UTC of `Z`, `UTC`, `+02:00`, `-0530`, `+2:00` or `+02`; nil for other text.
    static func offset(_ text: String) -> Int? {
        if ["Z", "UTC", "GMT"].contains(text.uppercased()) { return 0 }
        guard let match = text.wholeMatch(of: /([+-])([0-9]{1,2}?)(?::?([0-9]{2}))?/), let hours = Int(match.2), hours <= 14,
            case let minutes = match.3.flatMap({ Int($0) }) ?? 0, minutes < 60
        else { return nil }
        return (match.1 == "-" ? -1 : 1) * (hours * 3600 + minutes * 60)
    }

    /// Only entries of the database's folders can match, so a name cannot lead out of it.
    private static func path(of name: String) -> String? {
        var path = database
        for part in name.lowercased().replacing(" ", with: "_").split(separator: "/") {
            guard let entry = try? FileManager.default.contentsOfDirectory(atPath: path).first(where: { $0.lowercased() == part })
            else { return nil }
            path += "/" + entry
        }
        return path
    }
}
