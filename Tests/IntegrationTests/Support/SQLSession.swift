import Glibc
import TestSupport

/// A session of a user without a password on a MySQL server. It replaces the stock client, because the start of a program takes longer than most
/// statements. It blocks its thread.
struct SQLSession: ~Copyable {
    /// CLIENT_ LONG_PASSWORD, PROTOCOL_41, TRANSACTIONS, SECURE_CONNECTION, MULTI_STATEMENTS, MULTI_RESULTS and PLUGIN_AUTH.
    private static let capabilities: UInt32 = 0x1 | 0x200 | 0x2000 | 0x8000 | 0x1_0000 | 0x2_0000 | 0x8_0000
    /// utf8mb4_0900_ai_ci, and utf8mb4_general_ci for MySQL 5.7, which would take its default for a number that it does not know.
    private static let collations: (new: UInt8, old: UInt8) = (255, 45)
    /// The first byte of a request to log in with another plugin.
    private static let pluginSwitch: UInt8 = 0xfe
    /// SERVER_MORE_RESULTS_EXISTS
    private static let moreResults: UInt8 = 8
    /// Bytes of a packet that the next one continues.
    private static let fullPacketBytes = (1 << 24) - 1

    private let descriptor: Int32
    private var deadline: Duration
    private var end: ContinuousClock.Instant
    private var received: [UInt8] = []
    /// The number of bytes at the start of `received` that belong to packets which were already read.
    private var taken = 0

    /// Runs statements, up to the first that fails, and returns the rows of all their results, by columns. NULL reads `NULL`.
    ///
    /// - Parameters:
    ///   - host: an IPv4 address.
    ///   - space: the network from which it connects.
    ///   - deadline: for all of them together. The server may go on with a statement that is given up.
    /// - Throws: `CommandFailed` with the server's error, or `TimedOut`.
    static func run(
        _ sql: String, as user: String = "root", host: String, port: Int, in space: NetworkNamespace?, within deadline: Duration
    ) throws -> [[String]] {
        var session = try open(as: user, host: host, port: port, in: space, within: deadline)
        return try session.query(sql)
    }

    /// Logs in, for a client that keeps its connection.
    static func open(as user: String, host: String, port: Int, in space: NetworkNamespace?, within deadline: Duration) throws -> SQLSession
    {
        let open = { socket(AF_INET, tcpSocket, 0) }
        var session = SQLSession(try space?.inside(open) ?? open(), within: deadline)
        try session.logIn(user, host, port)
        return session
    }

    /// Runs statements as ``run(_:as:host:port:in:within:)`` does. After an error, the session cannot be used.
    mutating func query(_ sql: String, within deadline: Duration) throws -> [[String]] {
        (self.deadline, end) = (deadline, .now + deadline)
        return try query(sql)
    }

    private init(_ descriptor: Int32, within deadline: Duration) {
        self.descriptor = descriptor
        self.deadline = deadline
        end = ContinuousClock.now + deadline
    }

    deinit { close(descriptor) }

    private mutating func logIn(_ user: String, _ host: String, _ port: Int) throws {
        var address = SocketAddress(UInt32(bigEndian: inet_addr(host)), UInt16(port))
        // Without a limit, the kernel would try to connect to a silent host for minutes.
        var limit = timeval(tv_sec: Int((deadline / .seconds(1)).rounded(.up)), tv_usec: 0)
        setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        guard address.with({ connect(descriptor, $0, $1) }) == 0 else {
            if errno == EINPROGRESS { throw TimedOut("a connection to \(host):\(port)", deadline) }
            throw CommandFailed(description: "no server listens on port \(port)")
        }
        // The greeting has the server's version after one byte.
        let collation = try nextPacket().dropFirst().starts(with: "5.".utf8) ? Self.collations.old : Self.collations.new
        var response = withUnsafeBytes(of: Self.capabilities.littleEndian) { [UInt8]($0) }
        response += [0, 0, 0, 0x40, collation] + [UInt8](repeating: 0, count: 23)
        response += Array("\(user)\0\0caching_sha2_password\0".utf8)
        try send(response, sequence: 1)
        var answer = try nextPacket()
        if answer[0] == Self.pluginSwitch {
            try send([], sequence: 3)
            answer = try nextPacket()
        }
        guard answer[0] == 0 else { throw CommandFailed(description: "\(user) needs a password on port \(port)") }
    }

