import ArgumentParser
import ClusterAPI
import DataRecovery
import MySQLWire

/// The options of `restore --drill`.
struct DrillOptions: ParsableArguments {
    @Flag(help: "Verify the backup: restore all of it, or the specified tables, and roll forward to now.")
    var drill = false

    @Option(
        help: ArgumentHelp("Compare each table with this replica. The user needs the SELECT privilege.", valueName: "url"),
        transform: RestoreCommand.url)
    var compare: MySQLURL?

    @Option(
        help: ArgumentHelp(
            "Raise an alert if no restore drill has passed for this long, such as 7d; 0s disables the alert.", valueName: "time"),
        transform: AgeAmount.init(typed:))
    var every: AgeAmount?

    @Option(
        help: ArgumentHelp(
            "Keep enough log to restore from verified backups to any time this far back, such as 7d; 0s disables this.", valueName: "time"),
        transform: AgeAmount.init(typed:))
    var window: AgeAmount?

    @Option(
        help: ArgumentHelp(
            "Raise an alert if the backup is older than this. (default with --every: 8d, or twice the --every interval)",
            valueName: "time"),
        transform: AgeAmount.init(typed:))
    var maxAge: AgeAmount?

    @Flag(help: "Remove the recorded drill results for the specified tables, or all results, and clear their alerts.")
    var forget = false

    var schedule: DrillSchedule { DrillSchedule(every: every?.seconds, window: window?.seconds, maxAge: maxAge?.seconds) }

    func validate() throws {
        guard drill || compare == nil && every == nil && window == nil && maxAge == nil && !forget else {
            throw ValidationError("--compare, --every, --window, --max-age and --forget need --drill")
        }
    }
}
