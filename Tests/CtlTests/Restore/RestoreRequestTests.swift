import BinlogInput
import Common
import TestSupport
import Testing

@testable import DataRecovery

@Suite struct RestoreRequestTests {
    @Test(arguments: [false, true])
    func `what a killed command has left of the dump is removed, but not by a dry run`(isDryRun: Bool) throws {
        let folder = try TemporaryFolder()
        let left = "shop.sql.0123456789ab.tmp"
        _ = try folder.write("INSERT", to: left)
        let server = PrivateServerSettings(
            mysqld: "mysqld", options: [], timeZone: nil, tempDir: folder.path, workers: 1, databases: [])
        let request = RestoreRequest(
            tables: [], backup: nil, dump: folder.path("shop.sql"), keep: false, before: nil, time: nil, zone: .utc, server: server,
            dialogue: ScriptedUser(answers: nil).dialogue()
        ) { ("repl", "") }
        try request.checkDump(isDryRun: isDryRun)
        #expect(try folder.names == (isDryRun ? [left] : []))
    }
}
