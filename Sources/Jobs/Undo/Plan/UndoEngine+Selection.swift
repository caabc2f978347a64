import BinlogInput
import Common
import Job
import MySQLWire

/// What the filters select, in the terms of the command line.
extension UndoEngine {
    /// Whether there is a `--gtid`.
    var namesGTIDs: Bool { transactions.included != nil || transactions.includedMariaDB != nil }

    /// Whether there is a `--gtid` or a `--position`.
    var namesTransactions: Bool { namesGTIDs || positions != nil }

    /// The value of `--password-file` for some inputs. It is meant for the target if they have passwords of their own.
    func passwordFile(for inputs: [String]) -> String? {
        let urls = inputs.filter(MySQLURL.isURL).compactMap { try? MySQLURL(parsing: $0) }
        return targetLogin != nil && urls.allSatisfy { $0.password != nil } ? nil : passwordFile
    }

    /// Whether transactions are selected by their time, server or position.
    package var selectsPartOfLog: Bool {
        transactions.since != nil || transactions.until != nil || transactions.serverID != nil || startPosition > 0 || stopPosition != nil
            || positions != nil
    }

    /// Whether a filter selects transactions, and not only their tables and rows.
    package var selectsTransactions: Bool { namesGTIDs || selectsPartOfLog || !rows.threads.isEmpty }

    /// Leaves out INSERTs and DELETEs, as `--column` does. A statement without row images may have changed the columns, too.
    package mutating func selectUpdates() {
        rows.changes = rows.changes.isEmpty ? [.update, .statement] : rows.changes.intersection([.statement]).union([.update])
    }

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
