import BinlogInput
import BinlogReader
import Common
import LogFormat
import LogStore

extension Segment {
    /// Reads and verifies all bytes of a segment in an archive.
    ///
    /// - Parameter take: gets them in order, after they were checked as far as possible.
    /// - Returns: the log's state at the end, and the highest commit time in microseconds since 1970; nil if there is no transaction.
    package func readChecked(_ take: (RawSpan) throws(ToolError) -> Void) throws(ToolError) -> (end: LogState, latest: UInt64?) {
        var builder = SegmentIndexBuilder()
        var input = ByteInput(path: path, of: file, size: byteCount)
        while true {
            let count = try input.fill(atLeast: 1)
            do throws(SegmentFlaw) {
                var position = 0
                while position < count { position += try builder.take(input.bytes(count).extracting(position..<count)) }
                if count == 0 { try builder.verifier.end() }
            } catch { throw ToolError(error.kind == .newerVersion ? .failure : .damaged, file: path, offset: error.offset, error.reason) }
            guard count > 0 else { return (builder.verifier.state ?? startState, builder.index?.times?.upperBound) }
            try take(input.bytes(count))
            _ = try input.skip(UInt64(count))
        }
    }
}
