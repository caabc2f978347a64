import BinlogInput
import Common

/// What rollback SQL does about foreign keys. It must neither leave out what they have changed, nor change or orphan other rows.
///
/// | undone change | guard |
/// |---|---|
/// | DELETE | stops at a key that may have cascaded unseen; the server checks that the row's parent exists |
/// | UPDATE | stops at a key that may have set child rows to NULL; the server checks, and cascades the old key back. See also ``Rule/keyUpdates`` |
/// | INSERT | stops at child rows, which a query finds before each event's rows are deleted |
struct ForeignKeyGuards: Sendable {
    /// How the changes of one table are undone.
    struct Rule: Sendable {
        /// The values of foreign_key_checks for each kind of undone change; nil to leave it to ``ForeignKeyChecks``.
        var ofInserts: Checks?
        var ofUpdates: Checks?
        var ofDeletes: Checks?
        /// The variable with the statement that looks for child rows; nil if the script does not look for them.
        var childCheck: String?
        /// For UPDATEs of the primary key whose cascades are in the binlog: the value of foreign_key_checks, and the variable with the
        /// statement that afterwards looks for child rows which still have the new key.
        var keyUpdates: (checks: Checks, orphanCheck: String)?
    }

    /// A value of foreign_key_checks.
    enum Checks: Hashable, Sendable {
        case off, on
        case variable(String)
    }

    private(set) var rules: [TableName: Rule] = [:]
    private(set) var guards: [ScriptGuards.Guard] = []
    /// What a SELECT assigns to ``ownRows``, one after the other.
    private(set) var ownRowEntries: [String] = []
    /// Assignments to user variables. They follow the ``ownRowEntries``.
    private(set) var assignments: [String] = []

    /// Stands for the condition on the parent rows in ``Rule/childCheck``. No name has this character.
    static let placeholder: StaticString = "_utf8mb4 x'00'"

    /// The variable with the conditions of ``OwnRows``: `;TABLE=CONDITION` for each table, with both in hexadecimal digits. Listing them in
    /// the query of each parent table would make the script grow with the square of its tables.
    static let ownRows: String = "@kingbus_own"

    private static let constraints = "information_schema.REFERENTIAL_CONSTRAINTS"
    private static let childName = "CONSTRAINT_SCHEMA,'.',TABLE_NAME"
    private static let changingRules = "('CASCADE','SET NULL','SET DEFAULT')"

