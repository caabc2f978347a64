import Common
import MySQLWire
import Synchronization

/// Answers the statements of one ``MySQLConnection`` in the place of a server. With it, a test records the answers of a real server, replays
/// them, or interrupts a job after any statement.
protocol ServerStandIn: AnyObject {
    /// The version in the server's greeting.
    var serverVersion: String { get }
    var connectionID: UInt32 { get }

    /// - Throws: what a connection throws if no answer comes.
    func answer(to statement: [UInt8]) throws(ClientError) -> MySQLConnection.Answer
}

/// The place where each new connection looks for a stand-in. Jobs open connections on several threads, so it belongs to the process.
enum ServerStandIns {
    /// Returns nil for a login that it leaves to others.
    typealias Provider = @Sendable (MySQLURL, SecretBytes?, MySQLConnection.Options) -> Result<any ServerStandIn, ClientError>?

    /// Empty except in tests. Tests run at the same time, so each has its own key, and answers only for its own addresses.
    static let providers: Mutex<[String: Provider]> = Mutex([:])

    static func standIn(for url: MySQLURL, password: SecretBytes?, options: MySQLConnection.Options) throws(ClientError)
        -> (any ServerStandIn)?
    {
        for provider in providers.withLock({ Array($0.values) }) {
            if let result = provider(url, password, options) { return try result.get() }
        }
        return nil
    }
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
