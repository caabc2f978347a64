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
    /// Assignments to user variables.
    private(set) var assignments: [String] = []

    /// Stands for the condition on the parent rows in ``Rule/childCheck``. No name has this character.
    static let placeholder: StaticString = "_utf8mb4 x'00'"

    private static let constraints = "information_schema.REFERENTIAL_CONSTRAINTS"
    private static let childName = "CONSTRAINT_SCHEMA,'.',TABLE_NAME"
    private static let changingRules = "('CASCADE','SET NULL','SET DEFAULT')"

    /// - Parameter parents: The tables to which a foreign key of the schema refers.
    init(_ tables: [(name: TableName, table: ScriptSurvey.Table)], _ references: References, parents: Set<TableName>, _ options: UndoEngine)
    {
        // Rows that were written without checks may have had no parents when they were changed, and may be older than their parents.
        let unchecked = tables.filter { !$0.table.uncheckedKinds.isEmpty }.map(\.name)
        var (cascading, unreferenced, needingSight): ([TableName], [TableName], [TableName]) = ([], [], [])
        for (name, table) in tables {
            var rule = Rule()
            defer { rules[name] = rule }
            if unchecked.isEmpty { (rule.ofDeletes, rule.ofUpdates) = (.on, .on) }
            let changedKey = table.changedColumns.intersection(table.keyColumns)
            if unchecked.isEmpty, table.hasLoggedCascades, let rows = Self.keys(to: name, changedKey, onUpdate: Self.changingRules) {
                // The script undoes the cascades itself, so the server must not repeat them.
                let checks = ScriptVariable.checksUpdates(of: name)
                assignments += ["\(checks)=NOT EXISTS(SELECT 1 FROM \(rows))", Self.orphanCheck(of: name, changedKey, unless: checks)]
                rule.keyUpdates = (.variable(checks), ScriptVariable.orphanCheck(of: name))
            }
            guard !options.ignoresCascades else { continue }
            func mayBeReferenced(at kind: RowsEvent.Action) -> Bool {
                table.kinds.contains(kind) && references.referenced(name, at: kind) != .no
            }
            let hasKeyInSchema = parents.contains(name)
            let isSchemaComplete = options.schema?.knowsForeignKeys == true
            var mayHaveHiddenKeys = mayBeReferenced(at: .insert) && (hasKeyInSchema || !isSchemaComplete)
            if mayBeReferenced(at: .delete) {
                cascading.append(name)
                if !isSchemaComplete { mayHaveHiddenKeys = true }
            }
            if mayBeReferenced(at: .update), let rows = Self.keys(to: name, table.changedColumns, onUpdate: "('SET NULL','SET DEFAULT')") {
                let reason = "An UPDATE may have changed child rows that the binlog lacks. See flashback --repair, or use --ignore-cascades"
                guards.append(ScriptGuards.Guard(reason, naming: Self.childName, from: rows))
                if !isSchemaComplete, !table.changedColumns.isDisjoint(with: table.keyColumns) { mayHaveHiddenKeys = true }
            }
            if mayHaveHiddenKeys { needingSight.append(name) }
            guard table.kinds.contains(.insert) else { continue }
            if mayBeReferenced(at: .insert) || hasKeyInSchema || table.uncheckedKinds.contains(.insert) {
                // With checks, the server would refuse to delete a row that refers to itself.
                (rule.ofInserts, rule.childCheck) = (.off, ScriptVariable.childCheck(of: name))
                assignments.append(Self.childCheck(of: name, ignoring: unchecked))
            } else {
                rule.ofInserts = .on
                unreferenced.append(name)
            }
        }
        if let name = needingSight.first { guards.insert(Self.sight(for: name), at: 0) }
        addGuard(
            onDeleteIn: cascading,
            "A DELETE may have cascaded to rows that the binlog lacks. See flashback --repair, or use --ignore-cascades")
        addGuard(onDeleteIn: unreferenced, "A newer foreign key could cascade the undo. Use flashback --repair, or add --schema")
    }

    /// One query covers all tables, because MySQL 5.7 and MariaDB open each table of the server for it.
    private mutating func addGuard(onDeleteIn parents: [TableName], _ reason: String) {
        guard !parents.isEmpty else { return }
        let isParent = parents.map { ScriptGuards.condition($0, "UNIQUE_CONSTRAINT_SCHEMA", "REFERENCED_TABLE_NAME") }
        let rows = "\(Self.constraints) WHERE DELETE_RULE IN \(Self.changingRules)\n  AND (\(isParent.joined(separator: "\n  OR ")))"
        guards.append(ScriptGuards.Guard(reason, naming: Self.childName, from: rows))
    }

    /// The rest of a query for the keys that refer to one of some columns; nil if there are no columns.
    private static func keys(to parent: TableName, _ columns: Set<String>, onUpdate rules: String) -> String? {
        guard !columns.isEmpty else { return nil }
        return """
            \(constraints) r JOIN information_schema.KEY_COLUMN_USAGE k USING (CONSTRAINT_SCHEMA,TABLE_NAME,CONSTRAINT_NAME)
              WHERE UPDATE_RULE IN \(rules) AND \(ScriptGuards.condition(parent, "k.REFERENCED_TABLE_SCHEMA", "k.REFERENCED_TABLE_NAME"))
              AND REFERENCED_COLUMN_NAME IN (\(columns.sorted().map(ScriptGuards.literal).joined(separator: ",")))
            """
    }

    /// An account sees only the foreign keys of tables on which it has privileges. The grants of its roles may be hidden, so the keys of
    /// two system databases serve as proof of a global privilege.
    private static func sight(for parent: TableName) -> ScriptGuards.Guard {
        func sees(_ database: String, _ table: String) -> String {
            "EXISTS(SELECT 1 FROM information_schema.TABLE_CONSTRAINTS WHERE TABLE_SCHEMA='\(database)' AND TABLE_NAME='\(table)')"
        }
        let grant = "EXISTS(SELECT 1 FROM information_schema.USER_PRIVILEGES WHERE PRIVILEGE_TYPE='SELECT' AND \(ScriptGuards.isOwnGrant))"
        return ScriptGuards.Guard(
            if: "NOT(\(sees("mysql", "db"))\n  AND (\(sees("sys", "sys_config"))\n  OR \(grant)))",
            "To check for foreign keys, this account needs SELECT and REFERENCES on *.*. Or use --ignore-cascades: \(parent.quoted)")
    }

    /// An expression for a name in backticks, as arguments of CONCAT.
    private static func quoted(_ column: String) -> String { "'`',REPLACE(\(column),'`','``'),'`'" }

    /// Lets the server compose a statement that fails if a query for one of the foreign keys to a table finds a row.
    ///
    /// - Parameters:
    ///   - query: Arguments of CONCAT for the query of one key, from the key's rows in KEY_COLUMN_USAGE.
    ///   - isWanted: A condition on these rows.
    private static func composedCheck(_ variable: String, of parent: TableName, query: String, having isWanted: String) -> String {
        let reason = "\(StatementChain.stopHead) a row has child rows now. Use flashback --repair"
        return """
            \(variable)=(SELECT CONVERT(CONCAT('SET @@SESSION.sql_safe_updates=IF(@kingbus_ok AND (',
              IFNULL(GROUP_CONCAT(q SEPARATOR ' OR '),'0'),'),CONCAT(@kingbus_done,''\(reason)''),''OFF'')') USING utf8mb4)
              FROM (SELECT CONCAT('EXISTS(',\(query),')') q
              FROM information_schema.KEY_COLUMN_USAGE
              WHERE \(ScriptGuards.condition(parent, "REFERENCED_TABLE_SCHEMA", "REFERENCED_TABLE_NAME"))
              GROUP BY TABLE_SCHEMA,TABLE_NAME,CONSTRAINT_NAME HAVING \(isWanted)) k)
            """
    }

    /// The query locks the parent rows, so that they get no children afterwards. A child in the same table does not count if it is among
    /// the rows that are deleted.
    private static func childCheck(of parent: TableName, ignoring ignored: [TableName]) -> String {
        let query = """
            'SELECT 1 FROM (SELECT ',GROUP_CONCAT(\(quoted("REFERENCED_COLUMN_NAME")),' kingbus_',ORDINAL_POSITION),
                ' FROM ',\(ScriptGuards.literal(parent.quoted)),' WHERE ',\(placeholder),' FOR UPDATE) p JOIN ',
                \(quoted("TABLE_SCHEMA")),'.',\(quoted("TABLE_NAME")),' c ON ',
                GROUP_CONCAT('c.',\(quoted("COLUMN_NAME")),'=p.kingbus_',ORDINAL_POSITION SEPARATOR ' AND '),
                IF(\(ScriptGuards.condition(parent)),CONCAT(' WHERE NOT(',\(placeholder),')'),''),' LOCK IN SHARE MODE'
            """
        let isWanted = "NOT(0\(ignored.map { "\n  OR \(ScriptGuards.condition($0))" }.joined()))"
        return composedCheck(ScriptVariable.childCheck(of: parent), of: parent, query: query, having: isWanted)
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
        let isWanted =
            "NOT \(checks) AND MAX(REFERENCED_COLUMN_NAME IN (\(columns.sorted().map(ScriptGuards.literal).joined(separator: ","))))"
        return composedCheck(ScriptVariable.orphanCheck(of: parent), of: parent, query: query, having: isWanted)
    }
}
