import Common

/// Transactions that were executed, or may have been, and that the inputs do not contain.
package struct InputGap: CustomStringConvertible {
    package enum Place {
        /// Before the first input.
        case beginning
        /// Between two files.
        case middle
        /// After a binlog file that its server has continued in another one.
        case end
        /// After the log of a node that may lag.
        case lag
    }

    package let place: Place
    /// What is missing, as a sentence without a full stop.
    package internal(set) var description: String
    /// The missing transactions; nil if they are not known.
    package internal(set) var gtids: GTIDSet?
    /// They were committed at ``start`` or later, and before ``end``, in microseconds since 1970.
    var start: UInt64 = 0
    var end: UInt64 = .max
    /// Whether the input is a single file, which `--start-position` can select as a whole.
    var isAtFile: Bool = false

    /// Whether a filter may select one of the missing transactions.
    ///
    /// Without `--since`, a selection begins with the inputs. Without `--until`, it ends with the last binlog file that the user has chosen.
    package func mayBeSelected(by filter: TransactionFilter) -> Bool {
        let wanted = gtids?.subtracting(filter.excluded ?? GTIDSet())
        if let included = filter.included { return wanted?.intersection(included).isEmpty == false }
        guard filter.includedMariaDB == nil, wanted?.isEmpty != true else { return false }
        let startsEarlier = filter.since.map { $0 < end } ?? (place != .beginning)
        let endsLater = filter.until.map { $0 > start } ?? (place != .end)
        return startsEarlier && endsLater
    }

    /// Refuses a selection that the inputs can answer only in part.
    ///
    /// - Throws: `usage` if the filter may select one of the missing transactions.
    package func check(against filter: TransactionFilter) throws(ToolError) {
        guard mayBeSelected(by: filter) else { return }
        if let included = filter.included, let missing = gtids?.intersection(included).subtracting(filter.excluded ?? GTIDSet()) {
            throw ToolError(
                .usage, file: "--gtid", "\(TransactionMatches.text(missing)) was not found in any input: \(self)",
                hint: "add the missing binlog files or an archive, in chronological order")
        }
        throw ToolError(.usage, file: "the inputs", "\(self), so the result would be incomplete", hint: hint(for: filter))
    }

    private func hint(for filter: TransactionFilter) -> String {
        let (since, until) = ("--since \(Self.argument(end))", "--until \(Self.argument(start))")
        switch place {
        case .beginning:
            let older = "specify older binlog files or an archive as the first input, or the cluster with -c"
            guard filter.since != 0, isAtFile || end < .max else { return older }
            let option = isAtFile ? "--start-position \(BinlogMagic.byteCount) instead of --since" : since
            return "\(older); or use \(option) to select only what the inputs contain"
        case .middle:
            let options = [until, end < .max ? since : nil, gtids.map { "--exclude-gtid \(TransactionMatches.text($0))" }]
            return "add the missing binlog files; or leave out the gap with \(options.compactMap(\.self).joined(separator: " or "))"
        case .end: return "add the later binlog files; or use \(until) to select only what the inputs contain"
        case .lag:
            return "read the leader's data directory, or the cluster with -c; or use \(until) to select only what the inputs contain"
        }
    }

    /// A time as the value of an option.
    private static func argument(_ microseconds: UInt64) -> String {
        "'\(Zone.utc.text(microseconds: microseconds, showsFraction: true))'"
    }
}
