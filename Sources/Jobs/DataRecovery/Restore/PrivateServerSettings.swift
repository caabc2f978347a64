import Common
import Glibc
import Job

/// How `restore` runs its private server, and what that may load.
package struct PrivateServerSettings {
    /// A path, or a name in `PATH`.
    let mysqld: String
    let options: [String]
    /// The zone of the primary's machine; nil if the user has not named it.
    let timeZone: String?
    let tempDir: String
    /// From 1 to 1024.
    let workers: Int
    /// These are loaded besides the selected ones.
    let databases: [String]

    package init(mysqld: String, options: [String], timeZone: String?, tempDir: String, workers: Int, databases: [String]) {
        self.mysqld = mysqld
        self.options = options
        self.timeZone = timeZone
        self.tempDir = tempDir
        self.workers = workers
        self.databases = databases
    }

    /// The program, with the settings of the log's primary.
    func program(like log: RestoreLog, in folder: ScratchFolder) throws(ToolError) -> ServerProgram {
        let zone = timeZone ?? log.facts.systemTimeZone.flatMap(Self.zone(abbreviated:))
        let program = try ServerProgram(mysqld, zone: zone, options: log.serverOptions + options, in: folder)
        if let release = log.facts.release { try program.check(fits: release, of: "the primary") }
        return program
    }

    /// A value of `TZ` for the primary's `system_time_zone`; nil if that is neither UTC nor this machine's.
    private static func zone(abbreviated name: String) -> String? {
        if SystemTimeZone.mayBeSame(name, "UTC") { return "UTC" }
        var (now, local) = (time(nil), tm())
        localtime_r(&now, &local)
        guard let own = local.tm_zone, SystemTimeZone.mayBeSame(name, String(cString: own)) else { return nil }
        return Environment()["TZ"] ?? ":/etc/localtime"
    }
}
