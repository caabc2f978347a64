import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    @Suite("Flashback asks its target") struct FlashbackGuards {
        @Test("nothing is changed before the target's binlog is known", arguments: isLongRun ? TestedServer.allCases : [.mariadb])
        func guards(on tested: TestedServer) async throws {
            try await tested.require()
            let bench = GuardBench(server: try await tested.start(), folder: try TemporaryFolder("guards"))
            try await bench.readsWhatTheCopyLacks()
            try await bench.refusesWhatIsNotFound()
            try await bench.beginsAtTheSelection()
            try await bench.followsUnloggedAddition()
            try await bench.refusesReplica()
            try await bench.refusesPurgedRest()
        }
    }
}

/// A server on which the only row of `g`.`t` is deleted by mistake.
private struct GuardBench {
    let server: ScriptedServer
    let folder: TemporaryFolder

    /// Returns a copy of the current binlog file, which has only the mistake.
    private func mistake() async throws -> String {
        try await server.run(
            "DROP DATABASE IF EXISTS kingbus_flashback; DROP DATABASE IF EXISTS g; CREATE DATABASE g; "
                + "CREATE TABLE g.t (id INT PRIMARY KEY, net INT, gross INT); INSERT INTO g.t VALUES (1, 100, 119); "
                + "FLUSH BINARY LOGS; DELETE FROM g.t;")
        let copy = folder.path("copy\(try server.binlogs().count)")
        try FileManager.default.copyItem(atPath: try server.newestBinlog(), toPath: copy)
        return copy
    }

    private func oldSchema() throws -> String {
        try folder.write("CREATE TABLE g.t (id INT PRIMARY KEY, net INT, gross INT);", to: "old.sql")
    }

    /// The GTID of the last transaction, and that of the next one.
    private func gtids() async throws -> (last: String, next: String) {
        let text = try await server.query("SELECT @@GLOBAL.\(server.tested.isMySQL ? "gtid_executed" : "gtid_binlog_pos")")[0][0]
        let dash = try #require(text.lastIndex(of: "-"))
        let number = try #require(Int(text[dash...].dropFirst()))
        let origin = text[...(text.firstIndex(of: ":") ?? dash)]
        return ("\(origin)\(number)", "\(origin)\(number + 1)")
    }

    /// Returns the messages.
    @discardableResult
    private func apply(_ arguments: [String], _ code: Int32 = 0, place: SourceLocation = #_sourceLocation) async throws -> String {
        let result = try await Command.flashback(["--yes", "--whole-rows", "--repair", server.url] + arguments)
        #expect(result.status == .code(code), "\(result.errors)", sourceLocation: place)
        let rows = try await server.query("SELECT net, gross FROM g.t")
        #expect(rows == (code == 0 ? [["100", "119"]] : []), sourceLocation: place)
        return result.errors
    }

    func readsWhatTheCopyLacks() async throws {
        let copy = try await mistake()
        try await server.run("ALTER TABLE g.t MODIFY net INT AFTER gross;")
        #expect(try await apply([copy], 4).contains("MODIFY net INT AFTER gross"))
        try await apply(["--old-schema", try oldSchema(), copy])
    }

    func refusesWhatIsNotFound() async throws {
        let copy = try await mistake()
        let (last, next) = try await gtids()
        #expect(try await apply(["--gtid", "\(last),\(next)", copy], 64).contains("\(next) was not found in any input"))
        try await apply(["--since", "2099-01-01T00:00:00Z", copy], 64)
    }

    func beginsAtTheSelection() async throws {
        try await server.run("CREATE TABLE g.old (b LONGBLOB); INSERT INTO g.old VALUES (REPEAT('x', 2000000));")
        _ = try await mistake()
        let errors = try await apply(["--gtid", try await gtids().last, server.url])
        #expect(errors.firstMatch(of: #/(\d+) bytes of the input/#).flatMap { Int($0.1) } ?? .max < 100_000, "\(errors)")
    }

    func followsUnloggedAddition() async throws {
        let copy = try await mistake()
        try await server.run("SET sql_log_bin=0; ALTER TABLE g.t ADD w INT DEFAULT 7 AFTER id;")
        #expect(try await apply([copy], 4).split(separator: "\n").last?.contains("kingbus-ctl restore") == true)
        #expect(try await apply(["--old-schema", try oldSchema(), copy], 3).contains("add --use-defaults"))
        try await apply(["--old-schema", try oldSchema(), "--use-defaults", copy])
        #expect(try await server.query("SELECT w FROM g.t") == [["7"]])
    }

    /// The channel is never started.
    func refusesReplica() async throws {
        let copy = try await mistake()
        let (source, replica) = server.tested.isMySQL8 ? ("REPLICATION SOURCE TO SOURCE", "REPLICA") : ("MASTER TO MASTER", "SLAVE")
        try await server.run("CHANGE \(source)_HOST='127.0.0.1'; SET GLOBAL read_only=ON;")
        #expect(try await apply([copy], 1).contains("replica of 127.0.0.1:"))
        let preview = try await Command.flashback(["--whole-rows", "--repair", server.url, "--dry-run", copy])
        #expect(preview.errors.contains("without --dry-run, the command would be refused"), "\(preview.errors)")
        try await server.run("SET GLOBAL read_only=OFF;")
        try await apply([copy])
        try await server.run("RESET \(replica) ALL;")
    }

    func refusesPurgedRest() async throws {
        let copy = try await mistake()
        try await server.run("ALTER TABLE g.t MODIFY net INT AFTER gross; FLUSH BINARY LOGS;")
        // MariaDB keeps a file until its transactions are durable.
        try await eventually("the files to be purged") {
            try await server.run("PURGE BINARY LOGS TO '\(try server.newestBinlog().split(separator: "/").last ?? "")';")
            return try await server.query("SHOW BINARY LOGS").count == 1
        }
        #expect(try await apply([copy], 1).contains("specify a node or the archive"))
    }
}
