import ArgumentParser
import BinlogInput
import Common
import DataRecovery
import Terminal

/// The options of `restore` for its private server, and for what that may load.
struct PrivateServerOptions: ParsableArguments {
    @Option(help: ArgumentHelp("MySQL's server program.", valueName: "path"), completion: .file())
    var mysqld = "mysqld"

    @Option(
        parsing: .unconditionalSingleValue,
        help: ArgumentHelp("An option for it, such as --innodb-page-size=8k. May be repeated.", valueName: "option"))
    var mysqldOption: [String] = []

    @Option(help: ArgumentHelp("The time zone of the primary's machine, if it is neither UTC nor this machine's.", valueName: "zone"))
    var serverTimeZone: String?

    @Option(help: ArgumentHelp("The number of threads that apply transactions, from 1 to 1024.", valueName: "n"))
    var workers = 8

    @Option(help: ArgumentHelp("Load and replay this database, too. May be repeated.", valueName: "name"))
    var database: [String] = []

    func validate() throws {
        guard (1...1024).contains(workers) else { throw ValidationError("--workers must be from 1 to 1024") }
        // The C library would take an unknown name for UTC.
        guard serverTimeZone.map({ FileState("\(Zone.database)/\($0)")?.isRegular == true }) ?? true else {
            throw ValidationError("--server-time-zone must be a name of this machine's time zone database, such as Europe/Berlin")
        }
    }

    func settings(tempDir: String) -> PrivateServerSettings {
        PrivateServerSettings(
            mysqld: mysqld, options: mysqldOption, timeZone: serverTimeZone, tempDir: tempDir, workers: workers, databases: database)
    }
}
