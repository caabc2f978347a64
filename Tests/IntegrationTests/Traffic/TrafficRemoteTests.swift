import Foundation
import TestSupport
import Testing

extension IntegrationTests.Traffic {
    @Test("mysqlbinlog --raw copies the primary's files from the node byte by byte")
    func rawCopyEqualsPrimaryFiles() async throws {
        let servers = try Site.current
        try await servers.settle()
        let copies = try TemporaryFolder("copies")
        try await Mysqlbinlog.copy(fromPort: servers.node.mysqlPort, startingAt: "binlog.000001", to: copies.path)
        let originals = try servers.primary.binlogFiles
        #expect(try FileManager.default.contentsOfDirectory(atPath: copies.path).count == originals.count)
        for original in originals {
            let copy = copies.path(String(original.split(separator: "/").last ?? ""))
            let isEqual = try fileBytes(copy) == fileBytes(original)
            #expect(isEqual, "\(original)")
        }
    }

    @Test("mysqlbinlog --stop-never follows through a change of file")
    func rawCopyFollows() async throws {
        let servers = try Site.current
        try await servers.settle()
        let first = try await servers.primary.binlogEnd().file
        let copies = try TemporaryFolder("followed")
        let follower = try await Mysqlbinlog.follow(
            port: servers.node.mysqlPort, startingAt: first, to: copies.path, errors: copies.path("errors"))
        try await eventually("the file that was asked for") { try copies.size(of: first) > 0 }
        try await servers.primary.execute(
            """
            INSERT INTO shop.keyless VALUES (4, 'followed');
            FLUSH BINARY LOGS;
            INSERT INTO shop.keyless VALUES (5, 'followed');
            """)
        for file in [first, try await servers.primary.binlogEnd().file] {
            let original = try fileBytes(servers.primary.folder.path("data/\(file)"))
            try await eventually("\(file) to be copied") { try fileBytes(copies.path(file)) == original }
        }
        #expect(follower.isRunning, "it ended: \(String(describing: follower.exitStatus))")
        await follower.kill()
    }

    @Test("by GTID, mysqlbinlog gets from the node what it gets from the primary, without what it excludes")
    func gtidDumpExcludes() async throws {
        let servers = try Site.current
        try await servers.settle()
        let uuid = try #require(try await servers.primary.query("SELECT @@server_uuid").first?.first)
        // Whole entries, parts of entries, and a tag whose untagged neighbours stay.
        let excluded = "\(uuid):1-20:22:30-35:40-100" + (servers.primary.release.hasTaggedGTIDs ? ":batch_job:1" : "")
        let expected = try await gtidDump(from: servers.primary.port, excluding: excluded)
        let found = try await gtidDump(from: servers.node.mysqlPort, excluding: excluded)
        #expect(expected.count { $0.contains("GTID_NEXT= '") } > 20)
        #expect(!expected.contains { $0.contains("GTID_NEXT= '\(uuid):22'") })
        #expect(expected.contains { $0.contains("GTID_NEXT= '\(uuid):21'") })
        #expect(found == expected)
    }

    private func gtidDump(from port: Int, excluding excluded: String) async throws -> [String] {
        let account = MySQLServer.Account()
        let loaded = try TemporaryFolder("loaded")
        let result = try await Command.succeed(
            try await RealServers.program("mysqlbinlog"),
            [
                "--read-from-remote-source=BINLOG-DUMP-GTIDS", "--exclude-gtids=\(excluded)", "--to-last-log",
                "--base64-output=DECODE-ROWS", "--host=127.0.0.1", "--port=\(port)", "--user=\(account.name)", "--get-server-public-key",
                "--local-load=\(loaded.path)", "binlog.000001",
            ], environment: ["MYSQL_PWD": account.password])
        return Self.transactionLines(result.output, besides: loaded)
    }

    /// A binlog file without what a node does not copy: the flag of a file in use, which no server sends; a STOP event at the end; and the
    /// second of PREVIOUS_GTIDS, which a server that starts writes an fsync later than FORMAT_DESCRIPTION.
    private func fileBytes(_ path: String) throws -> Data {
        var data = try Data(contentsOf: URL(filePath: path))
        let events = try TrafficEvent.all(of: data, in: path)
        if events.count > 1, events[1].type == TrafficEvent.previousGTIDs {
            let (start, end) = (events[1].offset, events[1].offset + events[1].bytes.count)
            data.resetBytes(in: start..<start + 4)
            data.resetBytes(in: end - 4..<end)
        }
        if let last = events.last, last.type == 3 { data = data[..<last.offset] }
        guard data.count > 21 else { return data }
        data[21] &= ~1
        return data
    }
}

extension TemporaryFolder {
    func size(of name: String) throws -> Int {
        try FileManager.default.attributesOfItem(atPath: path(name))[.size] as? Int ?? 0
    }
}
