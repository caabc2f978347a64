import Common
import LogFormat
import LogStore
import Logging
import MySQLClient
import MySQLWire

/// How to log in to a registered server, with everything that a task on the server needs.
struct ServerTarget: Sendable {
    var name: String
    var url: MySQLURL
    var password: SecretBytes
    var tools: ServerTools
    /// The transactions that a rejoining server must apply before clients may read from it again.
    var required = GTIDSet()
    /// The `server_uuid` with which it is registered; empty if that is not known.
    var serverUUID = ""
    /// Whether this node still leads in the term and the epoch of the task's decision. It blocks until a quorum has confirmed that.
    var isCurrent: @Sendable () -> Bool = { false }
    /// For a task that lets the server replicate; nil if the cluster has no login for its servers.
    var login: NodeLogin?
    /// For a task that lets the server replicate: the other members that respond.
    var peers: [ServerTarget] = []
    /// The time of a former primary's last response as the primary, in seconds since 1970 by its own clock.
    var respondedAt: UInt64?
    /// The id in the server's ``BypassMark`` when the task was decided, or 0 if it had none; nil if the task does not depend on the mark.
    var bypassID: UInt64?
    /// The generation that the cluster had claimed when the task was decided.
    var generation = Generation.first
    /// Whether the server's replication receiver was running when the task was decided.
    var isReceiving = false
    /// Whether the server's last replication source was not a node when the task was decided.
    var hasOtherSource: Bool = false
    /// The idle connections that the ``Fence`` uses if it cannot log in.
    var reserve: ConnectionReserve?
    /// Whether a session that changes the server takes a connection of the ``reserve``. Across the distance between two regions, a login
    /// costs half a second.
    var avoidsLogin: Bool = false
    /// Gets the ``MySQLConnection/chain`` of a login at which the registered server has responded.
    var recordIssuer: @Sendable ([[UInt8]]) -> Void = { _ in }

    /// Whether both have the same URL, issuer and password.
    func hasLogin(of other: ServerTarget) -> Bool { url == other.url && password == other.password }

    /// Confirms with a quorum that this node still leads, and that no other primary change has started since the task was decided.
    func confirm() throws(ServerTaskError) {
        guard isCurrent() else { throw ServerTaskError(reason: "the leader or the primary has changed in the meantime", isOutdated: true) }
    }

    /// Checks the `server_uuid`. A host name, or its last known address, may now lead to another server than the one that was polled.
    func checkIdentity(of connection: MySQLConnection) throws(ClientError) {
        let found = try connection.query("SELECT @@GLOBAL.server_uuid").text(row: 0, column: 0) ?? ""
        try checkIdentity(found, at: connection.endpoint)
    }

    /// - Parameter found: the `server_uuid` of the server that has responded.
    func checkIdentity(_ found: String, at endpoint: String) throws(ClientError) {
        guard serverUUID.isEmpty || found == serverUUID else {
            throw ClientError(.unreachable, at: endpoint, "a different server responds at this address (server_uuid \(found))")
        }
    }
}

/// What every ``ServerTask`` needs from the node that runs it: a directory, the logger, and a way to be stopped.
struct ServerTools: Sendable {
    /// The absolute path of the directory in which a former primary's errant transactions are saved before their rollback.
    var directory: String
    /// The name of this node. Messages name it with the path, because another node may be the leader when an operator reads them.
    var node = ""
    var logger: Logger
    /// The cluster whose ``GenerationMark`` counts.
    var clusterID = SourceID.zero
    /// Interrupts a task when the node stops.
    var stopper = Stopper()
    /// Nil if the saved files are always plain.
    var encryption: LogEncryption?

    /// Creates or replaces a file with rows, and lets `write` fill it. It is durable afterwards.
    func save(_ path: String, _ write: (any File) throws -> Void) throws {
        let disk = RealFileSystem()
        func save() throws {
            if try disk.exists(path) { try disk.unlink(path) }
            let file = try encryption?.create(path) ?? disk.open(path, .create)
            try write(file)
            try file.syncWithMetadata()
        }
        if let encryption { try encryption.saving(save) } else { try save() }
    }

    /// Completes "they are saved …".
    func place(of path: String) -> String { "on node \(node) in \(path)" }
}
