import Common
import MySQLWire

/// Answers the requests of one ``MySQLConnection`` in the place of a server. With it, a test records the answers of a real server, replays
/// them, or interrupts a job after any statement.
protocol ServerStandIn: AnyObject {
    /// The version in the server's greeting.
    var serverVersion: String { get }
    var connectionID: UInt32 { get }

    /// - Throws: what a connection throws if no answer comes.
    func answer(to statement: [UInt8]) throws(ClientError) -> MySQLConnection.Answer

    /// All packets of a dump that ends, with their headers.
    ///
    /// - Throws: what a connection throws if no answer comes.
    func dump(_ command: ClientCommand) throws(ClientError) -> [UInt8]
}

/// The place where each new connection looks for a stand-in.
enum ServerStandIns {
    typealias Provider = @Sendable (MySQLURL, SecretBytes?, MySQLConnection.Options) -> Result<any ServerStandIn, ClientError>

    /// Nil except in tests. Other threads do not see it, so a job logs in before it passes a connection to one.
    static let provider = TaskLocal<Provider?>(wrappedValue: nil)
}

extension ServerStandIn {
    /// See ``MySQLConnection/run(_:streamingFrom:takeRow:_:)``.
    func run(
        _ batch: borrowing StatementBatch, streamingFrom first: Int, takeRow: (Int, [[UInt8]?]) -> Void,
        _ take: (Int, MySQLConnection.Answer) -> Void
    ) throws(ClientError) {
        let packets = batch.packets
        var parser = PacketParser()
        parser.checksSequence = false
        parser.maxPayloadBytes = packets.count
        parser.feed(packets.span.bytes)
        var index = 0
        while let command = try? parser.nextPayload() {
            var answer = try answer(to: Array(command.dropFirst()))
            if index >= first, case .rows(let result) = answer {
                for row in result.rows { takeRow(index, row) }
                answer = .rows(ResultSet(columns: result.columns))
            }
            take(index, answer)
            index += 1
        }
    }
}
