import Common
import Log
import Logging
import NIOPosix
import NodePeers

/// Copies the file of a damaged segment from any member that has an intact one. The member does not have to be the leader.
struct SegmentSource: Sendable {
    /// The reasons why no member has sent the file.
    struct Failure: Error, CustomStringConvertible {
        var reasons: [PeerError]

        /// Whether all members have answered, and none has the file.
        var isFinal: Bool { reasons.allSatisfy { $0.code == .noSegment } }
        /// Whether the cluster has purged the entries in the file. Then no node needs it any more.
        var isPurged: Bool { reasons.contains { $0.code == .purged } }
        var description: String { reasons.map(\.message).joined(separator: "; ") }
    }

    /// The identity of this node for the other members.
    var local: Peers.Local
    var tls: PeerTLS?
    /// The other members.
    var members: [Common.Member]
    var logger: Logger

    /// Copies the rest of the file. Returns when the file is complete and verified.
    ///
    /// - Throws: ``Failure`` if no member can send the file now; `LogError` if this node's disk fails.
    func complete(_ incoming: IncomingSegment) async throws {
        var reasons: [PeerError] = []
        for member in members {
            do {
                return try await complete(incoming, from: member)
            } catch let error as PeerError {
                reasons.append(error)
            }
        }
        throw Failure(reasons: reasons)
    }

    private func complete(_ incoming: IncomingSegment, from member: Common.Member) async throws {
        let fetch = SegmentFetch(local: local, tls: tls, member: member)
        while true {
            let isContinued = incoming.byteCount > 0
            try await fetch.run(into: incoming)
            do {
                try await NIOThreadPool.singleton.runIfActive { try incoming.verify() }
                return logger.info("\(member.name) gave this node the segment of entry \(incoming.contents.firstIndex)")
            } catch let error as LogError where error.code == .corruption {
                try await NIOThreadPool.singleton.runIfActive { try incoming.restart() }
                // The first part may come from another member. Some bytes differ between the members' files, and checksums cover them. So two parts
                // do not always fit together. Try again with the whole file from one member.
                guard isContinued else {
                    throw PeerError(.noSegment, "the file of \(member.name) is damaged, or another one: \(error.reason)")
                }
            }
        }
    }
}
