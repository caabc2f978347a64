import Common
import LogFormat
import LogStore
import NIOCore
import NIOPosix
import NIOSSL
import Networking

/// Gets the rest of a closed segment's file from one member, on its own connection and event loop.
package struct SegmentFetch: Sendable {
    /// How many bytes are written at once.
    private static let writeBytes = 1 << 20
    /// How many writes may wait for the disk before reading from the socket pauses.
    private static let watermarks = NIOAsyncSequenceProducerBackPressureStrategies.HighLowWatermark(lowWatermark: 4, highWatermark: 16)

    /// The identity of this node for the visit.
    let local: Peers.Local
    let tls: PeerTLS?
    let member: LogFormat.Member
    /// The longest time to wait for the next bytes.
    var silence: TimeAmount

    package init(local: Peers.Local, tls: PeerTLS?, member: LogFormat.Member, silence: TimeAmount = SegmentSender.silence) {
        self.local = local
        self.tls = tls
        self.member = member
        self.silence = silence
    }

    /// Appends the missing bytes to `incoming`. They stay there if this fails later.
    ///
    /// - Throws: ``PeerError`` if the member cannot be reached, refuses, or does not have the file; `LogError` if the file cannot be
    ///   written.
    package func run(into incoming: IncomingSegment) async throws {
        guard incoming.remainingBytes > 0 else { return }
        guard let address = HostPort(parsing: member.peerAddress) else {
            throw PeerError(.unreachable, "\(member.name) has no address")
        }
        let connection: NIOAsyncChannel<ByteBuffer, ByteBuffer>
        do {
            connection = try await connect(to: address)
        } catch {
            throw PeerError(.unreachable, "\(member.name) at \(address) cannot be reached: \(ConnectionReason.describe(error))")
        }
        do {
            try await connection.executeThenClose { inbound, outbound in
                try await receive(inbound, outbound, incoming)
            }
        } catch let error as CodecError {
            throw PeerError(.foreign, "invalid response from \(member.name): \(error)")
        } catch {
            if error is LogError || error is PeerError || error is CancellationError { throw error }
            throw PeerError(.unreachable, "the connection to \(member.name) was lost: \(TLSFailure.describe(error))")
        }
        guard incoming.remainingBytes == 0 else {
            throw PeerError(.unreachable, "\(member.name) has closed the connection before the end of the file")
        }
    }

    private func connect(to address: HostPort) async throws -> NIOAsyncChannel<ByteBuffer, ByteBuffer> {
        try await Connector(timeout: Peers.connectTimeout) { $0.channelOption(.socketOption(.so_keepalive), value: 1) }
            .connect(to: address, on: MultiThreadedEventLoopGroup.singleton.next()) { [tls, silence, greeting] channel in
                try channel.pipeline.syncOperations.addHandler(SilenceHandler(first: OutboundPeer.handshakeTimeout, longest: silence))
                if let tls {
                    try channel.pipeline.syncOperations.addHandler(NIOSSLClientHandler(context: tls.client, serverHostname: nil))
                }
                let connection = try NIOAsyncChannel<ByteBuffer, ByteBuffer>(
                    wrappingChannelSynchronously: channel, configuration: .init(backPressureStrategy: Self.watermarks))
                // Send this at once: at a peer port, a client that sends nothing is not taken for a node.
                channel.writeAndFlush(greeting, promise: nil)
                return connection
            }.get()
    }

    private var greeting: ByteBuffer {
        var body: [UInt8] = []
        let expected = PeerIdentity(name: member.name, incarnation: member.incarnation)
        PeerHello(local, expected: expected, isProbe: true).encode(into: &body)
        var buffer = ByteBuffer(bytes: PeerPreface.encoded())
        buffer.writeFrame(.hello, body: body)
        return buffer
    }

    private func receive(
        _ inbound: NIOAsyncChannelInboundStream<ByteBuffer>, _ outbound: NIOAsyncChannelOutboundWriter<ByteBuffer>,
        _ incoming: IncomingSegment
    ) async throws {
        let offset = incoming.byteCount
        var session = FetchSession(name: member.name, byteCount: incoming.contents.byteCount, offset: offset)
        var waiting = ByteBuffer()
        var left = incoming.remainingBytes
        for try await bytes in inbound {
            session.feed(bytes)
            while let action = try session.next() {
                switch action {
                case .accepted:
                    var request = ByteBuffer()
                    request.writeFrame(.fetch, count: 16) { body in
                        body.storeBytes(of: incoming.contents.firstIndex.littleEndian, as: UInt64.self)
                        body.storeBytes(of: offset.littleEndian, toByteOffset: 8, as: UInt64.self)
                    }
                    try await outbound.write(request)
                case .bytes(let bytes):
                    left -= UInt64(bytes.readableBytes)
                    waiting.writeImmutableBuffer(bytes)
                }
            }
            if waiting.readableBytes >= Self.writeBytes || left == 0 {
                try await write(waiting, to: incoming)
                waiting.clear()
            }
            if left == 0 { return }
        }
        try await write(waiting, to: incoming)
    }

    private func write(_ bytes: ByteBuffer, to incoming: IncomingSegment) async throws {
        try await NIOThreadPool.singleton.runIfActive {
            try bytes.withUnsafeReadableBytes { try incoming.append(RawSpan(_unsafeBytes: $0)) }
        }
    }
}
