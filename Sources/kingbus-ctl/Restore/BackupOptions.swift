import ArgumentParser
import BinlogInput
import Common
import DataRecovery
import MySQLClient

/// The options of `restore` for what a backup does not say about itself. A refusal names the one that it needs.
struct BackupOptions: ParsableArguments {
    @Option(help: ArgumentHelp("The GTID set that the backup contains.", valueName: "gtid-set"), transform: GTIDSet.init(typed:))
    var backupGtidSet: GTIDSet?

    @Option(
        help: ArgumentHelp("The backup's binlog position, using the nodes' binlog file name.", valueName: "file:offset"),
        transform: Self.position)
    var backupPosition: BinlogPosition?

    @Option(parsing: .unconditional, help: ArgumentHelp("The time zone of an SQL dump taken with --skip-tz-utc.", valueName: "zone"))
    var backupTimeZone: String?

    @Option(help: ArgumentHelp("The database for an SQL dump that does not specify one.", valueName: "name"))
    var backupDatabase: String?

    @Option(help: ArgumentHelp("Override this backup check, as named in the error message. May be repeated.", valueName: "doubt"))
    var trust: [BackupDoubt] = []

    @Option(
        help: ArgumentHelp("Accept these errant transactions, which the backup has and the cluster does not.", valueName: "gtid-set"),
        transform: GTIDSet.init(typed:))
    var acceptErrant: GTIDSet?

    var claims: BackupClaims {
        BackupClaims(
            trusted: Set(trust), acceptedErrant: acceptErrant ?? GTIDSet(),
            gtids: backupGtidSet,
            position: backupPosition, zone: backupTimeZone, database: backupDatabase)
    }

    private static func position(_ text: String) throws -> BinlogPosition {
        guard let match = text.wholeMatch(of: /(.+):([0-9]+)/), let offset = UInt64(match.2) else {
            throw ValidationError("expected a position such as binlog_kb.000006:1234")
        }
        return BinlogPosition(file: String(match.1), offset: offset)
    }

    func validate() throws {
        guard backupGtidSet == nil || backupPosition == nil else {
            throw ValidationError("specify only one of --backup-gtid-set and --backup-position")
        }
        guard backupTimeZone.map({ $0 != "SYSTEM" && !Zone.isAmbiguous($0) && Zone(named: $0) != nil }) ?? true else {
            throw ValidationError("--backup-time-zone must be an offset such as +08:00, or a name such as Europe/Berlin")
        }
    }
}

extension BackupDoubt: ExpressibleByArgument {}