    private mutating func query(_ sql: String) throws -> [[String]] {
        try send([3] + Array(sql.utf8), sequence: 0)
        var rows: [[String]] = []
        var status: UInt8
        repeat {
            var head = try nextPacket()[...]
            let columns = Self.takeInteger(&head) ?? 0
            if columns > 0 {
                // The definitions of the columns, and the packet that ends them.
                for _ in 0...columns { _ = try nextPacket() }
                var packet = try nextPacket()
                while packet[0] != 0xfe || packet.count > 8 {
                    rows.append(Self.fields(packet[...]))
                    packet = try nextPacket()
                }
                status = packet[3]
            } else {
                // The number of changed rows, and the last insert ID.
                for _ in 1...2 { _ = Self.takeInteger(&head) }
                status = head.first ?? 0
            }
        } while status & Self.moreResults != 0
        return rows
    }

    private static func fields(_ row: ArraySlice<UInt8>) -> [String] {
        var rest = row
        var fields: [String] = []
        while !rest.isEmpty {
            let count = takeInteger(&rest)
            fields.append(count.map { String(decoding: rest.prefix($0), as: UTF8.self) } ?? "NULL")
            rest = rest.dropFirst(count ?? 0)
        }
        return fields
    }

    /// Takes a length-encoded integer; nil stands for NULL.
    private static func takeInteger(_ bytes: inout ArraySlice<UInt8>) -> Int? {
        let first = bytes.popFirst() ?? 0
        guard first > 0xfa else { return Int(first) }
        let count = [0xfc: 2, 0xfd: 3, 0xfe: 8][first] ?? 0
        defer { bytes = bytes.dropFirst(count) }
        return count == 0 ? nil : bytes.prefix(count).reversed().reduce(0) { $0 << 8 | Int($1) }
    }

    // MARK: - Packets

    private func send(_ payload: [UInt8], sequence: UInt8) throws {
        guard payload.count < Self.fullPacketBytes else { throw CommandFailed(description: "\(payload.count) bytes of SQL need a file") }
        let packet = withUnsafeBytes(of: UInt32(payload.count).littleEndian) { [UInt8]($0.prefix(3)) } + [sequence] + payload
        var rest = packet[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.send(descriptor, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL)) }
            guard count > 0 else { throw CommandFailed(description: "the server has closed the connection") }
            rest = rest.dropFirst(count)
        }
    }

    /// The payload of the next packet, which is not empty.
    ///
    /// - Throws: `CommandFailed` if it is an error.
    private mutating func nextPacket() throws -> [UInt8] {
        var payload: [UInt8] = []
        var count = 0
        repeat {
            let head = try take(4)
            count = Int(head[0]) | Int(head[1]) << 8 | Int(head[2]) << 16
            payload += try take(count)
        } while count == Self.fullPacketBytes
        guard let first = payload.first, first != 0xff else {
            throw CommandFailed(description: "the server refuses: \(String(decoding: payload.dropFirst(3), as: UTF8.self))")
        }
        return payload
    }

    private mutating func take(_ count: Int) throws -> [UInt8] {
        if received.count - taken < count {
            received.removeFirst(taken)
            taken = 0
            while received.count < count { try receive() }
        }
        defer { taken += count }
        return Array(received[taken..<taken + count])
    }

    private mutating func receive() throws {
        var waiting = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
        let left = (end - ContinuousClock.now) / .milliseconds(1)
        guard left > 0, poll(&waiting, 1, Int32(left.rounded(.up))) != 0 else { throw TimedOut("the answer to SQL", deadline) }
        let bytes = [UInt8](unsafeUninitializedCapacity: 64 << 10) { buffer, count in
            count = max(0, recv(descriptor, buffer.baseAddress, buffer.count, 0))
        }
        guard !bytes.isEmpty else { throw CommandFailed(description: "the server has closed the connection") }
        received += bytes
    }
}
