import ArgumentParser
import BinlogInput
import ClusterAPI
import Common
import LogStore
import MySQLWire
import Undo

/// Command lines that are refused before anything is read.
extension Flashback {
    func validate() throws {
        let engine = try engine()
        let hasOnlyGTIDFilter = engine.rows.isEmpty && engine.transactions.excluded == nil && !engine.selectsPartOfLog
        guard !inputs.isEmpty || mode == .repair || target.wholeRows else {
            throw ValidationError(
                "specify a binlog file, a node's data directory, - for stdin, or a server with --repair mysql://user@host")
        }
        if mode == .repair || target.wholeRows, let url = target.url { try validateRepair(engine, at: url) }
        guard mode == .repair || position == nil && cluster == nil else {
            throw ValidationError(
                "\(position == nil ? "--cluster" : "--position") is only for --repair\(target.wholeRows ? " without --whole-rows" : "")")
        }
        guard !check || outputFile == nil else { throw ValidationError("--check does not write a file; omit -o") }
        guard check || format == .text else { throw ValidationError("--format requires --check") }
        try filter.checkPositions(in: inputs.isEmpty ? [target.url ?? ""] : inputs)
        try filter.checkThatGTIDsAreNamed()
        try archive.check(inputs)
        if mode.hasTarget {
            guard !check, outputFile == nil, output == .sql, schema == nil else {
                throw ValidationError(
                    "--repair and --verify do not write a file, and read the schema from the server; omit --check, "
                        + "--output, -o and --schema"
                )
            }
        }
        if mode.isRewind {
            guard engine.transactions.included != nil, hasOnlyGTIDFilter, engine.rewrite.isEmpty, notIn == nil
            else { throw ValidationError("--rewind undoes whole transactions; select them with --gtid, and omit the other filters") }
        }
        guard oldSchema == nil || schema != nil || mode.hasTarget else {
            throw ValidationError("--old-schema is compared with the current schema; add --schema")
        }
        guard oldSchema == nil || oldSchema != schema ?? target.url else {
            throw ValidationError("--old-schema points to the current schema; specify a dump or server from before the tables were altered")
        }
        guard !identity.trustOldSchema || oldSchema != nil else { throw ValidationError("--trust-old-schema requires --old-schema") }
        guard !plain || output == .sql && !mode.hasTarget else { throw ValidationError("--plain is only for SQL output") }
        guard target.triggers != .fire || output == .sql else {
            throw ValidationError("binlog output cannot fire triggers; omit --triggers")
        }
        guard !target.trustValues || mode.hasTarget || output == .binlog else {
            throw ValidationError("--trust-values is only for --repair and binlog output")
        }
        guard !useDefaults || output == .sql else { throw ValidationError("--use-defaults cannot be used with binlog output") }
        guard zone.writerTimeZone == nil || output == .sql else {
            throw ValidationError("--writer-time-zone cannot be used with binlog output; set time_zone in the session that applies it")
        }
        if noPrimaryKey {
            guard output == .sql, !mode.hasTarget else { throw ValidationError("--no-primary-key is only for SQL output") }
            guard engine.rows.changes == [.delete] else {
                throw ValidationError(
                    "--no-primary-key is only for deleted rows, because other changes are undone by the old keys; add --type delete")
            }
        }
        if mode == .apply, !target.dryRun, filter.hasRelativeTimes {
            let fixed = engine.absoluteTimeArguments
            throw ValidationError(
                "--whole-rows requires absolute times, so that the same command can resume after an "
                    + "interruption: use \(fixed.joined(separator: " ")); or use --repair alone, which lists the changes and prompts")
        }
        if let notIn {
            do throws(ToolError) { _ = try AdminClient.endpoints(parsing: notIn) } catch { throw ValidationError("--not-in: \(error)") }
            guard hasOnlyGTIDFilter, engine.transactions.included == nil
            else { throw ValidationError("--not-in selects exactly the transactions missing from the cluster; omit the other filters") }
        }
        for input in inputs + [schema, oldSchema].compactMap(\.self) where MySQLURL.isURL(input) {
            do { _ = try MySQLURL(parsing: input) } catch { throw ValidationError(error.reason) }
        }
    }

    private func validateRepair(_ engine: UndoEngine, at url: String) throws {
        // The parser has checked the URL. Its password must not be printed.
        let server = (try? MySQLURL(parsing: url).withoutPassword) ?? "URL"
        // Binlog files may have been prepared to contain only the incident. A server, a data directory or an archive has the whole log.
        let hasOnlyFiles = !inputs.isEmpty && !inputs.contains { $0.contains("://") || StoredLog.isDirectory($0) }
        let mayUndoWholeInput = target.wholeRows && (hasOnlyFiles || notIn != nil)
        guard notIn == nil || target.wholeRows && !inputs.isEmpty else {
            throw ValidationError("--not-in is for a former primary; use --whole-rows with its binlog as the input, or SQL output")
        }
        guard engine.selectsTransactions || mayUndoWholeInput else {
            let tables = filter.table.map { " --table \($0)" }.joined()
            throw ValidationError(
                "specify when the incident happened: flashback --repair \(server)\(tables) --since -15m lists the last 15 minutes and "
                    + "prompts; or select the transactions with --gtid or --thread")
        }
        if cluster != nil {
            guard inputs.isEmpty, oldSchema == nil, position == nil else {
                throw ValidationError("--cluster locates the cluster log automatically; omit the inputs, --old-schema and --position")
            }
            guard engine.transactions.since != nil || engine.transactions.included != nil else {
                throw ValidationError("--cluster requires a starting point in the cluster log: add --since or --gtid")
            }
        }
        let changes = try filter.rows().changes
        guard target.column.isEmpty || changes.isEmpty || changes.contains(.update) else {
            throw ValidationError("--column is only for updates; omit --type")
        }
        guard !inputs.contains("-") || target.yes else {
            throw ValidationError("--repair cannot prompt while it reads the binlog from stdin; specify a file, or add --yes")
        }
    }
}
