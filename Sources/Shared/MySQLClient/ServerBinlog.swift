import Common
import MySQLWire

/// The binlog of a server as one input: its files one after the other, up to the end, or without an end.
///
///     let binlog = try ServerBinlog(at: url, password: password, wanted: .init(excluded: set), follows: true)
///     while let file = try binlog.nextFile() {
///         while case let count = try binlog.read(into: buffer), count > 0 { … }
///     }
///
/// If it follows the server, it continues after a lost connection exactly where it was: by GTIDs if the server has them, else by file and
/// position.
package final class ServerBinlog {
    /// Which part of the binlog is wanted. If a server cannot leave out the rest, it is sent too.
    package struct Wanted: Sendable {
        /// Begin with this file; empty for the server's first file.
        package var file: String
        /// Only these transactions; nil for all.
        package var included: GTIDSet?
        /// All transactions except these.
        package var excluded: GTIDSet?

        package init(file: String = "", included: GTIDSet? = nil, excluded: GTIDSet? = nil) {
            self.file = file
            self.included = included
            self.excluded = excluded
        }
    }

    private static let firstPauseMilliseconds: UInt64 = 100
    private static let longestPauseMilliseconds: UInt64 = 10_000

    /// What identifies the server, because only the dump of the same server can be continued.
    private struct Server: Equatable {
        /// Its server_uuid, or the equivalent of MariaDB.
        var identity: String
        /// Whether every transaction has a GTID by which a dump can begin.
        var hasGTIDs: Bool
    }

    private let url: MySQLURL
    private let password: SecretBytes?
    private let options: MySQLConnection.Options
    private let follows: Bool
    private let serverID: UInt32?
    private let stopper: Stopper
    private let logLine: (String) -> Void
    private var server: Server
    private var stream: DumpStream
    /// The beginning of the first dump.
    private let start: DumpRequest.Start
    /// The version in the server's greeting.
    package private(set) var serverVersion: String

    /// - Parameters:
    ///   - url: the server and the user. Its password and its file are not used.
    ///   - serverID: the server id of the dump; see ``DumpRequest``.
    ///   - stopper: lets another thread end the reading.
    ///   - logLine: writes a line for the user when the connection is lost, and when it is established again.
    package init(
        at url: MySQLURL, password: SecretBytes?, wanted: Wanted = Wanted(), follows: Bool, serverID: UInt32? = nil,
        options: MySQLConnection.Options = MySQLConnection.Options(), stopper: Stopper = Stopper(),
        logLine: @escaping (String) -> Void = { _ in }
    ) throws(ClientError) {
        self.url = url
        self.password = password
        self.options = options
        self.follows = follows
        self.serverID = serverID
        self.stopper = stopper
        self.logLine = logLine
        let connection = try MySQLConnection(to: url, password: password, options: options)
        stopper.watch(connection)
        serverVersion = connection.serverVersion
        server = try Self.server(connection)
        start = try Self.start(wanted, server, connection)
        stream = try DumpStream(DumpRequest(start, follows: follows, serverID: serverID), on: connection)
    }

    /// The server's `server_uuid`, or the equivalent of MariaDB.
    package var serverIdentity: String { server.identity }

    /// Whether a read would have to wait for the server.
    package var isIdle: Bool { stream.isIdle }

    /// Like ``DumpStream/nextFile()``.
    package func nextFile() throws(ClientError) -> BinlogPosition? {
        try persistently { (stream) throws(ClientError) in try stream.nextFile() }
    }

    /// Like ``DumpStream/read(into:)``.
    package func read(into target: UnsafeMutableRawBufferPointer) throws(ClientError) -> Int {
        try persistently { (stream) throws(ClientError) in try stream.read(into: target) }
    }

    private func persistently<Value>(_ body: (DumpStream) throws(ClientError) -> Value) throws(ClientError) -> Value {
        while true {
            do throws(ClientError) { return try body(stream) } catch {
                guard follows, error.isTransient, !stream.progress.isLost else { throw error }
                try reconnect(after: error)
            }
        }
    }

    // MARK: - Where to begin

    private static func server(_ connection: MySQLConnection) throws(ClientError) -> Server {
        do throws(ClientError) {
            let answer = try connection.query("SELECT @@GLOBAL.server_uuid, @@GLOBAL.gtid_mode")
            return Server(identity: answer.text(row: 0, column: 0) ?? "", hasGTIDs: answer.text(row: 0, column: 1)?.uppercased() == "ON")
        } catch {
            guard error.code == .server(.unknownSystemVariable) else { throw error }
            let answer = try connection.query("SELECT @@GLOBAL.server_id")
            return Server(identity: answer.text(row: 0, column: 0) ?? "", hasGTIDs: false)
        }
    }

    private static func start(_ wanted: Wanted, _ server: Server, _ connection: MySQLConnection) throws(ClientError) -> DumpRequest.Start {
        guard wanted.file.isEmpty, server.hasGTIDs, wanted.included != nil || wanted.excluded != nil else {
            return .file(wanted.file, position: BinlogDumpGTIDCommand.firstEventPosition)
        }
        let purged = try set("gtid_purged", connection)
        let executed = try set("gtid_executed", connection)
        // Only transactions that the server has: it refuses a client that reports others.
        var lacking = purged.union(wanted.excluded.map { executed.intersection($0) } ?? GTIDSet())
        if let included = wanted.included { lacking.formUnion(executed.subtracting(included)) }
        return .gtids(lacking: lacking)
    }

    private static func set(_ variable: String, _ connection: MySQLConnection) throws(ClientError) -> GTIDSet {
        let text = try connection.query("SELECT @@GLOBAL.\(variable)").text(row: 0, column: 0) ?? ""
        do { return try GTIDSet(parsing: text) } catch {
            throw ClientError(.malformed, at: connection.endpoint, "cannot parse the server's \(variable): \(error)")
        }
    }

    // MARK: - Lost connections

    /// Tries until a new dump continues the old one, or the server refuses it.
    private func reconnect(after error: ClientError) throws(ClientError) {
        logLine("\(error); reconnecting")
        var pause = Self.firstPauseMilliseconds
        while true {
            guard stopper.pause(milliseconds: pause) else { throw ClientError(.interrupted, at: error.endpoint, "interrupted") }
            pause = min(2 * pause, Self.longestPauseMilliseconds)
            do throws(ClientError) { return try connectAgain() } catch { guard error.isTransient else { throw error } }
        }
    }

    private func connectAgain() throws(ClientError) {
        let connection = try MySQLConnection(to: url, password: password, options: options)
        stopper.watch(connection)
        let server = try Self.server(connection)
        guard server == self.server else {
            throw ClientError(
                .unsupported, at: connection.endpoint, "a different server now responds at this address",
                hint: "run the command again, with --exclude-gtid for the transactions already read")
        }
        let progress = stream.progress
        var start = start
        var place = "at the beginning"
        if let file = progress.file {
            if server.hasGTIDs, progress.knowsBase {
                start = .gtids(lacking: progress.seen)
                place = "after \(progress.transactionCount) transactions"
            } else {
                start = .file(file, position: progress.settled)
                place = "at \(file):\(progress.settled)"
            }
        }
        stream = try DumpStream(DumpRequest(start, follows: follows, serverID: serverID), on: connection, after: stream)
        logLine("\(connection.endpoint): reconnected, continuing \(place)")
    }
}
