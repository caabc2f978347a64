import BinlogInput
import Common
import Job
import MySQLClient

/// What will happen if a restored server applies the log up to the recovery point. It decides, and asks nobody.
struct PitrForecast {
    let plan: PitrPlan
    /// The transactions that the plan applies.
    let analysis: LogAnalysis
    let contents: ServerContents

    /// Checks that the server will apply these transactions, and with the primary's results.
    ///
    /// - Parameter systemTimeZone: the primary's; nil if it is not known.
    func check(systemTimeZone: String?) throws(ToolError) {
        try checkTimeZone(systemTimeZone)
        // Its contents are newer than its GTIDs then. The run that has started the channel has checked them.
        guard plan.server.ownChannel?.isApplying != true else { return }
        if let filter = plan.filter { try checkBorder(of: filter) }
        try checkTables()
        try checkXA()
    }

    /// Checks that the server has all tables that are known to belong to its backup.
    ///
    /// - Parameter isPrimaryCaseSensitive: whether `Orders` and `orders` are two tables there.
    func check(_ inventory: TableInventory, isPrimaryCaseSensitive: Bool) throws(ToolError) {
        if plan.server.ignoresLetterCase, isPrimaryCaseSensitive, let name = analysis.capitalized ?? inventory.capitalized {
            throw .refusal(
                "it ignores the letter case of table names but the primary does not, so it can confuse \(name.plainText) with"
                    + " \(name.lowercased.plainText)",
                "restore the backup on a server that was initialized with lower_case_table_names=0")
        }
        let missing = inventory.missing(in: self)
        guard !missing.isEmpty, plan.server.ownChannel?.isApplying != true else { return }
        throw .refusal(
            "it is missing tables that the primary has or had: \(missing.map(\.plainText).briefList)",
            hint(for: missing) + "; if you left tables out on purpose, create them empty after SET sql_log_bin = 0")
    }

    /// Checks that the filter keeps no statement from changing its databases, and lets none use other databases. MySQL logs only the
    /// statement, and not what its triggers, stored functions and views do.
    ///
    /// - Parameter readPrograms: returns the database and the text of each of those on the server; nil if some may be hidden.
    func checkStatements(_ readPrograms: () throws(ToolError) -> [(database: String, text: String)]?) throws(ToolError) {
        guard let filter = plan.filter, let first = analysis.rowStatements.values.min(by: { $0.microseconds < $1.microseconds }) else {
            return
        }
        if analysis.definers.isEmpty, databases.isSuperset(of: analysis.rowStatements.keys), let programs = try readPrograms() {
            let others = databases.subtracting(filter.databases).subtracting(SQLText.systemDatabases)
            let mayCross = programs.contains { database, text in
                (filter.includes(database) ? Array(others) : filter.databases).contains { text.lowercased().contains($0.lowercased()) }
            }
            guard mayCross else { return }
        }
        throw .refusal(
            "the cluster log has statement-based changes, such as \(first.shown), whose triggers, stored functions or views may cross"
                + " the limits of --database",
            "restore a backup of all databases, and omit --database")
    }

    /// Those of these tables and databases that the server lacks, and that the replay neither creates nor drops.
    func lacking(of names: Set<TableName>) -> Set<TableName> {
        names.filter { name in
            let database = TableName(database: name.database, table: "")
            let isThere =
                name.table.isEmpty
                ? contents.databases.contains(name.database) || analysis.ensuredDatabases.contains(name.database)
                : contents.tables.contains(name) || analysis.views.contains(name)
            let isReplayed = [name, database].contains { analysis.created.contains($0) || analysis.dropped.contains($0) }
            let isData = !SQLText.systemDatabases.contains(name.database) && name.database != progressDatabase
            return isData && includes(name) && !isThere && !isReplayed
        }
    }

    private func includes(_ table: TableName) -> Bool { plan.filter?.includes(table) ?? true }

    /// The databases that the server has, or gets from the log.
    private var databases: Set<String> {
        contents.databases.union(analysis.created.union(analysis.dropped).filter(\.table.isEmpty).map(\.database))
    }

    private func checkTimeZone(_ upstream: String?) throws(ToolError) {
        let own = plan.server.systemTimeZone
        guard let upstream, !SystemTimeZone.mayBeSame(own, upstream), let statement = analysis.systemZoneStatement else { return }
        throw .refusal(
            "its system time zone is \(own) but the primary's is \(upstream), so \(statement.shown) would produce different values",
            "start mysqld with the primary's time zone in its environment, for example TZ=Europe/Berlin")
    }

