import Common
import Glibc
import LogFormat
import MySQLWire
import NIOCore
import NIOEmbedded
import NIOPosix
import Synchronization
import Testing

@testable import NodeUpstream

/// The codes of alerts about the upstream that no other test causes.
@Suite struct UpstreamAlertTests {
    private let fixture: LogFixture

    init() throws { fixture = try LogFixture() }

    enum Cause: String, CaseIterable {
        case closed = "connection_closed"
        case reset = "connection_failed"
        case otherProtocol = "protocol"
        case missingAuthority = "tls"
        case silence = "silent"
    }

    @Test(arguments: Cause.allCases) func `a connection that breaks says why`(cause: Cause) throws {
        let ours = UpstreamPreparation.Ours(
            executed: GTIDSet(), isFirstContact: true, serverID: 77, serverUUID: SourceID(high: 1, low: 2), heartbeatNanoseconds: 1_000_000)
        let start = fixture.assemblerStart()
        let options = cause == .missingAuthority ? "?ssl-mode=verify-ca&ssl-ca=\(fixture.directory)/missing.pem" : ""
        let connection = UpstreamConnection(
            target: try MySQLURL(parsing: "mysql://r@10.0.0.9\(options)"), password: SecretBytes([]), ours: ours
        ) { _ in start }
        var failure: UpstreamFailure?
        connection.onEnd = { failure = $0 }
        let channel = EmbeddedChannel()
        try channel.pipeline.syncOperations.addHandler(connection)
        channel.connect(to: try SocketAddress(ipAddress: "10.0.0.9", port: 3306), promise: nil)
        switch cause {
        case .closed: channel.close(promise: nil)
        case .reset: channel.pipeline.fireErrorCaught(IOError(errnoCode: ECONNRESET, reason: "read"))
        case .otherProtocol: try channel.writeInbound(ByteBuffer(string: "HTTP/1.1 400 Bad Request\r\n\r\n"))
        case .missingAuthority:
            let greeting = HandshakeV10(
                serverVersion: "9.7.4", connectionID: 1, nonce: try Nonce(Array(repeating: 7, count: 20)),
                capabilities: CapabilityFlags.supported.union(.ssl), plugin: AuthPlugin.cachingSHA2.rawValue)
            var writer = PacketWriter(sequence: 0)
            writer.append(greeting.encoded())
            try channel.writeInbound(ByteBuffer(bytes: writer.bytes))
        case .silence:
            let deadline = NIODeadline.now() + .seconds(60)
            while failure == nil, .now() < deadline {
                usleep(1000)
                channel.embeddedEventLoop.advanceTime(by: .milliseconds(3))
            }
        }
        #expect(failure?.code == cause.rawValue, "\(String(describing: failure))")
        #expect(!channel.isActive)
    }

    // As MySQL writes them.
    @Test(arguments: [
        (
            "A replica with the same server_uuid/server_id as this replica has connected to the source; the first event '' at 4, the last event "
                + "read from './binlog.000002' at 126, the last byte read from './binlog.000002' at 197.", "same_server_uuid"
        ),
        (
            "log event entry exceeded max_allowed_packet; Increase max_allowed_packet on source; the first event '' at 4, the last event read "
                + "from './binlog.000002' at 126, the last byte read from './binlog.000002' at 145.", "max_allowed_packet"
        ),
    ])
    func `a dump that the server refuses for good has a code for its reason`(message: String, code: String) throws {
        var assembler = DumpAssembler(fixture.assemblerStart())
        var writer = PacketWriter(sequence: 1)
        writer.append(ErrorPacket(.fatalErrorReadingBinlog, message).encoded(for: .supported))
        let failure = try #require(throws: UpstreamFailure.self) { try assembler.receive(writer.bytes.span.bytes) }
        #expect(failure.code == code && failure.kind == .refused)
    }

    @Test func `a large event that cannot be written to the disk ends the dump`() throws {
        var start = fixture.assemblerStart()
        start.spoolDirectory = fixture.directory + "/missing"
        var assembler = DumpAssembler(start)
        var file = SourceFile("b.000001")
        let events = [file.format()] + file.transaction(1, rowBytes: [DumpAssembler.maxEventBytesInMemory + 5])
        let bytes = SourceStream.packets([SourceStream.artificialRotate("b.000001")] + events.map(\.bytes))
        let failure = try #require(throws: UpstreamFailure.self) {
            for begin in stride(from: 0, to: bytes.count, by: 512 << 10) {
                try assembler.receive(bytes.span.bytes.extracting(begin..<min(bytes.count, begin + 512 << 10)))
            }
        }
        #expect(failure.code == "spool")
    }
}

