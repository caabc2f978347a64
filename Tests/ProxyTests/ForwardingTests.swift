import ClusterAPI
import NIOCore
import Synchronization
import TestSupport
import Testing

@testable import Proxy

@Suite struct ForwardingTests {
    @Test func `bytes go both ways, and a client that has closed its output still gets the answer`() async throws {
        let db1 = try await ScriptedServer("db1")
        let port = try await TestedPort(to: db1)
        let client = try await port.connect(expecting: "db1")
        client.send("question")
        try await client.channel.close(mode: .output)
        let server = db1.accepted[0]
        try await server.expectEnd()
        #expect(server.text == "question")
        try await server.channel.writeAndFlush(ByteBuffer(string: " answers"))
        try await server.channel.close()
        try await client.expectEnd()
        #expect(client.text == "db1 answers")
        try await port.waitForClients(0)
    }

    @Test func `a closed primary's connections are cut, and only clients that still wait reach the next one`() async throws {
        let (db1, db2) = (try await ScriptedServer("db1"), try await ScriptedServer("db2"))
        let port = try await TestedPort(to: db1)
        let old = try await port.connect(expecting: "db1")
        port.lead(to: nil)
        try await old.expectEnd()
        try await db1.accepted[0].expectEnd()
        try await port.waitForClients(0)

        let (impatient, patient) = (try await port.connect(), try await port.connect())
        try await port.waitForClients(2)
        try await impatient.channel.close()
        try await port.waitForClients(1)
        port.lead(to: db2)
        try await patient.expect("db2")
        #expect(db1.accepted.count == 1 && db2.accepted.count == 1)
    }

    @Test func `a client that a silent primary has not greeted goes to the next one`() async throws {
        let (db1, db2) = (try await ScriptedServer("db1", .staysSilent), try await ScriptedServer("db2"))
        let port = try await TestedPort(to: db1)
        let client = try await port.connect()
        try await eventually("the connection to db1") { !db1.accepted.isEmpty }
        port.lead(to: db2)
        try await client.expect("db2")
        try await db1.accepted[0].expectEnd()
    }

    @Test(.enabled(if: runsAllTests)) func `a server that never greets costs a reader some seconds, and gives a writer an error`()
        async throws
    {
        let (db1, db2) = (try await ScriptedServer("db1"), try await ScriptedServer("db2", .staysSilent))
        let (readers, writers) = (try await TestedPort(.reader), try await TestedPort(to: db2, wait: .milliseconds(50)))
        readers.lead(to: db1, replicas: [db2])
        let reader = try await readers.connect()
        #expect(try await writers.refusal().hasSuffix("timed out waiting for the handshake"))
        try await reader.expect("db1")
    }

    @Test func `a primary that refuses is tried again`() async throws {
        let db1 = try await ScriptedServer("db1", .closes)
        let port = try await TestedPort(to: db1)
        let client = try await port.connect()
        try await eventually("a second attempt") { db1.accepted.count > 1 }
        db1.manner.withLock { $0 = .greets }
        try await client.expect("db1")
    }

    @Test func `a reader passes a replica that sends an error, a writer gets the primary's, and both are reported`() async throws {
        let (db1, db2) = (try await ScriptedServer("db1"), try await ScriptedServer("db2", .blocks))
        let (readers, writers) = (try await TestedPort(.reader), try await TestedPort(to: db2))
        readers.lead(to: db1, replicas: [db2])
        try await readers.connect(expecting: "db1")
        #expect(try await writers.refusal() == "1129 blocked")
        #expect(readers.switchboard.refusals == ["db2": 1129] && writers.switchboard.refusals == ["db2": 1129])
        db2.manner.withLock { $0 = .greets }
        try await writers.connect(expecting: "db2")
        #expect(writers.switchboard.refusals.isEmpty)
    }

    @Test func `a client that has waited too long gets a MySQL error with the reason`() async throws {
        let db1 = try await ScriptedServer("db1", .closes)
        let port = try await TestedPort(wait: .milliseconds(50))
        #expect(try await port.refusal() == "1053 kingbus-ctl proxy: there is none")
        port.lead(to: db1)
        #expect(
            try await port.refusal().hasPrefix("1053 kingbus-ctl proxy: the primary db1 at \(db1.destination.address) is unreachable"))
        try await port.waitForClients(0)
    }

    @Test func `a client beyond the limit is refused until another one has left`() async throws {
        let db1 = try await ScriptedServer("db1")
        let port = try await TestedPort(to: db1, limit: 1)
        let first = try await port.connect(expecting: "db1")
        #expect(port.switchboard.refusals.isEmpty)
        #expect(try await port.refusal() == "1040 kingbus-ctl proxy: too many connections: the proxy's open files limit allows 1")
        #expect(port.switchboard.refusals == [RoutingQuery.Sender.itself: 1040])
        try await db1.accepted[0].channel.close()
        try await first.channel.close()
        try await port.waitForClients(0)
        try await port.connect(expecting: "db1")
    }

    @Test func `readers are spread, pass a replica that refuses, and are cut only at a closed primary`() async throws {
        let (db1, db2, db3) = (try await ScriptedServer("db1"), try await ScriptedServer("db2"), try await ScriptedServer("db3"))
        let port = try await TestedPort(.reader)
        port.lead(to: db1, replicas: [db2, db3])
        let (promoted, kept) = (try await port.connect(expecting: "db2"), try await port.connect(expecting: "db3"))
        db2.manner.withLock { $0 = .closes }
        try await port.connect(expecting: "db3")

        port.lead(to: db2)
        promoted.send("still there")
        try await db2.accepted[0].expect("still there")
        port.lead(to: nil)
        try await promoted.expectEnd()
        kept.send("still there")
        try await db3.accepted[0].expect("still there")
    }

    @Test(.enabled(if: runsAllTests), arguments: [true, false])
    func `a side that does not read holds up only its own connection, and loses nothing`(isClient: Bool) async throws {
        let db1 = try await ScriptedServer("db1")
        let port = try await TestedPort(to: db1)
        let client = try await port.connect(expecting: "db1")
        let (sender, receiver) = isClient ? (db1.accepted[0], client) : (client, db1.accepted[0])
        try await receiver.channel.setOption(.autoRead, value: false).get()
        // The buffers of four sockets hold much less. The length of a piece is prime, so that no lost or repeated buffer goes unnoticed.
        let piece = ByteBuffer(bytes: (0..<65_537).map { UInt8(truncatingIfNeeded: $0 % 251) })
        let count = 2048
        let sent = Atomic(0)
        async let sending: Void = {
            for _ in 0..<count {
                try await sender.channel.writeAndFlush(piece)
                sent.add(1, ordering: .relaxed)
            }
        }()
        let other = try await port.connect(expecting: "db1")
        var (last, text) = (0, "")
        try await eventually("the sender to stand still while the other connection works") {
            text += "x"
            other.send("x")
            try await db1.accepted[1].expect(text)
            let now = sent.load(ordering: .relaxed)
            return exchange(&last, with: now) == now && now > 0
        }
        #expect(last < count)
        try await receiver.channel.setOption(.autoRead, value: true).get()
        try await sending
        let greeting = isClient ? 3 : 0
        try await eventually("all bytes") { receiver.bytes.readableBytes == greeting + count * piece.readableBytes }
        let bytes = receiver.bytes
        #expect((0..<count).allSatisfy { bytes.getSlice(at: greeting + $0 * piece.readableBytes, length: piece.readableBytes) == piece })
    }
}
