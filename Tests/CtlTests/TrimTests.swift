import ClusterAPI
import Common
import Foundation
import Terminal
import TestSupport
import Testing

@testable import kingbus_ctl

/// What is cut from the binary log of a crashed primary before it starts again.
@Suite struct TrimTests {
    private static let source = SourceID(high: 0x3e11_fa47_71ca_11e1, low: 0x9e33_c80a_a942_9562)

    private static func gtid(_ number: UInt64) -> GTID { GTID(source: source, tag: .none, number: number)! }

    private static func set(_ ranges: String) -> GTIDSet { ranges.isEmpty ? GTIDSet() : try! GTIDSet(parsing: "\(source):\(ranges)") }

    /// A data directory whose last binlog file has transactions 5 to 8.
    private final class Server {
        let folder: TemporaryFolder
        let binlog: [UInt8]
        /// The sizes of the file before each of its transactions, and after the last one.
        let sizes: [Int]

        init(flags: EventFlags = .binlogInUse, numbers: [UInt64] = [5, 6, 7, 8], threadID: UInt32? = nil) throws {
            folder = try TemporaryFolder()
            var file = ServerBinlogFile(earlier: set("1-4"), flags: flags)
            var sizes = [file.bytes.count]
            for number in numbers {
                file.appendTransaction(gtid(number), threadID: threadID)
                sizes.append(file.bytes.count)
            }
            (binlog, self.sizes) = (file.bytes, sizes)
            _ = try folder.write(binlog, "binlog.000002")
            _ = try folder.write(Array("./binlog.000001\n./binlog.000002\n".utf8), "binlog.index")
            _ = try folder.write(ServerBinlogFile(earlier: GTIDSet(), flags: .relayLog).bytes, "relay.000001")
            _ = try folder.write(Array("./relay.000001\n".utf8), "relay.index")
            _ = try folder.write(Array("[auto]\nserver-uuid=\(source)\n".utf8), "auto.cnf")
            _ = try folder.write([], "ibdata1")
        }

        var path: String { folder.path("") }
        var current: [UInt8] { get throws { try folder.bytes("binlog.000002") } }
    }

    /// - Parameter log: the cluster's transactions.
    private static func trim(
        _ server: Server, log: String, claim: BinlogTrim.Claim? = nil, uuid: String = "\(source)"
    ) async throws -> BinlogTrim.Result {
        let status = ServerStatus(
            name: "db1", address: "db1:3306", serverUUID: uuid, role: .left, standing: .left, priority: 100, version: nil, readOnly: nil,
            lagSeconds: nil, missingGTIDSet: nil, surplusGTIDSet: nil, reachedBy: [], problems: [])
        let accept: BinlogTrim.Claim = { (name, content) async throws(ToolError) in
            #expect(name == "db1" && content.earlierGTIDSet == "\(set("1-4"))")
            let own = (try? GTIDSet(parsing: content.gtidSet)) ?? GTIDSet()
            return TrimAnswer(gtidSet: "\(own.subtracting(set(log)))")
        }
        return try await BinlogTrim(directory: server.path, index: nil).run(
            servers: {
                ServersAnswer(
                    servers: [status], primary: PrimaryAnswer(server: "db2", address: "db2:3306", epoch: 2, step: .open), automatic: true,
                    waitsFor: nil)
            },
            claim: claim ?? accept)
    }

    @Test func `encrypted logs are named as the reason, and nothing is cut`() async throws {
        let server = try Server()
        let encrypted = [0xfd] + server.binlog.dropFirst()
        for name in ["binlog.000002", "relay.000001"] { _ = try server.folder.write(encrypted, name) }
        let error = await #expect(throws: ToolError.self) { try await Self.trim(server, log: "1-6") }
        let message = "\(try #require(error))"
        #expect(message.contains("binlog_encryption=ON") && message.contains("cannot be trimmed"))
        #expect(!message.contains("relay") && !message.contains("mysqlbinlog"))
        #expect(try server.current == encrypted)
    }

    @Test func `what the cluster lacks is cut, and kept in a file that tools can read`() async throws {
        let server = try Server()
        let result = try await Self.trim(server, log: "1-6")
        #expect(result.gtidSet == "\(Self.set("7-8"))" && result.reason == nil)
        #expect(try server.current == Array(server.binlog.prefix(server.sizes[2])))
        #expect(result.keptIn?.hasSuffix("/kingbus-cut-\(Self.source)-7.binlog") == true)
        let kept = try server.folder.bytes("kingbus-cut-\(Self.source)-7.binlog")
        let rest = server.binlog.dropFirst(server.sizes[2])
        #expect(Array(kept.suffix(rest.count)) == Array(rest))
        let beginning = Array(kept.dropLast(rest.count).dropFirst(BinlogMagic.byteCount))
        #expect(try EventHeader(decoding: beginning.span.bytes).endPosition == 0)
        #expect(try FormatDescriptionEvent(decoding: beginning.span.bytes).checksum == .crc32)
        // Once more, as if it had ended before the server started.
        let again = try await Self.trim(server, log: "1-6")
        #expect(again.keptIn == nil && again.reason == "the cluster has all of the server's transactions")
        #expect(try server.current.count == server.sizes[2])
    }

