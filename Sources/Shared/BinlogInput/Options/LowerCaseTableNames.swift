import ArgumentParser

/// The value of `--lower-case-table-names`, which is that of the server's variable.
package enum LowerCaseTableNames: String, ExpressibleByArgument, CaseIterable, Sendable {
    case sensitive = "0"
    case storedInLowercase = "1"
    case comparedInLowercase = "2"

    package static var help: ArgumentHelp {
        ArgumentHelp(
            "lower_case_table_names of the server that wrote the binlog. Needed only if names differ in letter case, and no server can be "
                + "queried.",
            valueName: "n")
    }

    /// Whether `Orders` and `orders` are the same table.
    package var ignoresCase: Bool { self != .sensitive }
}
