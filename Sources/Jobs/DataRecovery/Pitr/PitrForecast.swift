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

    /// Checks that no DROP or TRUNCATE is applied only because a time was read in UTC.
    func check(unconfirmed time: TypedTime) throws(ToolError) {
        guard let other = time.alternative,
            let removal = analysis.removals.first(where: { $0.statement.microseconds >= other.microseconds })
        else { return }
        throw .refusal(
            "\(time.typed) is interpreted as \(time.understood), so \(removal.statement.shown) would be applied,"
                + " although it ran at or after \(other.understood)",
            "specify --time-zone \(other.timeZone) for this host's time zone, or --time-zone UTC")
    }

    /// What a person should know before the run.
    var warnings: [String] {
        guard plan.filter != nil, let statement = analysis.rowStatements.values.min(by: { $0.microseconds < $1.microseconds }) else {
            return []
        }
        return [
            "the cluster log has statement-based changes, such as \(statement.shown); --database cannot detect which databases their"
                + " triggers and stored functions change"
        ]
    }

    /// Those of the primary's tables and databases that the server will lack at the recovery point.
    func lacking(of primary: Set<TableName>) -> Set<TableName> {
        primary.filter { name in
            let isThere = name.table.isEmpty ? contents.databases.contains(name.database) : contents.tables.contains(name)
            return includes(name) && !isThere && !analysis.created.contains(name)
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
        let own = contents.databases.subtracting(SQLText.systemDatabases)
        let hint: String =
            !plan.skip.isEmpty && missing.contains { databases.contains($0.database) }
            ? "a skipped transaction may create these tables; otherwise the backup is not fully loaded"
            : own.isEmpty || missing.contains { databases.contains($0.database) }
                ? "the backup is not fully loaded, or was taken without these tables; load the full backup on an empty server"
                : "the backup is not fully loaded, or has only some databases; to recover only those databases, use "
                    + ReplayFilter(databases: Array(own)).optionText
        throw .refusal("it is missing tables that the cluster log changes: \(missing.map(\.plainText).briefList)", hint)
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
