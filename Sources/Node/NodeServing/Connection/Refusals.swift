import Common
import MySQLWire
import NIOCore
import NodeBase
import Synchronization

/// The replicas and other readers that this node has refused recently.
///
/// Only the newest reason is kept for each. Readers are forgotten when they are served, and after ``maxAge``.
package final class Refusals: Sendable {
    /// A refused reader, as far as its identity was known at that time.
    package struct Reader: Hashable, Sendable {
        /// Without the port, which is different each time.
        package var address: String
        package var user: String
        /// Nil if it was refused before it asked for a dump.
        package var serverID: UInt32?
        package var serverUUID = ""
    }

    package struct Refusal: Hashable, Sendable {
        package var reader: Reader
        /// The host name that the replica reported; often empty.
        package var host: String
        /// Seconds since 1970.
        package var first: UInt64
        package var last: UInt64
        package var count: UInt64
        /// MySQL's error number. The reader did not get it if its connection was closed without an error.
        package var code: UInt16
        package var reason: String
    }

    /// A name may be as long as a login packet.
    static let maxNameBytes = 96
    static let maxReasonBytes = 400
    static let maxCount = 50
    static let maxAge = TimeAmount.hours(1)

    private struct Entry {
        var refusal: Refusal
        var time: NIODeadline
    }

    private let entries = Mutex<[Reader: Entry]>([:])

    /// - Parameters:
    ///   - host: as the reader reported it.
    ///   - clock: seconds since 1970.
    /// - Returns: whether this should be logged. A reader that tries again and again is refused for the same reason each time.
    @discardableResult
    package func note(
        _ reader: Reader, host: String = "", code: ErrorCode, reason: String, at now: NIODeadline = .now(),
        clock: UInt64 = UnixTime.now.seconds
    ) -> Bool {
        let reader = Self.printable(reader)
        return entries.withLock { entries in
            entries = entries.filter { now - $0.value.time <= Self.maxAge }
            var refusal =
                entries[reader]?.refusal
                ?? Refusal(reader: reader, host: "", first: clock, last: clock, count: 0, code: 0, reason: "")
            if !host.isEmpty { refusal.host = Self.printable(host) }
            refusal.last = clock
            refusal.count += 1
            let reason = Self.printable(reason, maxBytes: Self.maxReasonBytes)
            let isNew = refusal.code != code.rawValue || refusal.reason != reason
            refusal.code = code.rawValue
            refusal.reason = reason
            entries[reader] = Entry(refusal: refusal, time: now)
            guard entries.count > Self.maxCount else { return isNew }
            // A client can fail to log in under any number of names. So remove a refused login first, and only then a refused dump.
            let victim = entries.min { ($0.key.serverID != nil ? 1 : 0, $0.value.time) < ($1.key.serverID != nil ? 1 : 0, $1.value.time) }
            if let victim { entries[victim.key] = nil }
            return isNew
        }
    }

    /// Removes a reader, because it is served now.
    func forget(_ reader: Reader) {
        let reader = Self.printable(reader)
        entries.withLock { if !$0.isEmpty { $0[reader] = nil } }
    }

    /// The newest first.
    package func all(at now: NIODeadline = .now()) -> [Refusal] {
        entries.withLock { $0.values.filter { now - $0.time <= Self.maxAge } }.sorted { $0.time > $1.time }.map(\.refusal)
    }

    private static func printable(_ reader: Reader) -> Reader {
        var reader = reader
        reader.user = printable(reader.user)
        reader.serverUUID = printable(reader.serverUUID)
        return reader
    }

    /// Clients choose their names before they have logged in, and terminals show them.
    private static func printable(_ text: String, maxBytes: Int = maxNameBytes) -> String {
        TerminalText.escaped(text, upTo: maxBytes)
    }
}

extension Refusals.Reader {
    /// The reader of a connection that dumps.
    package init(_ connection: ReplicaRegistry.Connection) {
        self.init(
            address: HostPort(parsing: connection.address)?.host ?? connection.address, user: connection.user,
            serverID: connection.serverID, serverUUID: connection.serverUUID)
    }
}
