import ArgumentParser
import ClusterAPI
import Common
import DataRecovery
import MySQLClient
import MySQLWire

/// The options of `restore --drill`.
struct DrillOptions: ParsableArguments {
    @Flag(help: "Prove the backup: restore all of it, or the named tables, up to now.")
    var drill = false

    @Option(
        help: ArgumentHelp("Compare each table with this replica's. Its user needs SELECT.", valueName: "url"),
        transform: RestoreCommand.url)
    var compare: MySQLURL?

    @Option(
        help: ArgumentHelp("Raise an alert if no drill has passed for this long, such as 7d; 0s ends that.", valueName: "time"),
        transform: AgeAmount.init(typed:))
    var every: AgeAmount?

    @Option(
        help: ArgumentHelp("Keep the log for proved backups that reach so far back, such as 7d; 0s ends that.", valueName: "time"),
        transform: AgeAmount.init(typed:))
    var window: AgeAmount?

    @Option(
        help: ArgumentHelp("Raise an alert if the backup is older. (default with --every: 8d, or twice that time)", valueName: "time"),
        transform: AgeAmount.init(typed:))
    var maxAge: AgeAmount?

    @Flag(help: "Remove the results of the named tables' drills, or of all, from the cluster, and end their alerts.")
    var forget = false

    var schedule: DrillSchedule { DrillSchedule(every: every?.seconds, window: window?.seconds, maxAge: maxAge?.seconds) }

    func validate() throws {
        guard drill || compare == nil && every == nil && window == nil && maxAge == nil && !forget else {
            throw ValidationError("--compare, --every, --window, --max-age and --forget need --drill")
        }
    }
}
