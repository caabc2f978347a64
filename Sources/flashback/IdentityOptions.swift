import ArgumentParser
import BinlogInput

/// The options that say which table of today a table of the binlog is, if the binlog does not show it.
struct IdentityOptions: ParsableArguments {
    @Option(help: LowerCaseTableNames.help)
    var lowerCaseTableNames: LowerCaseTableNames?

    @Option(
        help: ArgumentHelp(
            "A new table took over this name, and the rows were copied to it: undo the changes in the new table. May be repeated.",
            valueName: "db.table"))
    var rowsCopied: [String] = []

    @Option(
        help: ArgumentHelp(
            "A new table took over this name, but the rows were not copied: undo the changes in the renamed old table. May be repeated.",
            valueName: "db.table"))
    var rowsNotCopied: [String] = []

    @Flag(help: "With --old-schema: also use definitions that match the current ones, for tables that were altered and altered back.")
    var trustOldSchema = false

    func validate() throws {
        if let name = rowsCopied.first(where: rowsNotCopied.contains) {
            throw ValidationError("both --rows-copied and --rows-not-copied specify \(name); omit one of them")
        }
    }

    var hints: TableHints {
        var hints = TableHints()
        hints.ignoresCase = lowerCaseTableNames?.ignoresCase
        hints.copied = rowsCopied.flatMap(TablePattern.list)
        hints.notCopied = rowsNotCopied.flatMap(TablePattern.list)
        return hints
    }
}
