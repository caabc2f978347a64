import BinlogReader
import Common
import MySQLClient

/// Finds the transaction that follows a binlog position.
enum LogPosition {
    /// - Parameter connection: to a node. The dump uses it up.
    /// - Returns: nil if the position is at the end of the log.
    /// - Throws: also if the position is not between two transactions.
    static func transaction(after position: BinlogPosition, on connection: MySQLConnection) throws(ToolError) -> GTID? {
        let stream: DumpStream
        do throws(ClientError) {
            stream = try DumpStream(DumpRequest(.file(position.file, position: position.offset), follows: false), on: connection)
        } catch { throw ToolError(error) }
        while let file = try Source(stream: stream).nextFile() {
            var reader = try EventReader(ByteInput(path: file, source: Source(stream: stream), hasGaps: true))
            while let header = try reader.next() {
                guard header.type.opensGroup || [.formatDescription, .previousGTIDs, .rotate, .stop].contains(header.type) else {
                    throw ToolError(.failure, "the position is inside a transaction")
                }
                try reader.loadHead(upTo: 1 << 12)
                do throws(CodecError) {
                    if header.type == .formatDescription { reader.adopt(try FormatDescriptionEvent(decoding: reader.head)) }
                    if header.type.opensGroup { return try GTIDEvent(decoding: reader.head, checksum: reader.checksum).gtid }
                } catch { throw reader.damage(error.reason) }
                try reader.finish(verifying: false)
            }
        }
        return nil
    }

    private struct Source: ByteSource {
        let stream: DumpStream

        func nextFile() throws(ToolError) -> String? {
            do throws(ClientError) { return try stream.nextFile()?.file } catch { throw ToolError(error) }
        }

        func read(at offset: UInt64, into space: UnsafeMutableRawBufferPointer) throws(ToolError) -> Int {
            do throws(ClientError) { return try stream.read(into: space) } catch { throw ToolError(error) }
        }
    }
}
