import Common

/// Why `flashback --rewind` cannot undo transactions on a server, however often it is repeated. The node that has started it reads
/// its ``record``.
package struct RewindRefusal: Error, Hashable, Sendable {
    /// What a person can do. The raw values are the codes in a ``RewindRefusal/record``.
    package enum Kind: String, CaseIterable, Sendable {
        /// The binlog does not have enough to undo a transaction.
        case transaction
        /// The server's tables or rows do not allow it.
        case data
        /// The user lacks a privilege. The reason is the GRANT statement.
        case privilege
        /// Something else failed, and a person may be able to remove the cause.
        case other
    }

    package var kind: Kind
    package var reason: String

    package init(_ kind: Kind, _ reason: String) {
        self.kind = kind
        self.reason = reason
    }

    /// Finds the refusal in the lines that `flashback` has printed; nil if there is none.
    package init?(lines: [Substring]) {
        guard let record = lines.last(where: Self.isRecord) else { return nil }
        self = Self.parse(record: record)
    }

    private static let recordPrefix = "rewind-refusal\t"

    /// The line for a node: a tag, the code and the reason, with tabs between them.
    package var record: String { "\(Self.recordPrefix)\(kind.rawValue)\t\(reason.onOneLine)" }

    /// Whether a line is a ``record``. All lines for people begin with the name of the program.
    package static func isRecord(_ line: Substring) -> Bool { line.hasPrefix(recordPrefix) }

    /// A code of a newer release is still a refusal, so that the node does not repeat the rewind forever.
    private static func parse(record: Substring) -> RewindRefusal {
        let fields = record.dropFirst(recordPrefix.count)
        let code = fields.prefix { $0 != "\t" }
        return RewindRefusal(Kind(rawValue: String(code)) ?? .other, String(fields.dropFirst(code.count + 1)))
    }

    /// The line for people, without the name of the program.
    package var text: String { "cannot rewind (\(kind.rawValue)): \(reason)" }
}

extension SourceID {
    /// The UUID under which `flashback --rewind` prepares XA transactions again: "kingbus" in ASCII. Such a transaction only restores what other
    /// servers have already. So it needs no undoing, and the other servers get an empty transaction with its GTID.
    package static let rewind = SourceID(high: 0x6b69_6e67_6275_7300, low: 0)
}
