import ArgumentParser
import BinlogInput
import DataRecovery
import Terminal

/// The options of `restore` for its private server, and for what that may load.
struct PrivateServerOptions: ParsableArguments {
    @Option(help: ArgumentHelp("The mysqld executable.", valueName: "path"), completion: .file())
    var mysqld = "mysqld"

    @Option(
        parsing: .unconditionalSingleValue,
        help: ArgumentHelp("An option for mysqld, such as --innodb-page-size=8k. May be repeated.", valueName: "option"))
    var mysqldOption: [String] = []

    @Option(help: ArgumentHelp("The time zone of the primary's host, if it is neither UTC nor this host's.", valueName: "zone"))
    var serverTimeZone: String?

    @Option(help: ArgumentHelp("The number of applier threads, from 1 to 1024.", valueName: "n"))
    var workers = 8

    @Option(help: ArgumentHelp("Also load and replay this database. May be repeated.", valueName: "name"))
    var database: [String] = []

    func validate() throws {
        guard (1...1024).contains(workers) else { throw ValidationError("--workers must be from 1 to 1024") }
        // The C library would take an unknown name for UTC.
        guard serverTimeZone.map({ FileState("\(Zone.database)/\($0)")?.isRegular == true }) ?? true else {
            throw ValidationError("--server-time-zone must be a name in this host's time zone database, such as Europe/Berlin")
        }
    }

    func settings(tempDir: String) -> PrivateServerSettings {
        PrivateServerSettings(
            mysqld: mysqld, options: mysqldOption, timeZone: serverTimeZone, tempDir: tempDir, workers: workers, databases: database)
    }
}
