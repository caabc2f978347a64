import Common
import LogFormat
import LogStore
import NIOCore
import NIOPosix
import NodeConsensus

/// Lets a dump begin at the log's last transaction, and not at the beginning of its binlog file.
///
/// For a request with GTIDs alone, MySQL scans the whole file, and no commit gets its ACK meanwhile. So the request also has the position of the last
/// transaction, and its set leaves that transaction out. MySQL still chooses the file by the set, and makes its checks.
///
/// - The request never names a file. MySQL would take that for an ACK, and skip the checks.
/// - MySQL trusts the position, and would skip transactions before it without an error. So ``DumpAssembler`` accepts and acknowledges nothing until the
///   same GTID event has come from the same place. If it does not, the next dump asks with GTIDs alone.
extension Upstream {
    /// Where a dump from a server can begin.
    struct Resumption: Sendable {
        var transaction: HeldTransaction
        var serverUUID: String
    }

    /// - Parameter completion: called once, on `loop`; with nil if the dump must begin with GTIDs alone.
    func findResumption(completion: @escaping (Resumption?) -> Void) {
        loop.preconditionInEventLoop()
        guard mayResume, let serverUUID = sourceUUID else { return completion(nil) }
        let (catalog, state) = (consensus.log.catalog, committed.snapshot.state)
        NIOThreadPool.singleton.runIfActive(eventLoop: loop) { try catalog.lastTransaction(of: state) }
            .assumeIsolated()
            .whenComplete { [self] result in
                // The time in seconds, which is all that MySQL 5.7 has, is too weak as a proof.
                guard case .success(let held?) = result, held.times.immediate != nil, committed.snapshot.state.epoch == state.epoch else {
                    return completion(nil)
                }
                completion(Resumption(transaction: held, serverUUID: serverUUID))
            }
    }
}

extension UpstreamFailure {
    static let misplacedCode = "misplaced"
    /// A dump has not begun with the log's last transaction.
    static let misplaced = ended(misplacedCode, "the upstream does not have the last stored transaction at the expected binlog position")

    /// Whether the next dump should ask with GTIDs alone. MySQL may then begin in a later file, after the part that it cannot send.
    var prohibitsResuming: Bool {
        code == Self.misplacedCode
            || !Upstream.ownReasons.contains(code)
                && ![.upstreamConnectionClosed, .upstreamConnectionFailed, .upstreamSilent].contains(alert)
    }
}
