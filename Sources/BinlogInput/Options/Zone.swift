import FoundationEssentials
import Glibc

/// A time zone, as `--time-zone` names it.
enum Zone {
    /// Seconds east of UTC.
    case fixed(Int)
    case file(ZoneFile)
    /// The zone of this machine, or of the variable `TZ`.
    case system

    /// The folder of the time zone database.
    static var database: String { ProcessInfo.processInfo.environment["TZDIR"] ?? "/usr/share/zoneinfo" }

    /// The name of the zone `system`.
    static var systemName: String {
        let link = try? FileManager.default.destinationOfSymbolicLink(atPath: "/etc/localtime")
        let name = ProcessInfo.processInfo.environment["TZ"] ?? link ?? "/etc/localtime"
        return String(name.split(separator: "zoneinfo/").last ?? "UTC")
    }

    /// Java's short names. Releases up to 0.4.0 accept them, but the database does not have them, and people mean other zones by some.
    static let aliases = [
        "ACT": "Australia/Darwin", "AET": "Australia/Sydney", "AGT": "America/Argentina/Buenos_Aires", "ART": "Africa/Cairo",
        "AST": "America/Anchorage", "BET": "America/Sao_Paulo", "BST": "Asia/Dhaka", "CAT": "Africa/Maputo", "CNT": "America/St_Johns",
        "CST": "America/Chicago", "CTT": "Asia/Shanghai", "EAT": "Africa/Nairobi", "ECT": "Europe/Paris",
        "IET": "America/Indiana/Indianapolis", "IST": "Asia/Kolkata", "JST": "Asia/Tokyo", "MIT": "Pacific/Apia", "NET": "Asia/Yerevan",
        "NST": "Pacific/Auckland", "PLT": "Asia/Karachi", "PNT": "America/Phoenix", "PRT": "America/Puerto_Rico",
        "PST": "America/Los_Angeles", "SST": "Pacific/Guadalcanal", "VST": "Asia/Ho_Chi_Minh",
    ]

    /// - Parameter name: `SYSTEM`, an offset, or a name of the database in any letter case.
    /// - Returns: nil if the name is not known.
    init?(named name: String) {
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
    func offset(at time: Int) -> Int {
        switch self {
        case .fixed(let offset): return offset
        case .file(let file): return file.offset(at: time)
        case .system:
            var (time, local) = (time, tm())
            localtime_r(&time, &local)
            return local.tm_gmtoff
        }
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
