import Common
import FoundationEssentials

/// A time that the user typed as the value of an option, and how it was understood.
///
/// Every program prints ``notice`` on stderr. It also calls ``checkZone(asking:)`` before it uses the time.
///
///     let time = try TypedTime("14:05", option: "--until", timeZone: nil)
///     time.notice  // --until 14:05 is 2026-11-21 14:05:00 UTC (2026-11-21 15:05:00 CET)
package struct TypedTime: Sendable {
    /// The zone of a time if neither its text nor `--time-zone` names one.
    package enum DefaultZone: Sendable {
        case utc
        case machine
    }

    /// The option with its value, as typed: `--until 14:05`.
    private let typed: String
    private let option: String
    /// Since 1970.
    package let microseconds: UInt64
    /// The zone in which the time was read. Other times that the user compares with it are best printed in this zone.
    package let zone: Zone
    /// The time with its zone: `2026-11-21 14:05:00 UTC`.
    package let understood: String
    /// The two meanings of a time without a zone, each with its offset; the one that was understood is first. Nil if the user has named a
    /// zone, or if the time is the same in UTC and in the host's zone.
    private let meanings: (understood: String, other: String)?
    /// A line for stderr: what was typed and what was understood. UTC or the machine's time follows, if it is different.
    package let notice: String

    /// - Parameters:
    ///   - text: see ``TimeText/microseconds(_:)``.
    ///   - option: the name of the option, with its dashes.
    ///   - timeZone: the value of `--time-zone`; nil if it was not given.
    /// - Throws: if the text or the zone is not understood, or could mean two times in that zone.
    package init(
        _ text: String, option: String, timeZone: String?, default fallback: DefaultZone = .utc, now: Date = Date(),
        machine: Zone = .machine
    ) throws(TimeText.ParseError) {
        let reading = try TimeText(timeZone: timeZone ?? (fallback == .utc ? "UTC" : "SYSTEM"), now: now, machine: machine).read(text)
        let (value, showsFraction) = (reading.microseconds, !TimeText.isRelative(text))
        typed = text.asTyped.contains(" ") ? "\(option) '\(text.asTyped)'" : "\(option) \(text.asTyped)"
        (microseconds, zone, self.option) = (value, reading.zone, option)
        understood = reading.zone.text(microseconds: value, showsFraction: showsFraction)

        let seconds = Int(value / 1_000_000)
        let second = [Zone.utc, machine].first { $0.offset(at: seconds) != reading.zone.offset(at: seconds) }
        notice = "\(typed) is \(understood)" + (second.map { " (\($0.text(microseconds: value, showsFraction: showsFraction)))" } ?? "")

        let other = fallback == .utc ? machine : .utc
        if reading.needsZone, timeZone == nil, let meant = try? TimeText(guessing: other, now: now).microseconds(text), meant != value {
            meanings = (Self.text(value, withOffsetOf: reading.zone), Self.text(meant, withOffsetOf: other))
        } else {
            meanings = nil
        }
    }

    /// A time that has one meaning on every host: `2026-11-21 14:05:00 +01:00`.
    private static func text(_ microseconds: UInt64, withOffsetOf zone: Zone) -> String {
        Zone.fixed(zone.offset(at: Int(microseconds / 1_000_000))).text(microseconds: microseconds, showsFraction: true)
    }

    /// Refuses a time without a zone on a host that is not on UTC, unless an operator confirms how it was understood.
    ///
    /// - Parameter agrees: asks the operator a question; nil with `--yes` or without a terminal.
    /// - Throws: `usage`, with the spellings of both meanings.
    package func checkZone(asking agrees: ((String) -> Bool)?) throws(ToolError) {
        guard let (understood, other) = meanings else { return }
        let reason = "\(typed) has no time zone, and this host is not on UTC"
        if agrees?("\(reason). Do you mean \(understood), and not \(other)?") == true { return }
        throw ToolError(.usage, reason, hint: "write \(option) '\(understood)' or \(option) '\(other)', or add --time-zone")
    }

    /// A warning if `--time-zone` is one of Java's short names, such as JST.
    package static func warning(forTimeZone name: String?) -> String? {
        guard let name = name?.asTyped, let meaning = Zone.aliases[name] else { return nil }
        return "--time-zone \(name) is read as \(meaning); abbreviations are ambiguous, so use a full zone name instead"
    }
}
