import Common
import LogFormat
import MySQLWire
import NIOCore
import NIOPosix
import Testing

@testable import MySQLClient
@testable import NodeBase
@testable import NodeServing

@Suite struct RefusalsTests {
    private static let uuid = "4e11fa47-71ca-11e1-9e33-c80aa9429562"
    private let now = NIODeadline.uptimeNanoseconds(1_000_000_000_000)

    private func reader(_ number: Int, isKnown: Bool = true) -> Refusals.Reader {
        Refusals.Reader(address: "10.0.0.9", user: "u\(number)", serverID: isKnown ? 7 : nil)
    }

    @Test func `a reader is listed with its newest reason until it is served`() throws {
        let refusals = Refusals()
        #expect(refusals.note(reader(1), host: "db7", code: .accessDenied, reason: "first", at: now, clock: 100))
        refusals.note(reader(2), code: .accessDenied, reason: "other", at: now + .seconds(1), clock: 101)
        refusals.note(reader(1), host: "db7", code: .fatalErrorReadingBinlog, reason: "second", at: now + .seconds(5), clock: 105)
        let all = refusals.all(at: now + .seconds(6))
        #expect(all.map(\.reader.user) == ["u1", "u2"])
        #expect(
            all[0]
                == Refusals.Refusal(reader: reader(1), host: "db7", first: 100, last: 105, count: 2, code: 1236, reason: "second"))
        // It is logged again only if the reason is another one.
        #expect(!refusals.note(reader(1), code: .fatalErrorReadingBinlog, reason: "second", at: now + .seconds(6), clock: 106))
        refusals.forget(reader(1))
        #expect(refusals.all(at: now + .seconds(6)).map(\.reader.user) == ["u2"])
        #expect(refusals.all(at: now + Refusals.maxAge + .seconds(2)).isEmpty)
    }

    @Test func `logins under many names do not push out a replica, and names cannot speak to a terminal`() {
        let refusals = Refusals()
        refusals.note(reader(0), code: .fatalErrorReadingBinlog, reason: "purged", at: now)
        for number in 1...200 { refusals.note(reader(number, isKnown: false), code: .accessDenied, reason: "no", at: now + .seconds(1)) }
        #expect(refusals.all(at: now).count == Refusals.maxCount)
        #expect(refusals.all(at: now).contains { $0.reader == reader(0) })

        let hostile = Refusals.Reader(address: "10.0.0.9", user: "\u{1b}[2J" + String(repeating: "ü", count: 5000))
        refusals.note(hostile, code: .accessDenied, reason: String(repeating: "ü\n", count: 5000), at: now + .seconds(2))
        let refusal = refusals.all(at: now + .seconds(2))[0]
        #expect(refusal.reader.user.hasPrefix("\\u{1b}[2J") && refusal.reader.user.utf8.count <= Refusals.maxNameBytes)
        #expect(!refusal.reason.contains("\n") && refusal.reason.utf8.count <= Refusals.maxReasonBytes)
        refusals.forget(hostile)
        #expect(refusals.all(at: now + .seconds(2)).allSatisfy { $0.reader.user.count < 10 })
    }

    @Test func `a replica that lacks purged transactions is in the list with their names until it is served`() throws {
        let fixture = try LogFixture()
        var file = SourceFile("b.000001")
        try fixture.append([file.format()], startSet: SourceFile.set("1-5"))
        _ = file.previousGTIDs(GTIDSet())
        try fixture.append(file.transaction(6))
        let service = try PortClient.service(fixture)
        let client = try PortClient(service)
        #expect(client.logIn())
        _ = client.ask(RecordedSessions.announcement)
        _ = client.ask(.query(Array("SET @replica_uuid = '\(Self.uuid)'".utf8)))
        _ = client.ask(RecordedSessions.register)
        for _ in 0..<2 { _ = client.ask(RecordedSessions.dump(SourceFile.set("1-2"))) }
        let refusal = try #require(service.refusals.all().first)
        #expect(refusal.reader == Refusals.Reader(address: "10.0.0.9", user: PortClient.user, serverID: 2, serverUUID: Self.uuid))
        #expect((refusal.host, refusal.count, refusal.code) == ("r2", 2, 1236))
        #expect(refusal.reason == "it requires transactions that have been purged: \(SourceFile.set("3-5"))")
        _ = client.ask(RecordedSessions.dump(SourceFile.set("1-5")))
        #expect(service.refusals.all().isEmpty)
        client.close()
    }

    @Test func `a login with a wrong password is in the list until the right one comes`() throws {
        let service = try PortClient.service(try LogFixture())
        let wrong = try PortClient(service)
        let scramble = AuthPlugin.cachingSHA2.scramble(SecretBytes(Array("wrong".utf8)), nonce: wrong.nonce)
        _ = wrong.ask(wrong.response(.cachingSHA2, scramble))
        let refusal = try #require(service.refusals.all().first)
        #expect(refusal.reader == Refusals.Reader(address: "10.0.0.9", user: PortClient.user))
        #expect(refusal.code == 1045 && refusal.reason.hasPrefix("Access denied for user"))
        let right = try PortClient(service)
        #expect(right.logIn() && service.refusals.all().isEmpty)
        right.close()
    }

    @Test func `a replica that comes back while its old dump runs counts as served`() throws {
        let fixture = try LogFixture()
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        let service = try PortClient.service(fixture)
        var clients: [PortClient] = []
        for _ in 0..<2 {
            let client = try PortClient(service)
            #expect(client.logIn())
            _ = client.ask(RecordedSessions.announcement)
            _ = client.ask(RecordedSessions.dump())
            clients.append(client)
        }
        _ = clients[0].output()
        #expect(clients.map(\.isOpen) == [false, true])
        #expect(service.refusals.all().isEmpty)
        clients[1].close()
    }

    /// - Parameter isSame: whether it counts as the reader whose dump runs.
    @Test(arguments: [(uuid, 7, true), ("", 7, true), ("", 0, false)] as [(String, UInt32, Bool)])
    func `a reader without a server_uuid is known by its server_id, and a tool that has neither is nobody's other self`(
        uuid: String, serverID: UInt32, isSame: Bool
    ) {
        let registry = ReplicaRegistry()
        var dump = ReplicaRegistry.Connection(id: 2, user: "repl", address: "10.0.0.9:4000", database: nil, since: now)
        (dump.activity, dump.serverUUID, dump.serverID) = (.streaming, uuid, serverID)
        registry.add(dump, close: { _ in })
        #expect(registry.hasOtherDump(of: uuid, serverID: serverID, as: "repl", from: "10.0.0.9", than: 3) == isSame)
        #expect(!registry.hasOtherDump(of: uuid, serverID: 8, as: "repl", from: "10.0.0.9", than: 3))
        #expect(!registry.hasOtherDump(of: uuid, serverID: serverID, as: "cdc", from: "10.0.0.9", than: 3))
    }

    @Test func `a node that is cut off grants every ninth request, also if the log must be read for it`() async throws {
        let fixture = try LogFixture()
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        _ = file.previousGTIDs(GTIDSet())
        // More bytes than the node reads at once to find a place.
        for number: UInt64 in 1...3 { try fixture.append(file.transaction(number, rowBytes: [Int(BinlogFiles.maxReadBytes) / 2])) }
        let service = try PortClient.service(fixture)
        let port = try await MySQLPort.open(
            on: HostPort(host: "127.0.0.1", port: 0), group: MultiThreadedEventLoopGroup.singleton, phase: Reloadable(.opening))
        port.serve(service)
        service.setIsolated(true)
        let url = try MySQLURL(parsing: "mysql://\(PortClient.user)@127.0.0.1:\(try #require(port.number))")
        let dump = ClientCommand.binlogDumpGTID(
            BinlogDumpGTIDCommand(
                flags: [.throughGTID, .heartbeatV2], serverID: 2, file: Array("b.000001".utf8),
                encodedGTIDSet: fixture.state.executed.encoded()))
        let answers = try await NIOThreadPool.singleton.runIfActive {
            let client = try MySQLConnection(to: url, password: PortClient.password)
            try client.query("SET @source_binlog_checksum = 'CRC32', @replica_uuid = '\(Self.uuid)'")
            return try (1...9).map { _ in
                client.send(dump)
                let answer = try client.receive(until: .inMilliseconds(60_000))
                return answer.getInteger(at: answer.readerIndex + PacketFraming.headerByteCount, as: UInt8.self)
            }
        }
        #expect(answers == Array(repeating: ErrorPacket.header, count: 8) + [OKPacket.header])
        await port.close()
    }
}
