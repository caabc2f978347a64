/// The names of the tables that tools for online schema changes work with. Such a tool creates a shadow table, alters it, copies the rows into it
/// and gives it the name of the original table.
package enum ShadowName {
    /// Whether a tool gives such a name to its tables. This allocates nothing.
    package static func isOfTool(_ table: String) -> Bool {
        isOfGhost(table) || isMarked(table, by: changelogEnding) || isOfTriggerTool(table)
    }

    /// `_orders_gho`, the shadow table of gh-ost.
    static func isOfGhost(_ table: String) -> Bool { isMarked(table, by: ghostEnding) }

    /// `_orders_new` of pt-online-schema-change, or `lhmn_orders` of LHM. Both keep the shadow table up to date with triggers.
    static func isOfTriggerTool(_ table: String) -> Bool { isMarked(table, by: "_new") || table.utf8.starts(with: "lhmn_".utf8) }

    /// `_orders_ghc` for `_orders_gho`: the table in which gh-ost writes its state and its heartbeat.
    static func changelog(ofGhost table: String) -> String { table.dropLast(ghostEnding.count) + changelogEnding }

    private static let ghostEnding = "_gho"
    private static let changelogEnding = "_ghc"

    private static func isMarked(_ table: String, by ending: String) -> Bool {
        table.utf8.first == UInt8(ascii: "_") && table.utf8.reversed().starts(with: ending.utf8.reversed())
    }
}
