import Common
import MySQLWire
import NIOCore
import NIOEmbedded
import Testing

@testable import NodeUpstream

/// One connection to a server, without a socket.
@Suite struct UpstreamConnectionTests {
    enum End: CaseIterable {
        case lookedAt, compared, refused, closedByServer, endedByOwner, malformedLogin, malformedDump
    }

    private final class Reference {
        weak var connection: UpstreamConnection?
    }

    /// Makes a connection whose owner's closures refer to it, and has it end.
    ///
    /// - Returns: how often it reported its end.
    private func run(_ end: End, _ reference: Reference, _ fixture: LogFixture) throws -> Int {
        var source = ScriptedSource()
        source.executed = SourceFile.set("1-3").description
        var file = SourceFile("b.000001")
        source.dump = [SourceStream.artificialRotate("b.000001"), file.format().bytes, file.gtid(3).bytes]
        if end == .refused { source.gtidMode = "OFF" }
        let purpose: UpstreamPreparation.Purpose =
            switch end {
            case .lookedAt: .probe
            case .compared: .compare(SourceFile.gtid(3), executed: SourceFile.set("1-3"))
            default: .dump
            }
        let ours = UpstreamPreparation.Ours(
            executed: GTIDSet(), isFirstContact: true, serverID: 77, serverUUID: SourceID(high: 1, low: 2),
            heartbeatNanoseconds: 5_000_000_000)
        let start = fixture.assemblerStart()
        let connection = UpstreamConnection(
            target: try MySQLURL(parsing: "mysql://r@10.0.0.9"), password: SecretBytes([]), ours: ours, purpose: purpose
        ) { _ in start }
        reference.connection = connection
        var reports = 0
        var hasDump = false
        connection.onDumpRequest = { _ in hasDump = !connection.endpoint.isEmpty }
        connection.onBytes = { _ = connection.assembledBytes }
        connection.onEnd = { _ in reports += connection.endpoint.isEmpty ? 0 : 1 }
        connection.onProbe = { reports += connection.endpoint.isEmpty ? 0 : 1 }
        connection.onCompare = { reports += $0 == nil || connection.endpoint.isEmpty ? 0 : 1 }

        let channel = EmbeddedChannel()
        try channel.pipeline.syncOperations.addHandler(connection)
        channel.connect(to: try SocketAddress(ipAddress: "10.0.0.9", port: 3306), promise: nil)
        var answer = end == .malformedLogin ? [UInt8](repeating: 0, count: 64) : try source.greeting()
        while channel.isActive, !answer.isEmpty {
            try channel.writeInbound(ByteBuffer(bytes: answer))
            answer = []
            while let request = try channel.readOutbound(as: ByteBuffer.self) {
                answer += try source.answer(Array(request.readableBytesView))
            }
        }
        switch end {
        case .closedByServer: channel.close(promise: nil)
        case .endedByOwner:
            connection.end(.ended("stopped", "the node stops"), try channel.pipeline.syncOperations.context(handler: connection))
        case .malformedDump: try channel.writeInbound(ByteBuffer(bytes: [UInt8](repeating: 0, count: 64)))
        default: break
        }
        #expect(!channel.isActive)
        #expect(hasDump == [.closedByServer, .endedByOwner, .malformedDump].contains(end))
        channel.embeddedEventLoop.run()
        return reports
    }

    @Test(arguments: End.allCases) func `a connection reports its end once, and leaves nothing in memory`(end: End) throws {
        let reference = Reference()
        #expect(try run(end, reference, try LogFixture()) == 1)
        #expect(reference.connection == nil)
    }
}
