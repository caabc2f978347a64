import Common
import FoundationEssentials

/// Numbers and sets as text for people.
package enum Wording {
    /// A GTID set; `(empty)` for the empty one.
    package static func set(_ text: String) -> String { text.isEmpty ? "(empty)" : text }

    /// The longest GTID set, or other word, in a view of the whole cluster, in bytes.
    private static let maxWordBytes = 300

    /// A GTID set, or its size if it is long.
    package static func briefSet(_ text: String) -> String {
        guard text.utf8.count > maxWordBytes, let set = try? GTIDSet(parsing: text) else { return brief(Self.set(text)) }
        let servers = count(UInt64(Set(set.entries.map(\.source)).count), "server", "servers")
        return "\(transactions(set.count)) of \(servers); --output json has the set"
    }

    /// A GTID set in a message. A long one is cut, and followed by its size.
    package static func shortened(_ set: GTIDSet) -> String {
        let text = set.description
        guard text.utf8.count > maxWordBytes else { return text }
        let servers = count(UInt64(Set(set.entries.map(\.source)).count), "server", "servers")
        return "\(text.prefix(maxWordBytes))… (\(transactions(set.count)) of \(servers))"
    }

    /// A message on one line, and without the ends of the long GTID sets in it.
    package static func brief(_ message: String) -> String {
        message.onOneLine.split(separator: " ", omittingEmptySubsequences: false).map { word in
            word.utf8.count > maxWordBytes ? "\(word.prefix(maxWordBytes))… (--output json has the rest)" : String(word)
        }.joined(separator: " ")
    }

    /// `1 entry`, `2 entries`.
    package static func count(_ number: UInt64, _ one: String, _ many: String) -> String { "\(number) \(number == 1 ? one : many)" }

    /// `a, b, c and 2 more`.
    package static func list(_ names: some Collection<String>) -> String {
        let shown = 10
        return names.sorted().prefix(shown).joined(separator: ", ") + (names.count > shown ? " and \(names.count - shown) more" : "")
    }

    /// `2 transactions`; ``absent`` for nil.
    package static func transactions(_ number: UInt64?) -> String { number.map { count($0, "transaction", "transactions") } ?? absent }

    /// Whole seconds without a fraction.
    package static func seconds(_ value: Double) -> String {
        value == value.rounded() && abs(value) < 1e15 ? "\(Int64(value)) s" : "\(value) s"
    }

    /// `90s`, `12h`, `7d`: in the largest unit that gives a whole number.
    package static func age(_ seconds: UInt64) -> String {
        let units: [(name: String, seconds: UInt64)] = [("d", 86_400), ("h", 3600), ("m", 60)]
        let unit = units.first { seconds >= $0.seconds && seconds % $0.seconds == 0 }
        return unit.map { "\(seconds / $0.seconds)\($0.name)" } ?? "\(seconds)s"
    }

    /// `12 transactions/s`, `0.4 transactions/s`.
    package static func rate(_ value: Double?) -> String {
        guard let value, value.isFinite, value >= 0, value < 1e15 else { return absent }
        let tenths = Int64((value * 10).rounded())
        return "\(tenths < 100 && tenths % 10 > 0 ? "\(tenths / 10).\(tenths % 10)" : "\(Int64(value.rounded()))") transactions/s"
    }

    /// Breaks a text between words. A word that is longer than a line stays whole.
    ///
    /// - Parameters:
    ///   - first: the indentation of the first line.
    ///   - others: the indentation of the other lines.
    package static func wrapped(_ text: String, columns: Int, first: String = "", others: String = "  ") -> [String] {
        var lines: [String] = []
        var line = first
        var hasWords = false
        for word in text.split(separator: " ") {
            if hasWords, line.count + 1 + word.count > columns {
                lines.append(line)
                line = others + word
            } else {
                line += (hasWords ? " " : "") + word
            }
            hasWords = true
        }
        return lines + [line]
    }

    /// A text in lines of at most 100 columns, each with its line end.
    package static func paragraph(_ text: String, others: String = "") -> String {
        wrapped(text.onOneLine, columns: 100, others: others).map { $0 + "\n" }.joined()
    }

    /// `2026-11-21T08:00:00Z`, for seconds since 1970.
    package static func time(_ seconds: UInt64) -> String { Date(timeIntervalSince1970: Double(min(seconds, 1 << 37))).ISO8601Format() }

    package static let absent: String = "-"
}
