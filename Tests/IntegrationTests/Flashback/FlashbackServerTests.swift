import Foundation
import TestSupport
import Testing

extension IntegrationTests.Flashback {
    @Test(
        "a binlog that a MariaDB server sends is undone like its files, with any checksum and compression",
        arguments: [[], ["--binlog-checksum=NONE"], ["--log-bin-compress=ON", "--log-bin-compress-min-len=10"]])
    func mariaDBServer(options: [String]) async throws {
        let server = try await MariaDBServer.start("flashback", options: ["--binlog-format=ROW", "--binlog-row-metadata=FULL"] + options)
        try await server.query(FlashbackWorkload.mariaDBSetUp(hasExtras: true))
        let tables = "CHECKSUM TABLE " + FlashbackWorkload.mariaDBTables.map { "fb.`\($0)`" }.joined(separator: ", ")
        let before = try await server.query(tables)
        try await server.query("FLUSH BINARY LOGS")
        try await server.query(FlashbackWorkload.mariaDBChanges)
        // The server still writes the last file.
        try await server.query("FLUSH BINARY LOGS; INSERT INTO fb.parent VALUES (77, 7)")
        #expect(try await server.query(tables) != before)

        let folder = try TemporaryFolder("undo")
        let url = "mysql://root@127.0.0.1:\(server.port)/binlog.000002"
        let undone = try await Command.run(
            Repository.program("flashback"), ["--output", "binlog", "-o", folder.path("undo"), url], environment: ["MYSQL_PWD": ""],
            within: .seconds(300))
        #expect(undone.status == .code(0) && undone.errors.contains("input to temporary files"), "\(undone.errors)")
        try await Self.flashback(["--output", "binlog", "-o", folder.path("same"), server.binlog(2), server.binlog(3)])
        let outputs = try ["undo", "same"].map { try Data(contentsOf: URL(filePath: folder.path($0))).withoutEventTimes }
        #expect(outputs[0] == outputs[1])
        try await Self.replay(folder.path("undo"), into: server)
        #expect(try await server.query(tables) == before)
    }
}
