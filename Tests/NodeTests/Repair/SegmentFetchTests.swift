import Common
import Foundation
import LogStore
import NIOCore
import TestSupport
import Testing

@testable import NodePeers
@testable import kingbus_node

/// How a member gets a closed segment's file from another one.
@Suite struct SegmentFetchTests {
    @Test func `a file comes whole, and goes on where it was broken off`() async throws {
        let fixture = try await RepairFixture(rowBytes: 900_000)
        let member = await fixture.member
        let contents = try fixture.contents(1)
        let incoming = try fixture.log.incomingSegment(contents)
        let expected = try fixture.donorBytes(1)
        try incoming.append(Array(expected.prefix(1_000_003)).span.bytes)

        try await fixture.fetch(from: member).run(into: incoming)

        #expect(incoming.remainingBytes == 0)
        try incoming.verify()
        #expect(try fixture.log.install(incoming))
        #expect(try fixture.bytes(1) == expected)
        await fixture.peers.close()
    }

    @Test func `only members are answered, and only for closed segments`() async throws {
        let fixture = try await RepairFixture()
        let member = await fixture.member
        let incoming = try fixture.log.incomingSegment(try fixture.contents(1))

        let stranger = await #expect(throws: PeerError.self) { try await fixture.fetch(from: member, as: "n9").run(into: incoming) }
        #expect(stranger?.code == .otherMember)
        var handlers = Peers.Handlers()
        handlers.segment = { _ in nil }
        fixture.peers.setHandlers(handlers)
        let none = await #expect(throws: PeerError.self) { try await fixture.fetch(from: member).run(into: incoming) }
        #expect(none?.code == .noSegment)
        handlers.purgeFloor = { .max }
        fixture.peers.setHandlers(handlers)
        let purged = await #expect(throws: PeerError.self) { try await fixture.fetch(from: member).run(into: incoming) }
        #expect(purged?.code == .purged)
        #expect(incoming.byteCount == 0)
        await fixture.peers.close()
    }

    /// The complete answer of a hostile or broken member, which sends all of it at once.
    private func answer(_ size: UInt64, _ data: [UInt8]) -> [UInt8] {
        var bytes = ByteBuffer(bytes: PeerPreface.encoded())
        bytes.writeBytes(RecordedFrames.answer().bytes)
        bytes.writeFrame(.segment, count: 8) { $0.storeBytes(of: size.littleEndian, as: UInt64.self) }
        for start in stride(from: 0, to: data.count, by: 1000) {
            bytes.writeFrame(.data, body: Array(data[start..<min(start + 1000, data.count)]))
        }
        return Array(bytes.readableBytesView)
    }

    @Test func `a member that lies about the size, sends too much, or falls silent is left`() async throws {
        let fixture = try await RepairFixture()
        let contents = try fixture.contents(1)
        let incoming = try fixture.log.incomingSegment(contents)
        let garbage = [UInt8](repeating: 7, count: Int(contents.byteCount) + 5000)
        let cases: [(what: String, answer: [UInt8], code: PeerError.Code)] = [
            ("another size", answer(contents.byteCount + 1, garbage), .noSegment),
            ("endless data", answer(contents.byteCount, garbage), .foreign),
            ("silence", answer(contents.byteCount, Array(garbage.prefix(100))), .unreachable),
            ("another protocol", Array("HTTP/1.1 400 Bad Request\r\n\r\n".utf8), .foreign),
        ]
        for (what, answer, code) in cases {
            try incoming.restart()
            let server = try await RawServer(answer: answer)
            let member = RepairFixture.member("n1", 1, "\(server.address)")
            let error = await #expect(throws: PeerError.self, "\(what)") {
                // Only the member that stops sending may run into this limit. The others need a long one, because the machine may be busy.
                let silence = code == .unreachable ? TimeAmount.milliseconds(200) : .seconds(30)
                try await fixture.fetch(from: member, silence: silence).run(into: incoming)
            }
            #expect(error?.code == code, "\(what): \(String(describing: error))")
            #expect(incoming.byteCount <= contents.byteCount)
            await server.close()
        }
        await fixture.peers.close()
    }

    @Test func `what is not the file is thrown away, and the next member is asked`() async throws {
        let fixture = try await RepairFixture()
        let member = await fixture.member
        let contents = try fixture.contents(1)
        let before = try fixture.bytes(1)
        let garbage = try await RawServer(
            answer: answer(contents.byteCount, [UInt8](repeating: 7, count: Int(contents.byteCount))))
        let liar = RepairFixture.member("n3", 3, "\(garbage.address)")
        var source = SegmentSource(
            local: RepairFixture.local("n2", 2, fixture.clusterID), members: [liar], logger: RepairFixture.logger)
        let incoming = try fixture.log.incomingSegment(contents)

        // On a busy machine, a connection can miss its time limit. A node then tries again, too.
        try await eventually {
            await #expect(throws: SegmentSource.Failure.self) { try await source.complete(incoming) }?.isFinal == true
        }
        #expect(incoming.byteCount == 0)
        #expect(try fixture.bytes(1) == before)

        source.members = [liar, member]
        try await eventually { try await source.complete(incoming) == () }
        #expect(incoming.remainingBytes == 0)
        await garbage.close()
        await fixture.peers.close()
    }

    @Test func `parts of two members' files that do not fit together are replaced by one member's`() async throws {
        let fixture = try await RepairFixture()
        let member = await fixture.member
        let incoming = try fixture.log.incomingSegment(try fixture.contents(1))
        try incoming.append([UInt8](repeating: 1, count: 700).span.bytes)
        let source = SegmentSource(
            local: RepairFixture.local("n2", 2, fixture.clusterID), members: [member], logger: RepairFixture.logger)
        try await eventually { try await source.complete(incoming) == () }
        try incoming.verify()
        await fixture.peers.close()
    }
}
