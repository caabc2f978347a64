import Common
import Foundation
import Glibc
import MySQLWire
import TestSupport

/// A client that logs in with canal's capabilities, and keeps everything that a tool can see of an answer. It blocks its thread.
final class RecordingClient: @unchecked Sendable {  // One task uses it at a time.
    enum Answer: Hashable {
        case ok
        case rows(ResultSet)
        case error(ErrorPacket)

        var code: UInt16? { if case .error(let error) = self { error.code.rawValue } else { nil } }
        var rows: [[String]] {
            guard case .rows(let result) = self else { return [] }
            return result.rows.indices.map { row in result.columns.indices.map { result.text(row: row, column: $0) ?? "NULL" } }
        }
    }

    /// CLIENT_ LONG_PASSWORD, LONG_FLAG, PROTOCOL_41, INTERACTIVE, TRANSACTIONS, SECURE_CONNECTION, MULTI_STATEMENTS and PLUGIN_AUTH.
    private static let capabilities = CapabilityFlags(rawValue: 0x1 | 0x4 | 0x200 | 0x400 | 0x2000 | 0x8000 | 0x1_0000 | 0x8_0000)
    private static let timeoutSeconds = 120

    private let descriptor = socket(AF_INET, tcpSocket, 0)
    /// It checks the sequence numbers.
    private var parser = PacketParser()

    /// - Parameter password: it must be empty for a MySQL server, which would ask for it again.
    init(port: Int, user: String, password: String = "") throws {
        var timeout = timeval(tv_sec: Self.timeoutSeconds, tv_usec: 0)
        setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size))
        var address = SocketAddress(INADDR_LOOPBACK, UInt16(port))
        guard address.with({ connect(descriptor, $0, $1) }) == 0 else {
            throw CommandFailed(description: "no server listens on port \(port)")
        }
        let payload = try nextPayload()
        let greeting = try HandshakeV10(decoding: payload.span.bytes)
        guard greeting.capabilities.contains(.multiStatements), let plugin = AuthPlugin(rawValue: greeting.plugin) else {
            throw CommandFailed(description: "the greeting is \(greeting)")
        }
        let proof = password.isEmpty ? [] : plugin.scramble(SecretBytes(Array(password.utf8)), nonce: try Nonce(greeting.nonce))
        // utf8mb4_general_ci
        let response = HandshakeResponse(
            capabilities: Self.capabilities, maxPacketBytes: 1 << 24, collation: 45, user: user, authResponse: proof, database: "",
            plugin: plugin.rawValue, attributes: [])
        send(response.encoded())
        var answer = try nextPayload()
        // The mark of a fast login with caching_sha2_password.
        if answer == [1, 3] { answer = try nextPayload() }
        guard answer.first == OKPacket.header else { throw CommandFailed(description: "\(user) cannot log in at port \(port): \(answer)") }
        parser.maxPayloadBytes = .max
    }

    deinit { close(descriptor) }

    /// The answer to a query with one statement.
    func ask(_ sql: String) throws -> Answer {
        let answers = try askAll(sql)
        guard answers.count == 1 else { throw CommandFailed(description: "\(sql) has \(answers.count) answers") }
        return answers[0]
    }

    func askAll(_ sql: String) throws -> [Answer] {
        send(.query(Array(sql.utf8)))
        return try answers()
    }

    /// The answers to the query that was sent last.
    func answers() throws -> [Answer] {
        var answers: [Answer] = []
        while true {
            let (answer, status) = try nextAnswer()
            answers.append(answer)
            if !status.contains(.moreResultsExist) { return answers }
        }
    }

    func send(_ command: ClientCommand) {
        parser.nextSequence = 0
        send(command.encoded())
    }

    /// Whether the server has closed the connection, and nothing is left to read. It does not wait.
    var isClosed: Bool {
        var byte: UInt8 = 0
        return recv(descriptor, &byte, 1, Int32(MSG_PEEK) | Int32(MSG_DONTWAIT)) == 0
    }

    private func nextAnswer() throws -> (Answer, StatusFlags) {
        let head = try nextPayload()
        if head[0] == ErrorPacket.header { return (.error(try ErrorPacket(decoding: head.span.bytes)), []) }
        if head[0] == OKPacket.header { return (.ok, try OKPacket(decoding: head.span.bytes, capabilities: Self.capabilities).status) }
        var response = QueryResponse(capabilities: Self.capabilities)
        _ = response.receive(head.span.bytes)
        while true {
            var payload = try nextPayload()
            if payload[0] == ErrorPacket.header { return (.error(try ErrorPacket(decoding: payload.span.bytes)), []) }
            var status: StatusFlags = []
            // The product's reader refuses a second result.
            if EOFPacket.isEOF(payload.span.bytes, capabilities: Self.capabilities) {
                status = try EOFPacket(decoding: payload.span.bytes, capabilities: Self.capabilities).status
                payload = EOFPacket().encoded(for: Self.capabilities)
            }
            switch response.receive(payload.span.bytes) {
            case .wait: continue
            case .rows(let result): return (.rows(result), status)
            case let other: throw CommandFailed(description: "the answer is \(other)")
            }
        }
    }

    private func send(_ payload: [UInt8]) {
        var writer = PacketWriter(sequence: parser.nextSequence)
        writer.append(payload)
        parser.nextSequence = writer.sequence
        _ = Glibc.send(descriptor, writer.bytes, writer.bytes.count, Int32(MSG_NOSIGNAL))
    }

    private static func takePayload(from parser: inout PacketParser) throws -> [UInt8]? {
        guard let range = try parser.next() else { return nil }
        return parser.payload(range).array
    }

    func nextPayload() throws -> [UInt8] {
        while true {
            if let payload = try Self.takePayload(from: &parser) { return payload }
            var buffer = [UInt8](repeating: 0, count: 64 << 10)
            let count = recv(descriptor, &buffer, buffer.count, 0)
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { throw CommandFailed(description: "the server does not answer") }
            buffer.removeLast(buffer.count - count)
            parser.feed(buffer.span.bytes)
        }
    }
}
