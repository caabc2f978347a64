import BinlogInput
import BinlogReader
import Common
import MySQLClient

/// What the target has executed besides the inputs. The planner gets it as transactions that are kept.
extension Preflight {
    /// Reads the files between an input and the next one, or after the last one.
    mutating func readNeighbours(after input: String, _ inputs: SeekableInputs) throws(ToolError) {
        // With --not-in, a transaction that is kept counts as one that the cluster has.
        guard !options.mustBeTail else { return }
        isInLater = true
        defer { isInLater = false }
        for (path, after) in later.neighbours where after == input {
            try inputs.forEachFile(of: path) { (file) throws(ToolError) in try read(file) }
        }
    }

    /// For binlog output: reads the files that continue the last input in its directory. The output would overwrite their changes.
    ///
    /// - Parameter next: The next input; nil for the end of the log.
    mutating func readFollowing(before next: String?, _ inputs: SeekableInputs) throws(ToolError) {
        // A selected transaction must end in the inputs.
        guard options.writesBinlog, !options.mustBeTail, !planner.undone.isEmpty, split == nil,
            !xa.prepared.values.contains(where: \.isWanted),
            let paths = lastFile.flatMap({ DefinitionWalk.files(after: $0, before: next) })
        else { return }
        isInLater = true
        defer { isInLater = false }
        for path in paths {
            try inputs.forEachFile(of: path) { (file) throws(ToolError) in try read(file) }
            lastFile = path
        }
        reachesNextInput = true
    }

    /// Reads the transactions that were copied from the target, after the last input.
    mutating func readLater() throws(ToolError) {
        guard !options.mustBeTail, let files = later.copy?.files, !files.isEmpty else { return }
        abandonSplit(before: nil)
        isInLater = true
        for file in files { _ = try read(file) }
    }

    // MARK: - A rewind

    /// Whether the event that the reader is at changes rows or tables. A GRANT, a FLUSH or an empty transaction does not.
    static func changesTables(_ header: EventHeader, _ walk: borrowing FileWalk) throws(CodecError) -> Bool {
        guard header.type == .query else { return [.tableMap, .transactionPayload, .executeLoadQuery].contains(header.type) }
        let query = try QueryEvent(decoding: walk.reader.head, checksum: walk.reader.checksum)
        guard !StatementHead(query).isHarmless else { return false }
        switch StatementEffect(query.query) {
        case .xa, .change(.statement): return true
        case .change: return TableStatement(query, isMariaDB: false) != nil
        case .none, .undone: return false
        }
    }

    /// Refuses the open transaction if it is after a selected one, and is not selected. It may depend on what would be undone.
    mutating func refuseLater(_ input: PlannedInput) {
        let transaction = planner.transaction
        guard hasSelected, transaction.isKept, !hasRefusedLater, transaction.gtid?.source != .rewind else { return }
        hasRefusedLater = true
        planner.verdict.add(
            Verdict.Blocker(
                gtid: transaction.name, file: input.path, position: transaction.begin,
                reason:
                    "this transaction was executed after the selected ones, and may depend on them; select it too, or use "
                    + "--repair URL --whole-rows --disable-log-bin if an earlier rewind already undid it"
            ))
    }
}
