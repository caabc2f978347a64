import Common
import MySQLWire
import NIOCore

/// A dump that is read like the server's files: their bytes from the magic number on, one file after the other.
///
///     let stream = try DumpStream(DumpRequest(.file("", position: 4), follows: false), on: connection)
///     while let file = try stream.nextFile() {
///         while case let count = try stream.read(into: buffer), count > 0 { … }
///     }
///
/// Heartbeats, and ROTATE events that the server creates for the connection, are left out. If a dump begins inside a file, or leaves out
/// transactions, the positions in the events still are those in the file. Bytes that are not read wait at the server, so that memory is
/// bounded, however large an event is.
package final class DumpStream {
    /// How long the server waits if the dump is not read.
    private static let writeTimeoutSeconds = 86_400

    private enum Pending {
        case none
        case magic(from: Int)
        case chunk(Range<Int>)
        case held(from: Int)
    }

    private let connection: MySQLConnection
    private let request: DumpRequest
    private var decoder = DumpDecoder()
    private var chunk: ByteBuffer
    private var scanned = 0
    /// The reason why the dump ends after the bytes that were returned last.
    private var failure: ClientError?
    private var pending = Pending.none
    private var next: BinlogPosition?
    private var isInFile = false
    private var hasEnded = false
    /// How far the dump was read.
    private(set) var progress: DumpProgress
    /// If this dump continues another one: the place of this dump, until it has reached the place where the other one ended.
    private var approach: Approach?
    /// Bytes of the current event that were read in the other dump.
    private var skipped = 0

    private struct Approach {
        var isInFile = false
        var offset: UInt64 = 0
        var length: UInt64 = 0
    }

    /// Asks for the dump. The connection belongs to the stream from now on.
    ///
    /// - Throws: ``ClientError`` if the server refuses a command before the dump. If it refuses the dump, the first read throws.
    package convenience init(_ request: DumpRequest, on connection: MySQLConnection) throws(ClientError) {
        try self.init(request, on: connection, after: nil)
    }

    /// - Parameter earlier: an earlier dump of the same server. This one continues it, and leaves out what it has returned.
    init(_ request: DumpRequest, on connection: MySQLConnection, after earlier: DumpStream?) throws(ClientError) {
        self.connection = connection
        self.request = request
        if let earlier, earlier.progress.file != nil {
            progress = earlier.progress
            approach = Approach()
            isInFile = earlier.isInFile
            file = earlier.file
        } else if case .gtids(let set) = request.start {
            progress = DumpProgress(base: set)
        } else {
            progress = DumpProgress(base: nil)
        }
        let command: ClientCommand
        do { command = try request.command } catch { throw ClientError(.unsupported, at: connection.endpoint, error.reason) }
        try Self.prepare(request, on: connection)
        connection.send(command)
        chunk = ByteBuffer(bytes: connection.takeUnread())
        decoder.checksSequence = !connection.isCompressed
    }

    private static func prepare(_ request: DumpRequest, on connection: MySQLConnection) throws(ClientError) {
        let heartbeat = request.heartbeatMilliseconds * 1_000_000
        try connection.query("SET @master_heartbeat_period = \(heartbeat), @source_heartbeat_period = \(heartbeat)")
        // Servers before 5.6 have neither the variable nor checksums.
        try allowing(.unknownSystemVariable) { () throws(ClientError) in
            try connection.query(
                "SET @master_binlog_checksum = @@global.binlog_checksum, @source_binlog_checksum = @@global.binlog_checksum")
        }
        try allowing(.unknownSystemVariable) { () throws(ClientError) in
            try connection.query("SET SESSION net_write_timeout = \(writeTimeoutSeconds)")
        }
        guard connection.isMariaDB else { return }
        try connection.query("SET @mariadb_slave_capability = 4")
        guard case .mariaDB(let position) = request.start else { return }
        try connection.query("SET @slave_connect_state = '\(position)'")
        try connection.query("SET @slave_gtid_strict_mode = 0")
        try connection.query("SET @slave_gtid_ignore_duplicates = 0")
    }

    private static func allowing(_ code: ErrorCode, _ body: () throws(ClientError) -> Void) throws(ClientError) {
        do { try body() } catch { if error.code != .server(code) { throw error } }
    }

    /// Whether a read would have to wait for the server.
    package var isIdle: Bool {
        if case .none = pending {
            return failure == nil && next == nil && !hasEnded && scanned == chunk.readableBytes && connection.isIdle
        }
        return false
    }

    /// Ends the waiting of this stream's thread. Another thread calls this.
    package var interrupter: MySQLConnection.Interrupter { connection.interrupter }

    /// Skips the rest of the current file and moves to the next one. Returns the position of its first event, or nil at the end of a dump
    /// that does not follow.
    package func nextFile() throws(ClientError) -> BinlogPosition? {
        pending = .none
        while next == nil {
            if hasEnded { return nil }
            if try advance() { pending = .none } else { try receive() }
        }
        defer { next = nil }
        isInFile = true
        pending = .magic(from: 0)
        return next
    }

    /// Reads as many bytes of the current file as are there and fit. It only waits for the first one.
    ///
    /// - Returns: 0 at the end of the file.
    package func read(into target: UnsafeMutableRawBufferPointer) throws(ClientError) -> Int {
        var count = 0
        while count < target.count, isInFile {
            let copied = copyPending(into: UnsafeMutableRawBufferPointer(rebasing: target[count...]))
            count += copied
            if copied > 0 { continue }
            if next != nil || hasEnded {
                // The bytes that were received come first.
                if count == 0 { isInFile = false }
                break
            }
            let isAdvanced: Bool
            do { isAdvanced = try advance() } catch {
                // The bytes before it were counted when they were returned.
                guard count > 0 else { throw error }
                failure = error
                break
            }
            if !isAdvanced {
                if count > 0 { break }
                try receive()
            }
        }
        return count
    }

    private func copyPending(into target: UnsafeMutableRawBufferPointer) -> Int {
        switch pending {
        case .none: return 0
        case .magic(let start):
            let count = BinlogMagic.plain[start...].withUnsafeBytes { Self.copy($0, target) }
            pending = start + count < BinlogMagic.byteCount ? .magic(from: start + count) : .none
            return count
        case .held(let start):
            let count = decoder.held[start...].withUnsafeBytes { Self.copy($0, target) }
            advancePending(by: count)
            return count
        case .chunk(let range):
            let count = chunk.withUnsafeReadableBytes { Self.copy(UnsafeRawBufferPointer(rebasing: $0[range]), target) }
            advancePending(by: count)
            return count
        }
    }

    private static func copy(_ source: UnsafeRawBufferPointer, _ target: UnsafeMutableRawBufferPointer) -> Int {
        let count = min(source.count, target.count)
        target.copyMemory(from: UnsafeRawBufferPointer(rebasing: source[..<count]))
        return count
    }

    /// Takes the next item of the received bytes. Returns false if there is none.
    private func advance() throws(ClientError) -> Bool {
        if let failure {
            self.failure = nil
            throw failure
        }
        let step = chunk.withUnsafeReadableBytes { bytes in
            Result { () throws(DumpDecoder.Failure) in try decoder.next(in: RawSpan(_unsafeBytes: bytes), from: &scanned) }
        }
        switch step {
        case .failure(let failure): throw clientError(failure)
        case .success(.file(let position)): try enter(position)
        case .success(.event(let header, let range)):
            if let range {
                pending = .chunk(range)
            } else {
                pending = .held(from: 0)
            }
            try begin(header)
        case .success(.bytes(let range)):
            pending = .chunk(range)
            try pass()
        case .success(.end):
            guard !request.follows else { throw ClientError(.closed, at: connection.endpoint, "the server ended the binlog dump") }
            hasEnded = true
        case .success(nil): return false
        }
        return true
    }

    private var file: String?

    private func enter(_ position: BinlogPosition) throws(ClientError) {
        if position.file == file {
            if approach != nil { approach = Approach(isInFile: true, offset: position.offset) }
            return
        }
        if approach != nil {
            approach = nil
            guard !progress.isInTransaction else {
                throw ClientError(
                    .malformed, at: connection.endpoint,
                    "the connection was lost inside \(progress.openTransaction), which the server now has in a different "
                        + "file, \(position.file)",
                    hint: "run the command again, with --exclude-gtid for the transactions already read")
            }
        }
        file = position.file
        next = position
        progress.enter(position)
    }

    /// Begins the event of the pending item.
    private func begin(_ header: EventHeader) throws(ClientError) {
        skipped = 0
        if let known = try known(header) {
            if known == Int(header.eventLength) {
                skipped = known
                return dropPending()
            }
            skipped = known
        }
        if skipped == 0 { withPending { progress.begin(header, head: $0) } }
        try pass()
    }

    /// How many bytes of the event an earlier dump has returned; nil if the event is new.
    private func known(_ header: EventHeader) throws(ClientError) -> Int? {
        guard var approach, approach.isInFile else { return nil }
        let length = UInt64(header.eventLength)
        var start = DumpProgress.start(of: header, notBefore: approach.offset + approach.length)
        // The FORMAT_DESCRIPTION event is at the beginning of the file, even if the dump begins later.
        if header.type == .formatDescription { start = BinlogDumpGTIDCommand.firstEventPosition }
        if start >= approach.offset { (approach.offset, approach.length) = (start, length) }
        self.approach = approach
        if start + length <= progress.delivered { return Int(length) }
        self.approach = nil
        if start >= progress.delivered, start == progress.delivered || !progress.isInTransaction { return nil }
        guard start < progress.delivered, length == progress.currentLength else {
            throw ClientError(
                .malformed, at: connection.endpoint,
                "the connection was lost inside \(progress.openTransaction), and the server now has a different transaction in its place")
        }
        return Int(progress.delivered - start)
    }

    /// Counts the pending bytes as read, except those that were read before.
    private func pass() throws(ClientError) {
        let count = pendingCount
        let dropped = min(count, skipped)
        if dropped > 0 {
            skipped -= dropped
            advancePending(by: dropped)
        }
        withPending { progress.pass($0) }
    }

    private var pendingCount: Int {
        switch pending {
        case .none, .magic: 0
        case .held(let start): decoder.held.count - start
        case .chunk(let range): range.count
        }
    }

    private func dropPending() {
        skipped -= pendingCount
        pending = .none
    }

    private func advancePending(by count: Int) {
        switch pending {
        case .none, .magic: break
        case .held(let start): pending = start + count < decoder.held.count ? .held(from: start + count) : .none
        case .chunk(let range): pending = count < range.count ? .chunk(range.lowerBound + count..<range.upperBound) : .none
        }
    }

    private func withPending(_ body: (RawSpan) -> Void) {
        switch pending {
        case .none, .magic: break
        case .held(let start): decoder.held[start...].withUnsafeBytes { body(RawSpan(_unsafeBytes: $0)) }
        case .chunk(let range):
            chunk.withUnsafeReadableBytes { body(RawSpan(_unsafeBytes: UnsafeRawBufferPointer(rebasing: $0[range]))) }
        }
    }

    private func receive() throws(ClientError) {
        let limit = request.heartbeatMilliseconds * DumpRequest.silentHeartbeats
        do {
            chunk = try connection.receive(until: .inMilliseconds(limit))
            scanned = 0
        } catch {
            guard error.code == .silent else { throw error }
            throw ClientError(.silent, at: error.endpoint, "the server has sent nothing, not even a heartbeat, for \(limit / 1000) s")
        }
    }

    private func clientError(_ failure: DumpDecoder.Failure) -> ClientError {
        switch failure {
        case .malformed(let reason): return ClientError(.malformed, at: connection.endpoint, "malformed binlog dump: \(reason)")
        case .refused(let packet):
            var error = ClientError(packet, at: connection.endpoint)
            error.reason = "the server ended the binlog dump: \(packet.message) (error \(packet.code.rawValue))"
            return error
        }
    }
}
