import Common
import MySQLWire
import NIOCore
import Networking

/// A connection of a command-line tool to a MySQL or MariaDB server, or to a Kingbus node. One plain thread uses it, and waits for answers.
///
///     let connection = try MySQLConnection(to: MySQLURL(parsing: "mysql://repl@db1:3306"), password: password)
///     let result = try connection.query("SELECT @@server_id")
///     print(result.text(row: 0, column: 0) ?? "NULL")
///
/// The connection closes when the last reference to it is released.
package final class MySQLConnection {
    package struct Options: Sendable {
        /// The time limit for connecting, which begins after the lookup of the host's name. The login has the same time again.
        package var connectTimeoutMilliseconds: UInt64 = 10_000
        /// See ``Connector/lookupTimeout``.
        package var lookupTimeout: TimeAmount = Connector.defaultLookupTimeout
        /// The time limit for the whole answer to a query.
        package var answerTimeoutMilliseconds: UInt64 = 60_000
        /// The most bytes that the answer to a query may have.
        package var maxResultBytes = 64 << 20
        /// What the server shows about the connection (`program_name` in performance_schema.session_connect_attrs).
        package var programName = "kingbus"
        /// Whether the answer to an UPDATE counts all rows that it finds, and not only those that it changes.
        package var countsFoundRows = false
        /// Called when the server's first packet arrives: its greeting, or an error. The login can still fail.
        package var onGreeting: @Sendable () -> Void = {}
        /// If it is set, the greeting has this time limit, and the rest of the login has that of an answer.
        package var greetingTimeoutMilliseconds: UInt64?
        /// If it is set, the connection fails as ``ClientError/Code/unreachable`` once the server's machine has acknowledged no packet for this
        /// long. A server that is only busy or stopped is not affected, because its kernel answers.
        package var linkTimeoutMilliseconds: UInt64?
        /// Ends the login, and all later waiting, from another thread.
        package var stopper: Stopper?
        /// If it is set, the connection goes to this Unix socket, and not to the URL's host.
        package var socketPath: String?
        /// The size of the kernel's buffer for received bytes. By default it grows to many megabytes, which a server fills before it
        /// notices that a dump is not read any more.
        package var receiveBufferBytes: Int?

        package init() {}
    }

    /// Ends a connection, and all waiting for it, from another thread.
    package struct Interrupter: Sendable {
        fileprivate let channel: ServerChannel?

        /// A thread that waits now or later gets the error ``ClientError/Code/interrupted``.
        package func interrupt() { channel?.interrupt() }
    }

    /// The version in the server's greeting.
    package var serverVersion: String { standIn?.serverVersion ?? handshake.serverVersion }
    /// Whether the account has the plugin mysql_native_password.
    package var hasNativePassword: Bool { standIn == nil && handshake.plugin == .nativePassword }
    package var isMariaDB: Bool { serverVersion.lowercased().contains("mariadb") }
    /// The connection's number on the server.
    package var connectionID: UInt32 { standIn?.connectionID ?? handshake.connectionID }
    /// Whether the connection is encrypted.
    package private(set) var isEncrypted = false
    /// The server's certificate; nil if the URL does not verify it.
    package private(set) var certificate: PeerCertificate?
    /// The server's certificates in DER, its own first; empty without TLS. If the URL verifies them, it has only that one.
    package private(set) var chain: [[UInt8]] = []
    /// `host:port`.
    package var endpoint: String { channel?.endpoint ?? HostPort(host: url.host, port: url.port).description }
    package var interrupter: Interrupter { Interrupter(channel: channel) }
    /// Nil unless the connection uses TCP.
    package var link: ServerLink? { channel?.link }

    /// The time limit for the whole answer to a query, from ``Options`` at first.
    package var answerTimeoutMilliseconds: UInt64

    /// The compressed packets of a server are collected until they hold so many bytes.
    private static let joinedBytes = 256 << 10

    /// Nil if there is a stand-in.
    private var channel: ServerChannel?
    private let standIn: (any ServerStandIn)?
    /// The command that the stand-in is to answer next.
    private var begun: ClientCommand?
    private let url: MySQLURL
    private let options: Options
    private var handshake: ClientHandshake
    private var parser = PacketParser()
    /// Whether an answer has not come in time, and whether another request has been sent since. The late answer would be taken for its own.
    private var (isAnswerOverdue, isOutOfStep): (Bool, Bool) = (false, false)
    /// Nil if packets are not compressed.
    private var compressor: PacketCompressor?

    /// Connects and logs in.
    ///
    /// - Parameters:
    ///   - url: the password in it is not used; see ``Credentials``.
    ///   - password: nil for none.
    package init(to url: MySQLURL, password: SecretBytes?, options: Options = Options()) throws(ClientError) {
        standIn = try ServerStandIns.provider.get()?(url, password, options).get()
        self.url = url
        self.options = options
        answerTimeoutMilliseconds = options.answerTimeoutMilliseconds
        var configuration = url.loginConfiguration(password: password ?? SecretBytes([]))
        configuration.attributes = [HandshakeResponse.Attribute(name: "program_name", value: options.programName)]
        configuration.countsFoundRows = options.countsFoundRows
        handshake = ClientHandshake(configuration)
        guard standIn == nil else { return }
        channel = try ServerChannel(to: url, options: options)
        do {
            while try !logIn(until: .inMilliseconds(options.connectTimeoutMilliseconds)) {
                channel?.close()
                configuration.compression = .zstd
                handshake = ClientHandshake(configuration)
                parser = PacketParser()
                (isEncrypted, chain) = (false, [])
                channel = try ServerChannel(to: url, options: options)
            }
        } catch {
            channel?.close()
            throw handshake.isWithholding ? url.newIssuerError(chain) : error
        }
        parser.maxPayloadBytes = options.maxResultBytes
    }

    deinit { channel?.close() }

    /// Lets the connection outlive a network that is silent while it is idle. Otherwise the kernel probes it, and gives it up.
    package func stopProbing() { channel?.stopProbing() }

    // MARK: - Questions

    /// Sends one statement and waits for its answer. The result of a statement without rows has no columns.
    ///
    /// - Throws: ``ClientError``, with the code `server` if the server refuses the statement. The connection can then still be used.
    @discardableResult
    package func query(_ sql: String) throws(ClientError) -> ResultSet {
        switch try answer(to: sql) {
        case .ok: return ResultSet(columns: [])
        case .rows(let result): return result
        case .refused(let packet): throw ClientError(packet, at: endpoint)
        }
    }

    /// Like ``query(_:)``, but returns the server's error as it was sent.
    package func answer(to sql: String) throws(ClientError) -> Answer {
        begin(sql)
        return try answer()
    }

    /// Sends a statement that returns no rows, and does not wait for it; see ``hasEnded(withinMilliseconds:)``.
    package func begin(_ sql: String) { send(.query(Array(sql.utf8))) }

    /// Waits for the statement of ``begin(_:)``.
    ///
    /// - Returns: false if it still runs. This can then be called again.
    /// - Throws: ``ClientError``, with the code `server` if the server refuses the statement.
    package func hasEnded(withinMilliseconds milliseconds: UInt64) throws(ClientError) -> Bool {
        let usual = exchange(&answerTimeoutMilliseconds, with: milliseconds)
        defer { answerTimeoutMilliseconds = usual }
        do throws(ClientError) {
            if case .refused(let packet) = try answer() { throw ClientError(packet, at: endpoint) }
            return true
        } catch {
            guard error.code == .silent else { throw error }
            return false
        }
    }

    /// The answer of a server to a statement.
    package enum Answer: Hashable, Sendable {
        case ok(OKPacket)
        case rows(ResultSet)
        case refused(ErrorPacket)
    }

    /// Sends several statements without waiting in between, and then waits for the answer to each.
    ///
    /// The server executes all of them, even those after one that it refuses. Statements that depend on each other belong into one
    /// transaction, with autocommit off.
    ///
    /// - Parameter take: gets the index of a statement in the batch and its answer, in order.
    /// - Throws: ``ClientError`` if an answer does not come. It is then not known whether that statement and the later ones were executed.
    package func run(_ batch: borrowing StatementBatch, _ take: (Int, Answer) -> Void) throws(ClientError) {
        try run(batch, streamingFrom: .max, takeRow: { _, _ in }, take)
    }

    /// Like ``run(_:_:)``, but the rows of some answers are not kept in memory.
    ///
    /// - Parameters:
    ///   - first: the index of the first statement whose rows go to `takeRow` while they arrive. Its answer and the later ones have no rows.
    ///   - takeRow: gets the index of a statement and one row.
    package func run(
        _ batch: borrowing StatementBatch, streamingFrom first: Int, takeRow: (Int, [[UInt8]?]) -> Void, _ take: (Int, Answer) -> Void
    ) throws(ClientError) {
        if let standIn { return try standIn.run(batch, streamingFrom: first, takeRow: takeRow, take) }
        isOutOfStep = isOutOfStep || isAnswerOverdue
        transmit(batch.packets)
        for (index, sequence) in batch.sequences.enumerated() {
            parser.nextSequence = sequence
            take(index, try answer(isStreamed: index >= first) { takeRow(index, $0) })
        }
    }

    /// Waits for the answer to the first statement that has not been answered.
    private func answer(isStreamed: Bool = false, takeRow: ([[UInt8]?]) -> Void = { _ in }) throws(ClientError) -> Answer {
        if let standIn, case .query(let statement)? = begun.take() { return try standIn.answer(to: statement) }
        guard !isOutOfStep else { throw ClientError(.silent, at: endpoint, "the server has not responded to an earlier statement in time") }
        isAnswerOverdue = false
        var response = QueryResponse(capabilities: handshake.capabilities, maxResultBytes: options.maxResultBytes)
        let deadline = MonotonicTime.inMilliseconds(answerTimeoutMilliseconds)
        while true {
            let payload: [UInt8]
            do { payload = try nextPayload(until: deadline) } catch {
                isAnswerOverdue = error.code == .silent
                throw error
            }
            switch response.receive(payload.span.bytes) {
            case .wait: if isStreamed, let row = response.takeRow() { takeRow(row) }
            case .ok(let packet): return .ok(packet)
            case .rows(let result): return .rows(result)
            case .error(let packet): return .refused(packet)
            case .fail(let error): throw ClientError(.malformed, at: endpoint, "malformed response to a query: \(error)")
            }
        }
    }

    /// Sends a command. The caller reads the answer.
    func send(_ command: ClientCommand) {
        guard standIn == nil else { return begun = command }
        isOutOfStep = isOutOfStep || isAnswerOverdue
        parser.nextSequence = 0
        write(command.encoded())
    }

    /// Returns the bytes that were received and not read yet, because another reader takes what follows the command of a dump.
    func takeUnread() -> [UInt8] { parser.takeUnscanned() }

    // MARK: - Login

    /// - Returns: false if the server takes only compressed connections: another one must ask for that.
    private func logIn(until end: MonotonicTime) throws(ClientError) -> Bool {
        options.stopper?.watch(self)
        var deadline = options.greetingTimeoutMilliseconds.map(MonotonicTime.inMilliseconds) ?? end
        while true {
            let payload: [UInt8]
            do {
                payload = try nextPayload(until: deadline)
            } catch {
                guard error.badCertificate == nil else { throw error }
                let what =
                    handshake.state == .awaitingGreeting
                    ? "no MySQL handshake was received" : "the connection was lost during login"
                throw ClientError(error.code, at: endpoint, "\(what): \(error.reason)", hint: error.hint)
            }
            if handshake.state == .awaitingGreeting {
                options.onGreeting()
                if options.greetingTimeoutMilliseconds != nil { deadline = .inMilliseconds(answerTimeoutMilliseconds) }
            }
            var action = handshake.receive(payload.span.bytes)
            if case .startTLS(let request) = action {
                guard parser.bufferedByteCount == 0 else {
                    throw ClientError(.malformed, at: endpoint, "the server sent unexpected data before the TLS handshake")
                }
                (certificate, chain) = try channel?.startTLS(framed(request), until: deadline) ?? (nil, [])
                isEncrypted = true
                action = url.continueLogin(&handshake, after: chain)
            }
            switch action {
            case .send(let payload): write(payload)
            case .sendSecret(let secret): secret.withBytes { write(Array($0)) }
            case .wait, .startTLS: break
            case .done:
                if let compression = handshake.compression {
                    compressor = PacketCompressor(compression)
                    parser.checksSequence = false
                }
                return true
            case .fail(let failure):
                if failure.code == .compressionRequired { return false }
                throw refusal(failure)
            }
        }
    }

    private func refusal(_ failure: HandshakeFailure) -> ClientError {
        switch failure.code {
        case .refused(.accessDenied):
            ClientError(
                .refused(.accessDenied), at: endpoint,
                "the server rejected the login of '\(url.user)': \(failure.reason)",
                hint: "check the user and the password (--password-file, MYSQL_PWD or ~/.my.cnf)",
                needsCertificate: failure.needsCertificate)
        case .refused(let code): ClientError(.refused(code), at: endpoint, "the server rejected the connection: \(failure.reason)")
        case .tlsUnavailable:
            ClientError(.tls, at: endpoint, failure.reason, hint: "enable TLS on the server, or use ssl-mode=disabled in a trusted network")
        case .unsupported, .compressionRequired:
            ClientError(
                .unsupported, at: endpoint, "the login of '\(url.user)' failed: \(failure.reason)",
                hint: "check the user name: for an unknown user, MySQL may request any authentication plugin")
        case .malformed, .unexpected, .encryption:
            ClientError(.malformed, at: endpoint, "the login failed: \(failure.reason)", hint: "check that this is a MySQL server's port")
        }
    }

    // MARK: - Packets

    func nextPayload(until deadline: MonotonicTime) throws(ClientError) -> [UInt8] {
        while true {
            do throws(PacketError) {
                if let payload = try parser.nextPayload() { return payload }
            } catch {
                throw ClientError(.malformed, at: endpoint, "the server does not speak the MySQL protocol: \(error)")
            }
            let chunk = try receive(until: deadline)
            chunk.withUnsafeReadableBytes { parser.feed(RawSpan(_unsafeBytes: $0)) }
        }
    }

    /// Waits for the next bytes of the stream of packets. Returns none if a compressed packet is not complete yet.
    func receive(until deadline: MonotonicTime) throws(ClientError) -> ByteBuffer {
        if let standIn, let command = begun.take() { return ByteBuffer(bytes: try standIn.dump(command)) }
        guard let channel else { throw ClientError(.closed, at: endpoint, "the stand-in has nothing more to send") }
        guard let compressor else { return try channel.read(until: deadline) }
        if !compressor.hasPacket {
            let chunk = try channel.read(until: deadline)
            chunk.withUnsafeReadableBytes { compressor.feed(RawSpan(_unsafeBytes: $0)) }
        }
        do throws(CodecError) { return ByteBuffer(bytes: try compressor.next(joining: Self.joinedBytes) ?? []) } catch {
            throw ClientError(.malformed, at: endpoint, error.reason)
        }
    }

    /// Whether ``receive(until:)`` would wait.
    var isIdle: Bool { channel?.isIdle != false && compressor?.hasPacket != true }
    var isCompressed: Bool { compressor != nil }

    private func write(_ payload: [UInt8]) { transmit(framed(payload)) }

    private func transmit(_ packets: [UInt8]) { channel?.write(compressor?.pack(commands: packets.span.bytes) ?? packets) }

    private func framed(_ payload: [UInt8]) -> [UInt8] {
        var writer = PacketWriter(sequence: parser.nextSequence)
        writer.append(payload)
        parser.nextSequence = writer.sequence
        return writer.bytes
    }
}

extension PacketParser {
    /// A copy of the next complete payload, or nil until more bytes are fed.
    mutating func nextPayload() throws(PacketError) -> [UInt8]? {
        guard let range = try next() else { return nil }
        return payload(range).array
    }
}

extension ClientError {
    /// The error of a server as an answer to a command.
    package init(_ packet: ErrorPacket, at endpoint: String) {
        let isDenied = packet.code == .specificAccessDenied || packet.code == .accessDenied
        self.init(
            .server(packet.code), at: endpoint, "the server returned an error: \(packet.message) (error \(packet.code.rawValue))",
            hint: isDenied ? "grant the privileges: GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO the user" : nil)
    }
}
