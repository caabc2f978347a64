import Common

/// The name in a login: a user, and the bounds of its dumps.
///
///     repl+since=20261225T100000Z+until=20261225T103000.25Z
///     repl+before=3e11fa47-71ca-11e1-9e33-c80aa9429562:23
struct LoginName {
    /// Why a name is refused. A reader that was served without the bound that it meant would get transactions that it must not have.
    struct Flaw: Error, Hashable {
        var reason: String
    }

    /// MySQL's clients truncate a name at this size, and the rest of a GTID's number would be another valid number.
    static let maxBytes = 95
    private static let keys = ["since", "until", "before"]

    /// The user whose password counts.
    let user: String
    /// Nil for a name without bounds.
    let bounds: Result<DumpBounds?, Flaw>

    /// A name that has no bounds, whatever it looks like.
    init(user: String) {
        self.user = user
        bounds = .success(nil)
    }

    /// A node without users accepts every name, so everything that looks like a bound must be a valid one.
    init(parsing name: String) {
        let parts = name.utf8.split(separator: UInt8(ascii: "+"), omittingEmptySubsequences: false).map { String(Substring($0)) }
        let first = parts.dropFirst().firstIndex { $0.contains("=") || Self.keys.contains(where: $0.lowercased().hasPrefix) } ?? parts.count
        let user = parts[..<first].joined(separator: "+")
        self.user = user
        bounds = Result { () throws(Flaw) in
            guard name.utf8.count <= Self.maxBytes else {
                throw Flaw(reason: "the name exceeds \(Self.maxBytes) bytes, so the client may have truncated it")
            }
            let beforeEqualsSigns = user.lowercased().split(separator: "=", omittingEmptySubsequences: false).dropLast()
            guard !beforeEqualsSigns.contains(where: { Self.keys.contains(where: $0.hasSuffix) }) else {
                throw Flaw(reason: "expected the user name, a plus sign and a bound, as in repl+until=20261225T103000Z")
            }
            return first == parts.count ? nil : try Self.bounds(of: parts[first...])
        }
    }

    private static func bounds(of parts: ArraySlice<String>) throws(Flaw) -> DumpBounds {
        var bounds = DumpBounds()
        var seen: Set<Substring> = []
        for part in parts {
            let key = part.prefix { $0 != "=" }
            let value = part.dropFirst(key.count + 1)
            guard seen.insert(key).inserted else { throw Flaw(reason: "'\(key)' is specified twice") }
            switch key {
            case "since": bounds.since = try microseconds(value)
            case "until": bounds.until = try microseconds(value)
            case "before":
                guard let gtid = try? GTID(parsing: value) else { throw Flaw(reason: "'\(value)' is not a single GTID, such as UUID:23") }
                bounds.before = gtid
            default: throw Flaw(reason: "'\(part)' is not a valid bound; use since=TIME, until=TIME or before=GTID")
            }
        }
        if let since = bounds.since, let until = bounds.until, since > until { throw Flaw(reason: "'since' is later than 'until'") }
        return bounds
    }

    /// Reads `20261225T103000Z` or `20261225T103000.25Z`.
    private static func microseconds(_ text: Substring) throws(Flaw) -> UInt64 {
        if let time = CompactTime.microseconds(text) { return time }
        throw Flaw(reason: "'\(text)' is not a UTC time, such as 20261225T103000Z or 20261225T103000.25Z")
    }
}
