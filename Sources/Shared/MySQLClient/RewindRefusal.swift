import Common

/// Why `flashback --rewind` cannot undo transactions on a server, however often it is repeated. `flashback` prints it as its last line, and the
/// node that has started it reads that line.
package struct RewindRefusal: Error, Hashable, Sendable {
    /// What a person can do.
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

    /// Reads a line of `flashback`; nil if it is not a refusal.
    package init?(line: some StringProtocol) {
        for kind in Kind.allCases {
            let start = "flashback: \(RewindRefusal(kind, "").text)"
            guard line.hasPrefix(start) else { continue }
            self.init(kind, String(line.dropFirst(start.count)))
            return
        }
        return nil
    }

    /// The line, without the name of the program.
    package var text: String { "cannot rewind (\(kind.rawValue)): \(reason)" }
}

extension SourceID {
    /// The UUID under which `flashback --rewind` prepares XA transactions again: "kingbus" in ASCII. Such a transaction only restores what other
    /// servers have already. So it needs no undoing, and the other servers get an empty transaction with its GTID.
    package static let rewind = SourceID(high: 0x6b69_6e67_6275_7300, low: 0)
}