    @Test func `nothing is cut at a server with the mark of a bypass`() async throws {
        let server = try Server()
        _ = try server.folder.write(Array(#"{"init_replica": {"Value": "/* kingbus_bypass id=1 */"}}"#.utf8), "mysqld-auto.cnf")
        #expect(try await Self.trim(server, log: "1-6").reason?.contains("marked by kingbus-ctl bypass") == true)
        #expect(try server.current == server.binlog)
    }

    @Test func `nothing is cut if a client has committed again after one of the transactions`() async throws {
        let server = try Server(threadID: 40)
        let result = try await Self.trim(server, log: "1-6")
        #expect(result.reason?.contains("\(Self.gtid(7)) must have been confirmed") == true && result.needsAttention)
        #expect(try server.current == server.binlog)
        #expect(try await Self.trim(server, log: "1-7").gtidSet == "\(Self.set("8"))")
    }

    @Test func `if it ended before the cut, it begins again`() async throws {
        let server = try Server()
        // The copy was written, but not all of it.
        _ = try server.folder.write([1, 2, 3], "kingbus-cut-\(Self.source)-8.binlog")
        let result = try await Self.trim(server, log: "1-7")
        #expect(try server.current.count == server.sizes[3])
        #expect(try server.folder.bytes("kingbus-cut-\(Self.source)-8.binlog").count > 3 && result.keptIn != nil)
    }

    @Test func `nothing is cut after a clean shutdown, from an unknown server, or without the cluster's consent`() async throws {
        let server = try Server()
        var result = try await Self.trim(try Server(flags: []), log: "1-6")
        #expect(result.reason == "the server was shut down cleanly" && !result.needsAttention)
        result = try await Self.trim(server, log: "1-6", uuid: "another")
        #expect(result.reason?.hasPrefix("the server is not registered") == true)
        result = try await Self.trim(
            server, log: "", claim: { (_, _) async throws(ToolError) in throw ToolError(.failure, "it is the primary") })
        #expect(result.reason == "it is the primary" && !result.needsAttention)
        result = try await Self.trim(
            server, log: "", claim: { (_, _) async throws(ToolError) in throw ToolError(.unreachable, "no node answers") })
        #expect(result.reason == "no node answers" && result.needsAttention)
        #expect(try server.current == server.binlog)
    }

    @Test func `nothing is cut if the cluster has a transaction after one that it lacks`() async throws {
        let server = try Server()
        let error = await #expect(throws: ToolError.self) { try await Self.trim(server, log: "1-6:8") }
        #expect(error?.reason == "the cluster has the transaction \(Self.gtid(8)), but not \(Self.gtid(7)) before it")
        #expect(try server.current == server.binlog)
    }

    @Test func `the end of the file may be damaged`() async throws {
        let server = try Server()
        let tail = [UInt8](repeating: 0, count: 500)
        _ = try server.folder.write(server.binlog.dropLast(3) + tail, "binlog.000002")
        let result = try await Self.trim(server, log: "1-7")
        #expect(result.gtidSet == "\(Self.set("8"))")
        #expect(try server.current == Array(server.binlog.prefix(server.sizes[3])))
    }

    @Test(.enabled(if: runsAllTests))
    func `a file that is cut off or changed anywhere is read without a trap`() throws {
        let server = try Server()
        for count in 0..<server.binlog.count {
            let path = try server.folder.write(Array(server.binlog.prefix(count)), "part")
            let found = (try? CrashedBinlog(path))?.transactions ?? GTIDSet()
            #expect(found.isSubset(of: Self.set("5-8")))
        }
        for place in server.binlog.indices {
            var changed = server.binlog
            changed[place] ^= 0x81
            // A checksum protects all events.
            let found = (try? CrashedBinlog(try server.folder.write(changed, "part")))?.transactions ?? GTIDSet()
            #expect(found.isSubset(of: Self.set("5-8")), "\(place)")
        }
    }

    @Test func `the files of a real server are read, and a relay log is recognised`() throws {
        let binlog = try CrashedBinlog(Corpus.path("mysql-9.7.4-shapes.000002"))
        #expect(binlog.transactions.count == 2 && binlog.head.earlier?.isEmpty == false)
        #expect(!binlog.head.isRelayLog && !binlog.head.isInUse)
        #expect(try CrashedBinlog(Corpus.path("mysql-9.7.4-relay.000002")).head.isRelayLog)
    }

    @Test func `a server that runs is left alone`() async throws {
        let server = try Server()
        // The lock of another process: one of an open file conflicts with those of all processes.
        let descriptor = open(server.folder.path("ibdata1"), O_RDWR)
        defer { close(descriptor) }
        var whole = flock()
        whole.l_type = Int16(F_WRLCK)
        let setOpenFileLock: Int32 = 37
        #expect(fcntl(descriptor, setOpenFileLock, &whole) == 0)
        let error = await #expect(throws: ToolError.self) { try await Self.trim(server, log: "1-6") }
        #expect(error?.reason == "the server is running")
        #expect(try server.current == server.binlog)
    }

    @Test(arguments: [
        ("[auto]\nserver-uuid=3E11FA47-71CA-11E1-9E33-C80AA9429562\n", "3e11fa47-71ca-11e1-9e33-c80aa9429562"),
        ("server_uuid = 3e11fa47-71ca-11e1-9e33-c80aa9429562", "3e11fa47-71ca-11e1-9e33-c80aa9429562"),
        ("[auto]\nserver-uuid=x\n", nil), ("", nil), ("server-uuid", nil),
    ])
    func `the server is known by its UUID`(text: String, uuid: String?) { #expect(StoppedServer.serverUUID(in: text) == uuid) }
}
