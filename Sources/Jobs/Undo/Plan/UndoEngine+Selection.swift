import BinlogInput
import Job

/// What the filters select, in the terms of the command line.
extension UndoEngine {
    /// Whether there is a `--gtid`.
    var namesGTIDs: Bool { transactions.included != nil || transactions.includedMariaDB != nil }

    /// Whether transactions are selected by their time, server or position.
    package var selectsPartOfLog: Bool {
        transactions.since != nil || transactions.until != nil || transactions.serverID != nil || startPosition > 0 || stopPosition != nil
    }

    /// Whether a filter selects transactions, and not only their tables and rows.
    package var selectsTransactions: Bool { namesGTIDs || selectsPartOfLog || !rows.threads.isEmpty }

    /// Whether there is no filter at all.
    var selectsEverything: Bool { !selectsTransactions && transactions.isEmpty && rows.isEmpty && !mustBeTail }

    /// `--since` and `--until` with the selected times in UTC, in whole seconds.
    package var absoluteTimeArguments: [String] {
        [("--since", transactions.since), ("--until", transactions.until)].flatMap { option, microseconds -> [String] in
            guard let microseconds else { return [] }
            return [option, Wording.time(microseconds / 1_000_000)]
        }
    }
}