    init(_ tables: [(name: TableName, table: ScriptSurvey.Table)], _ survey: ScriptSurvey, _ plan: Plan, _ options: UndoEngine) {
        // Rows that were written without checks may have had no parents when they were changed, and may be older than their parents. But
        // if the inputs show later changes, the server's rows need the checks.
        let unchecked = tables.filter { !$0.table.uncheckedKinds.isEmpty }.map(\.name)
        ownRowEntries = unchecked.compactMap { name in
            if options.ignoresCascades { return Self.entry(of: name, "1", maxCount: nil) }
            return survey.ownRows[name].map { Self.entry(of: name, $0.condition, maxCount: $0.maxCount) }
        }
        let updated = tables.filter { $0.table.kinds.contains(.update) }.map(\.name)
        let isSchemaComplete = options.schema?.knowsForeignKeys == true
        var (cascading, unreferenced): ([TableName], [TableName]) = ([], [])
        // The first table for which the account must see all keys: to find child rows, and to find cascades.
        var needingSight: (children: TableName?, cascades: TableName?)
        for (name, table) in tables {
            var rule = Rule()
            defer { rules[name] = rule }
            func mayBeReferenced(at kind: RowsEvent.Action) -> Bool {
                table.kinds.contains(kind) && plan.references.referenced(name, at: kind) != .no
            }
            if plan.keepsLaterRows ? table.uncheckedKinds.isEmpty : unchecked.isEmpty {
                (rule.ofDeletes, rule.ofUpdates) = (.on, .on)
                if table.hasLoggedCascades { rule.keyUpdates = guardLoggedCascades(of: name, table, to: updated) }
            }
            let hasKeyInSchema = survey.parents.contains(name)
            if mayBeReferenced(at: .insert), hasKeyInSchema || !isSchemaComplete { needingSight.children = needingSight.children ?? name }
            if table.kinds.contains(.insert) {
                if mayBeReferenced(at: .insert) || hasKeyInSchema || table.uncheckedKinds.contains(.insert) {
                    // With checks, the server would refuse to delete a row that refers to itself.
                    (rule.ofInserts, rule.childCheck) = (.off, ScriptVariable.childCheck(of: name))
                    assignments.append(Self.childCheck(of: name))
                } else {
                    rule.ofInserts = .on
                    unreferenced.append(name)
                }
            }
            guard !options.ignoresCascades else { continue }
            if mayBeReferenced(at: .delete) { cascading.append(name) }
            if mayBeReferenced(at: .update), let rows = Self.keys(to: name, table.changedColumns, onUpdate: "('SET NULL','SET DEFAULT')") {
                let reason = "An UPDATE may have changed child rows that the binlog lacks. See flashback --repair, or use --ignore-cascades"
                guards.append(ScriptGuards.Guard(reason, naming: Self.childName, from: rows))
            }
            guard mayBeReferenced(at: .delete) || mayBeReferenced(at: .update) && !table.changedKey.isEmpty else { continue }
            if !isSchemaComplete { needingSight.cascades = needingSight.cascades ?? name }
            if survey.doubtfulParents.contains(name) {
                let reason = "A change may have cascaded to a table that was dropped later. To undo it all the same, use --ignore-cascades"
                guards.append(Self.lostKey(Self.isKey(toAnyOf: [name]), "\(reason): \(name.quoted)"))
            } else if survey.flaggedParents.contains(name) {
                // The flag may also stand for a table that the statement has only read, which is usually the table's own parent. With a
                // schema, the later binlog decides that.
                let changed = table.companions.union([name]).sorted()
                let keys = [Self.isKey(toAnyOf: changed)] + changed.map { ScriptGuards.condition($0, "CONSTRAINT_SCHEMA") }
                let reason =
                    "A DELETE cascaded through a dropped foreign key, or only read a parent table. Add --schema URL, or --ignore-cascades"
                guards.append(Self.lostKey(keys.joined(separator: "\n  OR "), "\(reason): \(name.quoted)"))
            }
        }
        if let name = needingSight.children {
            guards.insert(Self.sight("To check for child rows, this account needs SELECT and REFERENCES on *.*: \(name.quoted)"), at: 0)
        } else if let name = needingSight.cascades {
            let reason = "To check for foreign keys, this account needs SELECT and REFERENCES on *.*. Or use --ignore-cascades"
            guards.insert(Self.sight("\(reason): \(name.quoted)"), at: 0)
        }
        addGuard(
            onDeleteIn: cascading,
            "A DELETE may have cascaded to rows that the binlog lacks. See flashback --repair, or use --ignore-cascades")
        addGuard(onDeleteIn: unreferenced, "A newer foreign key could cascade the undo. Use flashback --repair, or add --schema")
    }

    /// The script undoes logged cascades itself, so the server must not repeat them. It can look for orphans only by the primary key.
    ///
    /// - Parameter children: The tables in which UPDATEs are undone.
    /// - Returns: See ``Rule/keyUpdates``.
    private mutating func guardLoggedCascades(of name: TableName, _ table: ScriptSurvey.Table, to children: [TableName])
        -> (checks: Checks, orphanCheck: String)?
    {
        if let rows = Self.keys(to: name, table.changedColumns.subtracting(table.keyColumns), onUpdate: "('CASCADE')") {
            let isUndone = children.map { ScriptGuards.condition($0, "CONSTRAINT_SCHEMA") }.joined(separator: "\n  OR ")
            guards.append(
                ScriptGuards.Guard(
                    "An UPDATE of a column outside of the primary key has cascaded. Use flashback --repair", naming: Self.childName,
                    from: "\(rows)\n  AND (\(isUndone))"))
        }
        guard let rows = Self.keys(to: name, table.changedKey, onUpdate: Self.changingRules) else { return nil }
        let checks = ScriptVariable.checksUpdates(of: name)
        assignments += ["\(checks)=NOT EXISTS(SELECT 1 FROM \(rows))", Self.orphanCheck(of: name, table.changedKey, unless: checks)]
        return (.variable(checks), ScriptVariable.orphanCheck(of: name))
    }