extension UpstreamTests {
    @Test(arguments: [true, false]) func `only a leader warns of another replica with the cluster's UUID`(leads: Bool) async throws {
        let fixture = try LogFixture()
        let lines = Mutex<[String]>([])
        let upstream = try makeUpstream(
            fixture, MultiThreadedEventLoopGroup.singleton.next(), confirm: { _, completion in completion(leads) },
            onLog: { line in lines.withLock { $0.append(line) } })
        var settings = UpstreamSettings()
        settings.urls = ["mysql://r@127.0.0.1:1"]
        upstream.settingsChanged(settings)
        try await upstream.loop.submit { upstream.recordFailure(0, .refused(.upstreamSameServerUUID, "another replica", hint: "")) }.get()
        #expect(lines.withLock { $0.contains("another replica") } == leads)
        upstream.stop()
        try await upstream.loop.submit {}.get()
    }

    @Test(.timeLimit(.minutes(5))) func `an upstream whose stored address cannot be used is reported`() async throws {
        let fixture = try LogFixture()
        let upstream = try makeUpstream(fixture, MultiThreadedEventLoopGroup.singleton.next())
        var settings = UpstreamSettings()
        settings.urls = ["db1"]
        upstream.settingsChanged(settings)
        upstream.ingestTermChanged(1)
        try await wait { upstream.status.failures.map(\.code) == ["settings"] }
        upstream.stop()
        try await upstream.loop.submit {}.get()
    }

    @Test(.timeLimit(.minutes(5))) func `a server that another one has replaced under its address is left, and the reason is reported`()
        async throws
    {
        let fixture = try LogFixture()
        let upstream = try makeUpstream(fixture, MultiThreadedEventLoopGroup.singleton.next(), probeInterval: .milliseconds(10))
        var source = ScriptedSource()
        source.executed = "\(SourceFile.source):1-5"
        let port = try await SourcePort(source)
        var settings = UpstreamSettings()
        settings.urls = [port.url]
        upstream.settingsChanged(settings)
        upstream.ingestTermChanged(1)
        try await wait { upstream.status.state == .running }
        let other = "4e11fa47-71ca-11e1-9e33-c80aa9429562"
        port.change { source in
            source.serverUUID = other
            source.executed += ",\(other):1-3"
        }
        // Consensus does not allow the next connection yet.
        try await wait { upstream.status.failures.map(\.code) == ["moved"] }
        upstream.stop()
        try await upstream.loop.submit {}.get()
        try await port.close()
    }

    @Test func `settings with which a semi-synchronous primary loses commits are reported`() throws {
        let upstream = try makeUpstream(try LogFixture(), MultiThreadedEventLoopGroup.singleton.next())
        func problem(timeout: String) throws -> UpstreamFailure? {
            let variables = [("rpl_semi_sync_source_enabled", "ON"), ("rpl_semi_sync_source_timeout", timeout)]
            return upstream.semiSyncWarning(
                try #require(SemiSyncSettings(variables.map { UpstreamVariables.Variable(name: $0.0, value: $0.1) })))
        }
        #expect(try problem(timeout: "4294967295") == nil)
        let found = try #require(try problem(timeout: "10000"))
        #expect(found.code == "semi_sync" && found.hint.contains("rpl_semi_sync_source_timeout = 4294967295"))
    }

    @Test func `advice for an upstream that is a registered server names only commands that are possible then`() throws {
        let gtid = try GTID(parsing: "00000000-0000-0000-0000-0000000000a1:7")
        let lost = UpstreamFailure.differentTransaction(gtid)
        #expect(lost.hint.contains("upstream set") && lost.hint(forPrimary: "db1").hasSuffix("kingbus-ctl failover"))
        let refused = UpstreamFailure.refused(.upstreamAccessDenied, "", hint: "Set the right password with kingbus-ctl upstream set URL")
        #expect(refused.hint(forPrimary: "db1").contains("kingbus-ctl servers add db1 URL --password-file FILE"))
        #expect(refused.hint(forPrimary: "db1").contains("SET sql_log_bin = 0"))
        #expect(UpstreamFailure.retry(.upstreamSilent, "").hint(forPrimary: "db1") == "Kingbus keeps retrying.")
    }
}
