import Common

/// The GTIDs that the log has as empty transactions, although their original transactions changed rows.
///
/// Say db1 and db2 have a transaction that the cluster lacks. It is rolled back at db1 while db2 is down, and the primary commits an empty
/// one with its GTID. When db2 returns, all its GTIDs are in the log, but it has a row that no other server has. So the entry that precedes
/// the empty transaction marks the GTID as ``RegisteredServer/unchecked`` at all other servers.
extension ClusterSettings {
    /// Records that transactions were rolled back at a server, or that an operator lets that server keep them. Call this before the primary
    /// commits empty transactions with their GTIDs. Below feature level 9, nothing is recorded.
    package mutating func recordCover(of gtids: GTIDSet, at name: String) {
        guard featureLevel >= .nine, !gtids.isEmpty, let server = failover[name] else { return }
        // For GTIDs that another server had, too, the remaining servers are marked or checked already.
        let new = gtids.subtracting(failover.covered)
        failover.covers[server.serverUUID, default: GTIDSet()].formUnion(gtids)
        for other in failover.servers { failover.update(other.name) { $0.unchecked.formUnion(new) } }
        recordCheck(of: gtids, at: name)
    }

    /// Records that a server has no changes of the original transactions with these GTIDs.
    package mutating func recordCheck(of gtids: GTIDSet, at name: String) {
        failover.update(name) { $0.unchecked = $0.unchecked.subtracting(gtids) }
    }
}

extension FailoverSettings {
    /// The GTIDs whose transactions were rolled back or accepted at any server, or were abandoned in a recovery.
    package var covered: GTIDSet { covers.values.reduce(GTIDSet()) { $0.union($1) } }

    /// The GTIDs whose transactions were rolled back or accepted at other servers than the one with this `server_uuid`.
    package func covered(besides serverUUID: String) -> GTIDSet { covered.subtracting(covers[serverUUID] ?? GTIDSet()) }

    private enum CoverTag { static let serverUUID: UInt16 = 1, gtids: UInt16 = 2, unchecked: UInt16 = 3 }

    /// One record for each server, in a fixed order.
    func encodedCovers() -> [[UInt8]] {
        Set(covers.keys).union(uncheckedAtRemoved.keys).sorted().map { serverUUID in
            var writer = TaggedFieldWriter()
            writer.field(CoverTag.serverUUID, serverUUID)
            if let gtids = covers[serverUUID] { writer.field(CoverTag.gtids, gtids.encoded()) }
            if let gtids = uncheckedAtRemoved[serverUUID] { writer.field(CoverTag.unchecked, gtids.encoded()) }
            return writer.bytes
        }
    }

    /// Adds one record of ``encodedCovers()``.
    mutating func decodeCover(_ bytes: RawSpan) throws(CodecError) {
        var serverUUID = ""
        var gtids: GTIDSet?
        var unchecked: GTIDSet?
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case CoverTag.serverUUID: serverUUID = value.string
            case CoverTag.gtids: gtids = try GTIDSet(decoding: value)
            case CoverTag.unchecked: unchecked = try GTIDSet(decoding: value)
            default: throw fields.unknownField()
            }
        }
        (covers[serverUUID], uncheckedAtRemoved[serverUUID]) = (gtids, unchecked)
    }
}

extension RegisteredServer {
    /// The transactions of a set that the log lacks, or may have only as empty ones.
    ///
    /// - Parameter log: every committed transaction.
    package func errant(in gtids: GTIDSet, log: GTIDSet) -> GTIDSet { gtids.subtracting(log).union(gtids.intersection(unchecked)) }
}
