/// Something in a random case that may keep its changes from being undone.
enum RandomHazard: String, CaseIterable {
    case ddl = "DDL: "
    case emptied = " was emptied after the change: TRUNCATE"
    case statement = "a statement without row images: "
    case rollback = "a ROLLBACK, which undid some of the rows before it"
    case image = "binlog_row_image was not FULL"
    /// The binlog does not name the columns, which SQL needs.
    case names = "the binlog does not name the columns of "
    /// A foreign key may have changed rows that are not in the binlog.
    case cascade = "a foreign key may have changed it as well"
    /// SQL fires triggers again. Without a schema it has a warning, and is not refused.
    case trigger = "fire again, although the rows already hold their effects"
    /// Without a schema, SQL names generated columns, which MySQL refuses: it has a warning, and is not refused.
    case generated = "columns are generated"

    /// SQL cannot reach the old rows of MariaDB's versioned tables.
    case history = "sql cannot change the rows of its"

    /// `--apply` needs tables with transactions.
    case engine = "which cannot roll changes back"

    /// Without a schema, the head of the SQL warns of these, and its result is not compared.
    static let warned: Set<RandomHazard> = [.trigger, .generated]

    /// The hazard that a refusal's reason names; nil if it names none of these.
    init?(reason: some StringProtocol) {
        // With a schema, the refusal names the foreign key.
        let named: Self? = reason.contains("the changes by that foreign key are not in the binlog") ? .cascade : nil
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