    /// Stops if no foreign key meets a condition, although the binlog shows that there was one.
    private static func lostKey(_ condition: String, _ reason: String) -> ScriptGuards.Guard {
        ScriptGuards.Guard(if: "NOT EXISTS(SELECT 1 FROM \(constraints) WHERE \(condition))", reason)
    }

    private static func isKey(toAnyOf parents: [TableName]) -> String {
        parents.map { ScriptGuards.condition($0, "UNIQUE_CONSTRAINT_SCHEMA", "REFERENCED_TABLE_NAME") }.joined(separator: "\n  OR ")
    }

    /// One query covers all tables, because MySQL 5.7 and MariaDB open each table of the server for it.
    private mutating func addGuard(onDeleteIn parents: [TableName], _ reason: String) {
        guard !parents.isEmpty else { return }
        let rows = "\(Self.constraints) WHERE DELETE_RULE IN \(Self.changingRules)\n  AND (\(Self.isKey(toAnyOf: parents)))"
        guards.append(ScriptGuards.Guard(reason, naming: Self.childName, from: rows))
    }

    /// The rest of a query for the keys that refer to one of some columns; nil if there are no columns.
    private static func keys(to parent: TableName, _ columns: Set<String>, onUpdate rules: String) -> String? {
        guard !columns.isEmpty else { return nil }
        return """
            \(constraints) r JOIN information_schema.KEY_COLUMN_USAGE k USING (CONSTRAINT_SCHEMA,TABLE_NAME,CONSTRAINT_NAME)
              WHERE UPDATE_RULE IN \(rules) AND \(ScriptGuards.condition(parent, "k.REFERENCED_TABLE_SCHEMA", "k.REFERENCED_TABLE_NAME"))
              AND REFERENCED_COLUMN_NAME IN (\(ScriptGuards.list(columns)))
            """
    }

    /// An account sees only the foreign keys of tables on which it has privileges. The grants of its roles may be hidden, so the keys of
    /// two system databases serve as proof of a global privilege.
    private static func sight(_ reason: String) -> ScriptGuards.Guard {
        func sees(_ database: String, _ table: String) -> String {
            "EXISTS(SELECT 1 FROM information_schema.TABLE_CONSTRAINTS WHERE TABLE_SCHEMA='\(database)' AND TABLE_NAME='\(table)')"
        }
        let grant =
            "EXISTS(SELECT 1 FROM information_schema.USER_PRIVILEGES WHERE PRIVILEGE_TYPE='SELECT' AND \(TriggerPrivilege.isOwnGrant))"
        return ScriptGuards.Guard(
            if: "NOT(\(sees("mysql", "db"))\n  AND (\(sees("sys", "sys_config"))\n  OR \(grant)))",
            reason)
    }

    /// An expression for a name in backticks, as arguments of CONCAT.
    private static func quoted(_ column: String) -> String { "'`',REPLACE(\(column),'`','``'),'`'" }

    /// Lets the server compose a statement that fails if a query for one of the foreign keys to a table finds a row.
    ///
    /// - Parameters:
    ///   - query: Arguments of CONCAT for the query of one key, from the key's rows in KEY_COLUMN_USAGE.
    ///   - isWanted: A condition on these rows.
    private static func composedCheck(_ variable: String, of parent: TableName, query: String, having isWanted: String) -> String {
        let reason = "\(StatementChain.stopHead) a row has child rows now. Use flashback --repair for the rest"
        return """
            \(variable)=(SELECT CONVERT(CONCAT('SET @@SESSION.sql_safe_updates=IF(@kingbus_ok AND (',
              IFNULL(GROUP_CONCAT(q SEPARATOR ' OR '),'0'),'),CONCAT(@kingbus_done,''\(reason)''),''OFF'')') USING utf8mb4)
              FROM (SELECT CONCAT('EXISTS(',\(query),')') q
              FROM information_schema.KEY_COLUMN_USAGE
              WHERE \(ScriptGuards.condition(parent, "REFERENCED_TABLE_SCHEMA", "REFERENCED_TABLE_NAME"))
              GROUP BY TABLE_SCHEMA,TABLE_NAME,CONSTRAINT_NAME HAVING \(isWanted)) k)
            """
    }

