import Logging
import MySQLWire

/// The client of a connection to the MySQL port, as the log and the list of refused readers name it.
struct ConnectedClient: Sendable {
    /// The connection's number.
    let id: UInt32
    /// Without the port, which is different each time.
    var address = "unknown"
    /// Empty before the login. It is the name without the bounds.
    var user = ""
    /// Nil unless the login is bounded.
    var bounds: DumpBounds?
    /// The host name that a replica has reported; often empty.
    var host = ""
    /// Whether it has sent COM_REGISTER_SLAVE.
    var isRegistered: Bool = false
    /// Whether its login had connection attributes.
    var hasAttributes: Bool = false
    /// The capability flags that both sides support; empty before the login.
    var capabilities: CapabilityFlags = []

    var metadata: Logger.Metadata { ["connection": "\(id)", "address": "\(address)"] }

    /// The client in the list of refused readers.
    func reader(of request: ReplicaRequest) -> Refusals.Reader {
        Refusals.Reader(address: address, user: user, serverID: request.serverID, serverUUID: request.replicaUUID)
    }
}

extension MySQLService {
    /// Shows in the node's status that a client does not get its dump.
    ///
    /// - Returns: whether this should be logged.
    @discardableResult
    func noteRefusal(of request: ReplicaRequest, from client: ConnectedClient, because failure: DumpFailure) -> Bool {
        // A replica that reconnects after a lost connection ends its own old dump. This is not a refusal.
        let isReplaced =
            request.bounds == nil
            && registry.hasOtherDump(
                of: request.replicaUUID, serverID: request.serverID, as: client.user, from: client.address, than: client.id)
        guard !isReplaced else { return true }
        return refusals.note(client.reader(of: request), host: client.host, code: failure.packet.code, reason: failure.summary)
    }
}