    private func checkBorder(of filter: ReplayFilter) throws(ToolError) {
        if plan.server.usedFilter == nil, let unknown = filter.databases.first(where: { !databases.contains($0) }) {
            throw .refusal("it has no database \(unknown), and the cluster log does not create it", "check the value of --database")
        }
        // Other names in a statement can be aliases.
        let known = contents.databases.union(analysis.created.union(analysis.dropped).map(\.database))
        var wider = Set(filter.databases)
        var reasons: [String] = []
        while true {
            if let (database, statement) = analysis.linked(to: wider).filter({ known.contains($0.key) }).min(by: { $0.key < $1.key }) {
                wider.insert(database)
                reasons.append("\(statement.shown) also uses \(database)")
            } else if let key = contents.references.first(where: { wider.contains($0.child.database) != wider.contains($0.parent.database) }
            ) {
                // A cascade has no row events, and the check of a key would see rows of another time.
                wider.formUnion([key.child.database, key.parent.database])
                reasons.append("\(key.child.plainText) has a foreign key to \(key.parent.plainText)")
            } else {
                break
            }
        }
        guard let reason = reasons.first else { return }
        let absent = wider.subtracting(databases).sorted()
        throw .refusal(
            "the specified databases cannot be recovered on their own: \(reason)",
            (absent.isEmpty ? "" : "restore a backup that also has \(absent.briefList), and ")
                + "use \(ReplayFilter(databases: Array(wider)).optionText)")
    }

    private func checkTables() throws(ToolError) {
        let databases = databases
        // A statement without row events may change a temporary table.
        let absent = analysis.needed.keys.filter {
            !$0.table.isEmpty && !contents.tables.contains($0) && analysis.rowStatements[$0.database] == nil
        }
        let missing = Set(absent + analysis.created.filter { !databases.contains($0.database) && !isNew($0) }).filter(includes).sorted()
        guard !missing.isEmpty else { return }
        let maySkipCreation = !plan.skip.isEmpty && missing.contains { databases.contains($0.database) }
        throw .refusal(
            "it is missing tables that the cluster log changes: \(missing.map(\.plainText).briefList)",
            maySkipCreation ? "a skipped transaction may create these tables; otherwise the backup is not fully loaded" : hint(for: missing)
        )
    }

    private func hint(for missing: [TableName]) -> String {
        let (databases, own) = (databases, contents.databases.subtracting(SQLText.systemDatabases))
        return own.isEmpty || missing.contains { databases.contains($0.database) }
            ? "the backup is not fully loaded, or was taken without these tables; load the full backup on an empty server"
            : "the backup is not fully loaded, or has only some databases; to recover only those databases, use "
                + ReplayFilter(databases: Array(own)).optionText
    }

    /// Whether the log creates a table and its database, and no rows of it can be missing. After two statements with IF NOT EXISTS, the table may
    /// be older than a backup that has only other databases. For the progress of `flashback`, that does no harm.
    private func isNew(_ table: TableName) -> Bool {
        analysis.ensuredDatabases.contains(table.database)
            && (!analysis.mayHaveExisted.contains(table) || table.database == progressDatabase)
    }

    private func checkXA() throws(ToolError) {
        let prepared = Set(contents.preparedXA.map { $0.lowercased() })
        let unknown = analysis.earlierXA.filter { !prepared.contains(String(decoding: $0.key, as: UTF8.self).lowercased()) }.values
            .sorted { $0.microseconds < $1.microseconds }
        if let commit = unknown.first(where: { $0.outline.object != "ROLLBACK" }) {
            throw .refusal("it is missing the rows that \(commit.shown) commits", ApplierFailure.earlierXAHint)
        }
        guard let rollback = unknown.first else { return }
        var skip = plan.skip
        for statement in unknown { skip.insert(statement.gtid) }
        throw .refusal(
            "it is missing the XA transaction that \(rollback.shown) rolls back",
            "the XA ROLLBACK changes no rows, so skip it with --skip \(skip.compactText)")
    }
}

extension ScannedStatement {
    /// `UUID:23 (DROP TABLE coupons)`
    fileprivate var shown: String { "\(gtid) (\(text))" }
}
