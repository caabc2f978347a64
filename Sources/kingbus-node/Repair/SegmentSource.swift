import Archive
import LogFormat
import LogStore
import Logging
import NIOPosix
import NodePeers

/// Copies the file of a damaged segment from any member that has an intact one. The member does not have to be the leader. If no member
/// has one, it is copied from the archive.
struct SegmentSource: Sendable {
    /// The reasons why no member has sent the file.
    struct Failure: Error, CustomStringConvertible {
        var reasons: [PeerError]
        /// Why the archive has not; nil if it was not asked.
        var archive: ArchiveError?

        /// Whether all members and the archive have answered, and none has the file.
        var isFinal: Bool { reasons.allSatisfy { $0.code == .noSegment } && archive?.isDamage != false }
        /// Whether the cluster has purged the entries in the file. Then no node needs it any more.
        var isPurged: Bool { reasons.contains { $0.code == .purged } }
        var description: String { (reasons.map(\.message) + (archive.map { ["\($0)"] } ?? [])).joined(separator: "; ") }
    }

    /// The identity of this node for the other members.
    var local: Peers.Local
    var tls: PeerTLS?
    /// The other members.
    var members: [LogFormat.Member]
    /// Nil if the cluster has no archive.
    var archive: ArchiveSource?
    var logger: Logger

    /// Copies the rest of the file. Returns when the file is complete and verified.
    ///
    /// - Throws: ``Failure`` if neither a member nor the archive can send the file now; `LogError` if this node's disk fails.
    func complete(_ incoming: IncomingSegment) async throws {
        var reasons: [PeerError] = []
        for member in members {
            do {
                return try await complete(incoming, from: member)
            } catch let error as PeerError {
                reasons.append(error)
            }
        }
        guard let archive, !Failure(reasons: reasons).isPurged else { throw Failure(reasons: reasons) }
        do { try await archive.complete(incoming) } catch let error as ArchiveError { throw Failure(reasons: reasons, archive: error) }
        logger.info("fetched the segment that starts at entry \(incoming.contents.firstIndex) from the archive")
    }

    private func complete(_ incoming: IncomingSegment, from member: LogFormat.Member) async throws {
        let fetch = SegmentFetch(local: local, tls: tls, member: member)
        while true {
            let isContinued = incoming.byteCount > 0
            try await fetch.run(into: incoming)
            do {
                try await NIOThreadPool.singleton.runIfActive { try incoming.verify() }
                return logger.info("fetched the segment that starts at entry \(incoming.contents.firstIndex) from \(member.name)")
            } catch let error as LogError where error.code == .corruption {
                try await NIOThreadPool.singleton.runIfActive { try incoming.restart() }
                // The first part may come from another member. Some bytes differ between the members' files, and checksums cover them. So two parts
                // do not always fit together. Try again with the whole file from one member.
                guard isContinued else {
                    throw PeerError(.noSegment, "the copy on \(member.name) is damaged, or is a different segment: \(error.reason)")
                }
            }
        }
    }
}
