import Common

/// The obstacles to undoing changes in tables that were altered after these changes. Each obstacle is reported once, at the first change
/// that it affects. The changes are added from the last to the first.
final class AlterationFindings {
    /// What an obstacle is about, without its value and its row.
    private struct Subject: Hashable {
        var text: String
        var refusal: MigrationRefusal?
    }

    private var obstacles: [Subject: (obstacle: Obstacle, place: EventPlace)] = [:]
    /// The obstacles that count unless their subject is in ``singleByteColumns``.
    private var ambiguities: [Subject: (obstacle: Obstacle, place: EventPlace)] = [:]
    private var singleByteColumns: Set<Subject> = []
    private var warnings: Set<String> = []
    let hasSchema: Bool
    /// See ``UndoEngine/usesDefaults``.
    private let usesDefaults: Bool

    init(hasSchema: Bool, usesDefaults: Bool) {
        self.hasSchema = hasSchema
        self.usesDefaults = usesDefaults
    }

    func add(_ obstacle: Obstacle, at place: EventPlace) { obstacles[Subject(text: obstacle.reason)] = (obstacle, place) }

    func warn(_ warning: String) { warnings.insert(warning) }

    /// Adds the reason why no row of a table can be migrated.
    func add(_ refusal: MigrationRefusal, of column: String, in table: TableMapEvent, at place: EventPlace) {
        add(obstacle("\(Self.shown(column, table)) \(refusal.problem)", refusal, in: table, else: Self.exclusionAdvice), at: place)
    }

    func add(_ finding: RowMigrator.Finding, in table: TableMapEvent, at place: EventPlace) {
        let column = Self.shown(finding.column, table)
        let refusal = finding.refusal
        let subject = Subject(text: column, refusal: refusal)
        let row = finding.row.isEmpty ? "a row" : "the row with \(finding.row)"
        let byHand = "exclude the row with --where, and restore it manually (binlog-inspect shows its values)"
        switch finding.kind {
        case .refused, .ambiguous:
            let text = "\(column) was altered later, and the value \(finding.value) in \(row) \(refusal.problem)"
            let found = (obstacle(text, refusal, in: table, else: byHand), place)
            if finding.kind == .refused { obstacles[subject] = found } else { ambiguities[subject] = found }
        case .unfilled where usesDefaults:
            warn("\(column) was added later; with --use-defaults, restored rows get its current default\(Self.cause(refusal))")
        case .unfilled:
            let text = "\(column) was added later, and its value for \(row) \(refusal.problem)"
            obstacles[subject] = (obstacle(text, refusal, in: table, else: Self.defaultsAdvice), place)
        case .singleBytes: singleByteColumns.insert(subject)
        case .dropped: warn("\(column) was dropped, so its old values are not restored\(Self.cause(refusal))")
        }
    }

    func report(to verdict: inout Verdict) throws(ToolError) {
        let all = obstacles.merging(ambiguities.filter { !singleByteColumns.contains($0.key) }) { certain, _ in certain }
        for (obstacle, place) in all.values.sorted(by: { ($0.place.order, $0.obstacle.reason) < ($1.place.order, $1.obstacle.reason) }) {
            verdict.add(
                Verdict.Blocker(
                    gtid: try place.gtid(), file: place.path, position: place.offset, obstacle: obstacle))
        }
        for warning in warnings.sorted() { verdict.warn(warning) }
    }

    // MARK: - Text

    fileprivate static let exclusionAdvice = "exclude the table with --exclude-table"
    fileprivate static let schemaAdvice = "specify the server or a current SQL dump of the table with --schema"
    private static let defaultsAdvice = "use SQL output or --repair with --use-defaults to give such rows the current default"

    /// The way on if the definition that a table had is not known.
    fileprivate static func oldSchemaAdvice(hasSchema: Bool) -> String {
        hasSchema ? "specify an older SQL dump of the table with --old-schema" : "\(schemaAdvice), and an older dump with --old-schema"
    }

    private static func shown(_ column: String, _ table: TableMapEvent) -> String { "`\(column)` of `\(table.database)`.`\(table.table)`" }

    private static func cause(_ refusal: MigrationRefusal) -> String { refusal.statement.map { ": \($0)" } ?? ", according to the schema" }

    /// - Parameter other: The way on if no option makes the refusal unnecessary.
    private func obstacle(_ text: String, _ refusal: MigrationRefusal, in table: TableMapEvent, else other: String) -> Obstacle {
        let advice =
            switch refusal.remedy {
            case .none: other
            case .oldSchema: Self.oldSchemaAdvice(hasSchema: hasSchema)
            case .schema: hasSchema ? other : Self.schemaAdvice
            case .sql: "use SQL output or --repair"
            case .otherType:
                "this affects all values of the column, so \(Self.exclusionAdvice), and restore its rows manually "
                    + "(binlog-inspect shows them)"
            }
        return Obstacle(
            reason: "\(text)\(Self.cause(refusal)); \(advice)", needsSchema: refusal.remedy == .oldSchema || refusal.remedy == .schema,
            table: TableName(table))
    }
}

extension SchemaGap {
    /// The way on, as the end of a reason.
    func advice(hasSchema: Bool) -> String {
        switch remedy {
        case .named: ""
        case .oldSchema: "; \(AlterationFindings.oldSchemaAdvice(hasSchema: hasSchema))"
        case .schema where !hasSchema: "; \(AlterationFindings.schemaAdvice)"
        case .schema: "; specify a schema that contains the table, or \(AlterationFindings.exclusionAdvice)"
        case .none: "; \(AlterationFindings.exclusionAdvice)"
        }
    }
}
