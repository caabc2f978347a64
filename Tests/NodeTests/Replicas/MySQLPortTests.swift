import Common
import MySQLClient
import MySQLWire
import NIOCore
import NIOEmbedded
import NIOPosix
import Testing

@testable import NodeBase
@testable import NodeServing

@Suite struct MySQLPortTests {
    private let phase = Reloadable(StartPhase.opening)
    private let connections = ConnectionBudget(limit: 2)

    /// A client's connection to the port, without a socket.
    private func client(of port: MySQLPort) throws -> EmbeddedChannel {
        let channel = EmbeddedChannel(handler: EarlyClient(port))
        channel.connect(to: try SocketAddress(ipAddress: "10.0.0.9", port: 4000), promise: nil)
        return channel
    }

    private func received(_ channel: EmbeddedChannel) throws -> [ReceivedPayload] {
        channel.embeddedEventLoop.run()
        var bytes: [UInt8] = []
        while let buffer = try channel.readOutbound(as: ByteBuffer.self) { bytes += buffer.readableBytesView }
        return try #require(payloads(of: bytes))
    }

    private func expectRefusal(_ channel: EmbeddedChannel, _ code: ErrorCode, _ text: String) throws {
        let answer = try received(channel)
        #expect(answer.map(\.sequence) == [0])
        let packet = try #require(answer.first).bytes
        let error = try ErrorPacket(decoding: packet.span.bytes)
        #expect(error.code == code && error.message.hasSuffix(text), "\(error)")
        #expect(!channel.isActive)
    }

    @Test func `a client that comes early is greeted once the node can serve`() throws {
        let fixture = try LogFixture()
        let service = try PortClient.service(fixture)
        let port = MySQLPort(phase: phase, connections: connections)
        let early = try client(of: port)
        #expect(try received(early).isEmpty && !port.isServing)
        port.serve(service)
        let greeting = try #require(try received(early).first)
        #expect(try HandshakeV10(decoding: greeting.bytes.span.bytes).serverVersion == "8.4.0-kingbus")
        #expect(service.openCount == 1)
        // From now on, only the deadline for the login applies.
        early.embeddedEventLoop.advanceTime(by: EarlyClient.timeout)
        #expect(early.isActive)
        early.embeddedEventLoop.advanceTime(by: ReplicaConnection.loginTimeout)
        #expect(!early.isActive && service.openCount == 0)
    }

    @Test func `a client that has waited for long gets an error that health checks do not take for life`() throws {
        let port = MySQLPort(phase: phase, connections: connections)
        let patient = try client(of: port)
        patient.embeddedEventLoop.advanceTime(by: EarlyClient.timeout - .milliseconds(1))
        #expect(try received(patient).isEmpty && patient.isActive)
        patient.embeddedEventLoop.advanceTime(by: .milliseconds(1))
        // `mysqladmin ping` succeeds at any error below 2000.
        try expectRefusal(patient, ErrorCode(rawValue: 2003), "this node is starting: it is opening the cluster log")

        phase.set(.founding(["'n2' is not there"], isShort: false))
        try expectRefusal(try client(of: port), .cannotConnect, "this node is starting: it waits for its cluster")
        // The port has ended this client's connection, so it sends no greeting.
        port.serve(try PortClient.service(try LogFixture()))
        #expect(try received(patient).isEmpty)
    }

    @Test func `a client that sends something before the greeting gets the error at once`() throws {
        let channel = try client(of: MySQLPort(phase: phase, connections: connections))
        try channel.writeInbound(ByteBuffer(bytes: [1, 0, 0, 1, 0]))
        try expectRefusal(channel, .cannotConnect, "it is opening the cluster log")
    }

    @Test func `only so many clients may wait, and the oldest makes room`() throws {
        let port = MySQLPort(phase: phase, connections: connections)
        let (first, second, next) = (try client(of: port), try client(of: port), try client(of: port))
        #expect(try [first, second, next].allSatisfy { try received($0).isEmpty })
        #expect([first, second, next].map(\.isActive) == [false, true, true])
        second.close(promise: nil)
        next.close(promise: nil)
    }

    @Test func `the port is open at once, and clients log in whenever they came`() async throws {
        let port = try await MySQLPort.open(
            on: HostPort(host: "127.0.0.1", port: 0), group: MultiThreadedEventLoopGroup.singleton, phase: phase)
        let number = try #require(port.number)
        let url = try MySQLURL(parsing: "mysql://\(PortClient.user)@127.0.0.1:\(number)")
        let service = try PortClient.service(try LogFixture())
        async let early = NIOThreadPool.singleton.runIfActive { try Self.connectionID(url) }
        port.serve(service)
        #expect(try await early > 0)
        #expect(try await NIOThreadPool.singleton.runIfActive { try Self.connectionID(url) } > 0)

        let second = await #expect(throws: NodeError.self) {
            try await MySQLPort.open(
                on: HostPort(host: "127.0.0.1", port: number), group: MultiThreadedEventLoopGroup.singleton, phase: phase)
        }
        #expect(second?.description == "--mysql-listen 127.0.0.1:\(number) cannot be used: address already in use")
        await port.close()
    }

    private static func connectionID(_ url: MySQLURL) throws -> UInt32 {
        try MySQLConnection(to: url, password: PortClient.password).connectionID
    }
}
