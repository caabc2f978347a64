import ArgumentParser
import BinlogInput
import Common
import TestSupport
import Testing

@testable import binlog_inspect

/// `--server-id`.
@Suite struct ServerIDTests {
    @Test("only transactions of the server are printed, and nothing else", arguments: [1, 2, 3])
    func transactions(server: UInt32) throws {
        var file = ScriptedFile()
        for (number, server) in [(1, 1), (1, 2), (2, 1)] as [(UInt64, UInt32)] {
            file.group(number, server: server)
            file.commit()
        }
        let folder = try TemporaryFolder()
        var options = InspectOptions()
        options.filter = try FilterOptions.parse(["--server-id", "\(server)"]).transactions()
        let shown = try Inspected([try folder.write(file.bytes)], options)
        let expected = [1: ["0-1-1", "0-1-2"], 2: ["0-2-1"], 3: []][server]
        #expect(
            shown.comments.filter { $0.hasPrefix("# transaction") }.compactMap { $0.split(separator: " ").last.map(String.init) }
                == expected)
        #expect(!shown.events.contains { $0.contains("Format") })
    }

    @Test("a server's id is a number from 1 on", arguments: ["0", "4294967296", "-1", "db1"])
    func numbers(text: String) {
        #expect(throws: (any Error).self) { try BinlogInspect.parse(["--server-id=\(text)", "binlog.000012"]) }
    }
}
