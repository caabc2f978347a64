import Common
import FoundationEssentials

/// A time that the user typed as the value of an option, and how it was understood.
///
/// Every program prints ``notice`` on stderr. A command that changes data also asks or warns if there is an ``ambiguity``.
///
///     let time = try TypedTime("14:05", option: "--until", timeZone: nil)
///     time.notice  // --until 14:05 is 2026-11-21 14:05:00 UTC (2026-11-21 15:05:00 CET)
package struct TypedTime: Sendable {
    /// The zone of a time if neither its text nor `--time-zone` names one.
    package enum DefaultZone: Sendable {
        case utc
        case machine
    }

    /// The other meaning of a time without a zone, on a machine that is not in UTC.
    package struct Alternative: Sendable {
        /// Since 1970. If the machine's clock showed the time twice, it is the earlier moment.
        package let microseconds: UInt64
        /// `2026-11-21 14:05:00 CET`
        package let understood: String
        /// The value of `--time-zone` that gives this meaning.
        package let timeZone: String
    }

    /// The option with its value, as typed: `--until 14:05`.
    package let typed: String
    /// Since 1970.
    package let microseconds: UInt64
    /// The zone in which the time was read. Other times that the user compares with it are best printed in this zone.
    package let zone: Zone
    /// The time with its zone: `2026-11-21 14:05:00 UTC`.
    package let understood: String
    /// Nil if the user has named a zone, or if the time is the same in UTC and in the machine's zone.
    package let alternative: Alternative?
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
        (microseconds, zone) = (value, reading.zone)
        understood = reading.zone.text(microseconds: value, showsFraction: showsFraction)

        let seconds = Int(value / 1_000_000)
        let second = [Zone.utc, machine].first { $0.offset(at: seconds) != reading.zone.offset(at: seconds) }
        notice = "\(typed) is \(understood)" + (second.map { " (\($0.text(microseconds: value, showsFraction: showsFraction)))" } ?? "")

        let other = fallback == .utc ? machine : .utc
        if reading.needsZone, timeZone == nil, let meant = try? TimeText(guessing: other, now: now).microseconds(text), meant != value {
            alternative = Alternative(
                microseconds: meant, understood: other.text(microseconds: meant, showsFraction: true),
                timeZone: fallback == .utc ? "SYSTEM" : "UTC")
        } else {
            alternative = nil
        }
    }

    /// The text of the question or warning before data is changed, without a full stop; nil if the time has only one meaning.
    package var ambiguity: String? {
        alternative.map { other in
            "\(typed) has no time zone, and the local time zone is not UTC. It is read as \(understood); "
                + "if you mean \(other.understood), add --time-zone \(other.timeZone)"
        }
    }

    /// A warning if `--time-zone` is one of Java's short names, such as JST.
    package static func warning(forTimeZone name: String?) -> String? {
        guard let name = name?.asTyped, let meaning = Zone.aliases[name] else { return nil }
        return "--time-zone \(name) is read as \(meaning); abbreviations are ambiguous, so use a full zone name instead"
    }
}
