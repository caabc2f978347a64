import Common
import MySQLClient
import MySQLWire
import NodeBase

/// Whether a position is between two transactions in the upstream's own files.
package enum UpstreamBoundary: Hashable, Sendable {
    /// The values are from the file's FORMAT_DESCRIPTION. The time is in seconds since 1970.
    case present(serverID: UInt32, created: UInt32)
    case absent
    /// The upstream could not be asked.
    case unknown(reason: String)

    /// Asks the upstream, and calls the completion once, on any thread.
    package typealias Search = @Sendable (UpstreamPosition, @escaping @Sendable (UpstreamBoundary) -> Void) -> Void

    /// A quarter of the time that the server may be silent.
    private static let heartbeatMilliseconds: UInt64 = 2000

    /// Begins a dump at the position, and reads the header of its first event. The connection cannot be used afterwards.
    ///
    /// `SHOW BINLOG EVENTS` would make the server decode whatever bytes are there. A dump only passes them on.
    ///
    /// - Throws: ``ClientError`` if the server does not answer, or refuses the user.
    init(at position: UpstreamPosition, on connection: MySQLConnection) throws(ClientError) {
        var request = DumpRequest(.file(String(decoding: position.file, as: UTF8.self), position: position.offset), follows: false)
        request.heartbeatMilliseconds = Self.heartbeatMilliseconds
        guard UInt32(exactly: position.offset) != nil else {
            self = .absent
            return
        }
        let stream = try DumpStream(request, on: connection)
        do { self = try Self.find(position.offset, in: stream) } catch {
            // The server has no such file or position, or the bytes there are not an event.
            guard [.server(.fatalErrorReadingBinlog), .malformed].contains(error.code) else { throw error }
            self = .absent
        }
    }

    private static func find(_ offset: UInt64, in stream: DumpStream) throws(ClientError) -> UpstreamBoundary {
        guard try stream.nextFile() != nil, try skip(BinlogMagic.byteCount, of: stream),
            let first = try read(EventHeader.byteCount, of: stream), let format = try? EventHeader(decoding: first.span.bytes),
            try skip(Int(format.eventLength) - EventHeader.byteCount, of: stream)
        else { return .absent }
        let present = UpstreamBoundary.present(serverID: format.serverID, created: format.timestamp)
        // Without another event, the position is the end of the file.
        guard offset > BinlogDumpGTIDCommand.firstEventPosition, let second = try read(EventHeader.byteCount, of: stream) else {
            return present
        }
        guard let next = try? EventHeader(decoding: second.span.bytes), UInt64(next.endPosition) == offset + UInt64(next.eventLength),
            next.type.opensGroup || [.previousGTIDs, .rotate, .stop].contains(next.type)
        else { return .absent }
        return present
    }

    /// A FORMAT_DESCRIPTION is much smaller than this.
    private static let maxSkippedBytes: Int = 4096

    private static func skip(_ count: Int, of stream: DumpStream) throws(ClientError) -> Bool {
        guard (0...maxSkippedBytes).contains(count) else { return false }
        return try read(count, of: stream) != nil
    }

    /// Nil if the file ends earlier.
    private static func read(_ count: Int, of stream: DumpStream) throws(ClientError) -> [UInt8]? {
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: count, alignment: 1)
        defer { buffer.deallocate() }
        var filled = 0
        while filled < count {
            let more = try stream.read(into: UnsafeMutableRawBufferPointer(rebasing: buffer[filled...]))
            guard more > 0 else { return nil }
            filled += more
        }
        return Array(buffer)
    }
}
