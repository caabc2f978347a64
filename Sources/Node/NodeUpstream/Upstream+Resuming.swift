import LogFormat
import LogStore
import NIOCore
import NIOPosix
import NodeConsensus

/// Lets the leader's binlog dump begin at the log's last transaction, and not at the beginning of that transaction's binlog file. This
/// shortens the time for which a semi-sync primary waits after a leader change or a reconnect.
///
/// For a request with GTIDs alone, MySQL scans the whole file, and no commit gets its ACK meanwhile. So the request also has the position
/// of the last transaction, and its GTID set leaves that transaction out. MySQL still chooses the file by the GTID set, and still checks
/// that set.
///
/// - The request never names a file. MySQL would treat a file and a position as an ACK, and skip the checks.
/// - MySQL trusts the position, and would skip transactions before it without an error. So ``DumpAssembler`` accepts and acknowledges
///   nothing until the same GTID event has come from the same place. If that event does not come, the next dump is requested with GTIDs
///   alone.
extension Upstream {
    /// The log's last transaction, at which a dump can begin, and the server to whose binlog its position refers.
    struct Resumption: Sendable {
        var transaction: LoggedTransaction
        var serverUUID: String
    }

    /// Reads the log's last transaction on another thread. `completion` gets it on `loop`, or nil if the dump must use GTIDs alone.
    func findResumption(completion: @escaping (Resumption?) -> Void) {
        loop.preconditionInEventLoop()
        guard mayResume, !committed.snapshot.state.needsNamesOfGeneration, let serverUUID = sourceUUID else { return completion(nil) }
        let catalog = consensus.log.catalog
        let state = committed.snapshot.state
        NIOThreadPool.singleton.runIfActive(eventLoop: loop) { try catalog.lastTransaction(of: state) }
            .assumeIsolated()
            .whenComplete { [self] result in
                // Only the `immediate_commit_timestamp` in microseconds proves that the dump begins with the same transaction; MySQL 5.7
                // lacks it. If the log has begun another epoch during the read, the position refers to other binlog files.
                guard case .success(let logged?) = result, logged.times.immediate != nil, committed.snapshot.state.epoch == state.epoch
                else { return completion(nil) }
                completion(Resumption(transaction: logged, serverUUID: serverUUID))
            }
    }
}

extension UpstreamFailure {
    static let misplacedCode = "misplaced"
    /// The failure of a resumed dump that did not begin with the log's last transaction.
    static let misplaced = ended(misplacedCode, "the upstream does not have the last stored transaction at the expected binlog position")

    /// Whether the next dump should be requested with GTIDs alone: after a wrong position, and after any failure of the server except a
    /// lost or stalled connection. With the complete GTID set, MySQL may begin in a later file, after the part that it cannot send.
    var prohibitsResuming: Bool {
        let isLost = [.upstreamConnectionClosed, .upstreamConnectionFailed, .upstreamSilent].contains(alert)
        return code == Self.misplacedCode || !Upstream.ownReasons.contains(code) && !isLost
    }
}
