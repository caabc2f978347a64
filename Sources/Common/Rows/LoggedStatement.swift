/// A statement of a binlog, as messages name it.
public struct LoggedStatement: Hashable, Sendable, CustomStringConvertible {
    /// Its number in the log. The caller numbers all statements and events, and the numbers grow along the log.
    public let order: UInt64
    /// Where to find it in the binlog: `binlog.000012 at byte 4711, 3e11fa47-71ca-11e1-9e33-c80aa9429562:23`.
    public let place: String
    /// The beginning of its text, on one line.
    public let excerpt: String
    package var clock = StatementClock()

    public var description: String { "\(excerpt) (\(place))" }
}

/// Why the columns of a table, or its later changes, are not known.
public struct SchemaGap: Error, Hashable, Sendable, CustomStringConvertible {
    /// What can close the gap.
    package enum Remedy: Hashable, Sendable {
        case none
        /// The table's definition today.
        case schema
        /// The table's definition before the first statement.
        case oldSchema
        /// Something that the reason names.
        case named
    }

    /// A phrase without a full stop.
    public let reason: String
    /// The statement that is the reason; nil if none is.
    public let statement: LoggedStatement?
    package let remedy: Remedy

    public var description: String { statement.map { "\(reason): \($0)" } ?? reason }
}

/// The settings of a statement that determine which times it stores.
package struct StatementClock: Hashable, Sendable {
    /// When the statement began, in seconds since 1970; nil if that is not known.
    package var seconds: UInt32?
    /// Servers log the fraction and the zone only if the statement has used them.
    package var microseconds: UInt32?
    package var timeZone: String?
    /// Whether explicit_defaults_for_timestamp is known to be on. If it is off, a TIMESTAMP is NOT NULL unless it says NULL, and may have
    /// the current time as its default.
    var hasExplicitDefaults = false

    /// Whether the statement has converted a time in a zone that may turn its clocks back.
    var usesNamedZone: Bool { timeZone != nil && offsetSeconds == nil }

    /// Seconds by which the zone is ahead of UTC. Nil for SYSTEM and for names of places, whose rules only the server knows.
    package var offsetSeconds: Int? {
        guard let timeZone else { return nil }
        if timeZone == "UTC" { return 0 }
        let parts = timeZone.dropFirst().split(separator: ":").map { UInt8($0) }
        guard timeZone.hasPrefix("+") || timeZone.hasPrefix("-"), parts.count == 2, let hours = parts[0], let minutes = parts[1] else {
            return nil
        }
        return (Int(hours) * 60 + Int(minutes)) * (timeZone.hasPrefix("-") ? -60 : 60)
    }
}
