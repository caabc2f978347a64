import ArgumentParser
import BinlogInput
import Common
import TestSupport
import Testing

@testable import Undo
@testable import flashback

/// `--server-id`.
@Suite struct ServerIDTests {
    @Test("only transactions of the server are undone, with a warning about later ones of others")
    func transactions() throws {
        var script = BinlogScript()
        for server: UInt32 in [7, 8] {
            script.serverID = server
            script.begin()
            script.table(UInt8(server), "t")
            script.rows(.writeRows, UInt8(server), [[UInt8(server)]])
            script.commit()
        }
        let folder = try TemporaryFolder()
        for (server, warningCount) in [(7, 1), (8, 0)] as [(UInt32, Int)] {
            var undo = UndoEngine(output: .binlog)
            undo.transactions.serverID = server
            // The file is that of a replica, so it does not show whether foreign keys refer to the table.
            undo.ignoresCascades = true
            #expect(try ReadEvent.shape(folder.undo(script, undo)) == ["begin", "map \(server)", "delete \(server) end", "commit"])
            (undo.output, undo.isPlain) = (.sql, true)
            let warnings = try undo.examine([folder.write(script.bytes)]).verdict.warnings
            #expect(warnings.count { $0.hasPrefix("later changes to `shop`.`t` are not undone") } == warningCount)
        }
        #expect((try? Flashback.parse(["--server-id", "7", "--not-in", "http://n1:8707", "binlog.000012"])) == nil)
    }
}
