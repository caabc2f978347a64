import Common
import MySQLWire

/// Statements that are sent to a server together: ``MySQLConnection/run(_:_:)``.
///
///     var batch = StatementBatch()
///     batch.append(Array("DELETE FROM t WHERE id=1".utf8).span.bytes)
///     batch.append(Array("DELETE FROM t WHERE id=2".utf8).span.bytes)
///     try connection.run(batch) { index, answer in print(index, answer) }
package struct StatementBatch: Sendable {
    private static let maxStatements = 128
    private static let maxBytes = 256 << 10

    private var writer = PacketWriter(sequence: 0)
    private var payload: [UInt8] = []
    /// The number of the first packet in the answer to each statement.
    private(set) var sequences: [UInt8] = []

    package init() {}

    private var count: Int { sequences.count }
    package var isEmpty: Bool { sequences.isEmpty }
    /// Whether more statements would only delay the answers.
    package var isFull: Bool { count >= Self.maxStatements || packets.count >= Self.maxBytes }
    /// The bytes to send.
    var packets: [UInt8] { writer.bytes }

    /// Adds a statement, in the connection's character set.
    package mutating func append(_ statement: RawSpan) {
        payload.removeAll(keepingCapacity: true)
        payload.append(CommandByte.query.rawValue)
        payload.append(statement)
        writer.beginCommand()
        writer.append(payload)
        // A large statement must not be in memory twice while its answer is awaited.
        if payload.count > Self.maxBytes { payload = [] }
        sequences.append(writer.sequence)
    }

    /// Removes the statements, and frees memory above `keptBytes`.
    package mutating func removeAll(keeping keptBytes: Int) {
        writer.removeAll(keeping: keptBytes)
        if payload.capacity > keptBytes { payload = [] }
        sequences.removeAll(keepingCapacity: true)
    }
}