    /// An expression for ``ownRows`` with the entry of one more table. See ``OwnRows/maxCount``.
    private static func entry(of table: TableName, _ condition: String, maxCount: Int?) -> String {
        let (name, text) = (ScriptGuards.literal("\(table.database).\(table.table)"), ScriptGuards.literal(condition))
        // A text that is too long becomes NULL, which would disable all checks.
        let added = "IFNULL(CONCAT(\(ownRows),';',HEX(\(name)),'=',HEX(\(text))),\(ownRows))"
        return maxCount.map { "IF((SELECT 1 FROM \(table.quoted) WHERE \(condition) LIMIT \($0),1),\(ownRows),\n  \(added))" } ?? added
    }

    /// The query locks the parent rows, so that they get no children afterwards. A child does not count if it is among the rows that are
    /// deleted with them, or among the ``ownRows``.
    private static func childCheck(of parent: TableName) -> String {
        // Without an entry, the text before the first semicolon is found.
        let entry = "SUBSTRING_INDEX(CONCAT(HEX('0'),\(ownRows)),CONCAT(';',HEX(CONCAT(TABLE_SCHEMA,'.',TABLE_NAME)),'='),-1)"
        let query = """
            'SELECT 1 FROM (SELECT ',GROUP_CONCAT(\(quoted("REFERENCED_COLUMN_NAME")),' kingbus_',ORDINAL_POSITION),
                ' FROM ',\(ScriptGuards.literal(parent.quoted)),' WHERE ',\(placeholder),' FOR UPDATE) p JOIN ',
                \(quoted("TABLE_SCHEMA")),'.',\(quoted("TABLE_NAME")),' c ON ',
                GROUP_CONCAT('c.',\(quoted("COLUMN_NAME")),'=p.kingbus_',ORDINAL_POSITION SEPARATOR ' AND '),
                ' WHERE NOT(',UNHEX(SUBSTRING_INDEX(\(entry),';',1)),')',
                IF(\(ScriptGuards.condition(parent)),CONCAT(' AND NOT(',\(placeholder),')'),''),' LOCK IN SHARE MODE'
            """
        return composedCheck(ScriptVariable.childCheck(of: parent), of: parent, query: query, having: "1")
    }

    /// The query gives the child's columns the names of the parent's, so that the condition on the parent rows finds their children.
    private static func orphanCheck(of parent: TableName, _ columns: Set<String>, unless checks: String) -> String {
        let referenced = quoted("REFERENCED_COLUMN_NAME")
        let query = """
            'SELECT 1 FROM (SELECT ',GROUP_CONCAT(\(quoted("COLUMN_NAME")),' ',\(referenced)),
                ' FROM ',\(quoted("TABLE_SCHEMA")),'.',\(quoted("TABLE_NAME")),' LOCK IN SHARE MODE) c WHERE (',\(placeholder),
                ') AND NOT EXISTS(SELECT 1 FROM ',\(ScriptGuards.literal(parent.quoted)),' p WHERE ',
                GROUP_CONCAT('p.',\(referenced),'=c.',\(referenced) SEPARATOR ' AND '),')'
            """
        // MySQL finds a column of this view in HAVING only inside an aggregate function.
        let isWanted =
            "NOT \(checks) AND MAX(REFERENCED_COLUMN_NAME IN (\(ScriptGuards.list(columns))))"
        return composedCheck(ScriptVariable.orphanCheck(of: parent), of: parent, query: query, having: isWanted)
    }
}
