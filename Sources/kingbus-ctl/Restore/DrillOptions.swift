import ArgumentParser
import ClusterAPI
import Common
import MySQLClient
import MySQLWire

/// The options of `restore --drill`.
struct DrillOptions: ParsableArguments {
    @Flag(help: "Prove the backup: restore all of it, or the named tables, up to now.")
    var drill = false

    @Option(
        help: ArgumentHelp("Compare each table with this replica's. Its user needs only SELECT.", valueName: "url"),
        transform: RestoreCommand.url)
    var compare: MySQLURL?

    @Option(
        help: ArgumentHelp("Raise an alert if no drill has passed for this long, such as 7d; 0s ends that.", valueName: "time"),
        transform: AgeAmount.init(typed:))
    var every: AgeAmount?

    @Flag(help: "Remove the results of all drills from the cluster, and end their alerts.")
    var forget = false

    func validate() throws {
        guard drill || compare == nil && every == nil && !forget else {
            throw ValidationError("--compare, --every and --forget need --drill")
        }
    }
}
