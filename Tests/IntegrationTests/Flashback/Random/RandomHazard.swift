/// Something in a random case that may keep its changes from being undone.
enum RandomHazard: String, CaseIterable {
    case ddl = "DDL: "
    case emptied = " was emptied after the change: TRUNCATE"
    case statement = "a statement without row images: "
    case rollback = "a ROLLBACK that rolled back only some of the preceding row changes"
    case image = "binlog_row_image was not FULL"
    /// The binlog does not name the columns, which SQL needs.
    case names = " requires the column names of "
    /// A foreign key may have changed rows that are not in the binlog.
    case cascade = "a foreign key may have cascaded to that table"
    /// SQL fires triggers again. Without a schema, the script stops.
    case trigger = "fire again, although the binlog already contains their effects"
    /// Without a schema, SQL names generated columns, which MySQL refuses: the script stops.
    case generated = "columns are generated"

    /// SQL cannot reach the old rows of MariaDB's versioned tables.
    case history = "SQL cannot change its history rows"

    /// `--whole-rows` and the guards of SQL need tables with transactions.
    case engine = "uses the non-transactional storage engine"

    /// The hazard that the error of a script names; nil if it names none of these.
    init?(stop: String) {
        let texts: [(Self, String)] = [
            (.trigger, "A trigger would fire again"), (.generated, "has generated columns"), (.engine, "cannot roll back"),
            (.cascade, "that the binlog lacks"),
        ]
        guard let (hazard, _) = texts.first(where: { stop.contains($0.1) }) else { return nil }
        self = hazard
    }

    /// The hazard that a refusal's reason names; nil if it names none of these.
    init?(reason: some StringProtocol) {
        // With a schema, the refusal names the foreign key.
        let named: Self? = reason.contains("the cascaded changes are not in the binlog") ? .cascade : nil
        guard let hazard = named ?? Self.allCases.first(where: { reason.contains($0.rawValue) }) else { return nil }
        self = hazard
    }

    /// Whether it is a reason to refuse this way.
    func hinders(_ way: RandomTally.Way) -> Bool {
        switch self {
        case .names: way == .sql
        case .trigger: way.hasSchema
        case .generated: false
        case .engine: way == .apply
        default: true
        }
    }
}
