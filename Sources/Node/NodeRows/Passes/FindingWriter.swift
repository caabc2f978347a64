import Common
import FoundationEssentials
import LogFormat
import NodeBase
import NodeConsensus
import NodeFailover

/// Commits the findings of the comparison to the cluster log. A finding is refused if the leader, the primary or the server's place has
/// changed since the comparison began to read, so no ``Round`` counts that spans two epochs.
struct FindingWriter {
    /// A change was not committed. Whatever was read before it may be outdated.
    struct Refused: Error {}

    let consensus: Consensus
    let failover: Failover
    let sealer: Sealer
    let term: UInt64
    /// The step of the primary that is read.
    let step: PrimaryStep

    /// The committed record.
    var record: RowRecord { consensus.committed.snapshot.state.settings.failover.rows }

    /// Commits a change of the record, unless it changes nothing.
    ///
    /// - Parameters:
    ///   - server: the `server_uuid` of the server that the change is about, if any.
    ///   - change: returns false if it no longer fits the record.
    func commit(about server: String? = nil, _ change: @escaping @Sendable (inout RowRecord) -> Bool) throws(Refused) {
        let before = record
        var trial = before
        guard change(&trial) else { throw Refused() }
        guard trial != before else { return }
        let (step, now) = (step, UnixTime.now.seconds)
        let isCommitted = failover.commit(term: term) { settings in
            let cluster = settings.failover
            guard cluster.primary == step, cluster.rows.policy.isOn, cluster.bypasses.allSatisfy({ $0.step == .ended }) else {
                return false
            }
            let isInPlace = cluster.servers.contains {
                $0.serverUUID == server && $0.standing == .member && cluster.maintenance(of: $0.name, at: now) == nil
            }
            return (server == nil || isInPlace) && change(&settings.failover.rows)
        }
        guard isCommitted else { throw Refused() }
    }

    /// A finding as the record has it.
    func difference(of finding: TableFinding, in table: TableName, isComplete: Bool) -> RowRecord.Difference {
        RowRecord.Difference(
            table: table, summary: finding.summary(isComplete: isComplete), rowCount: finding.flaw == nil ? UInt64(finding.rows.count) : 0,
            fingerprint: UInt64(sealer.fingerprint(of: finding.identity), radix: 16) ?? 0,
            sealedKeys: finding.firstKeys.map(sealer.sealRowKeys) ?? [])
    }
}

extension Sealer {
    /// Seals a value that contains keys of rows. It is empty if this node lacks the cluster's secret, which the status reports.
    func sealRowKeys(_ value: some Encodable) -> [UInt8] { (try? seal(Array(JSONEncoder().encode(value)), label: Self.rowKeysLabel)) ?? [] }

    /// Nil if the value is empty, or its secret is lost.
    func openRowKeys<Value: Decodable>(_ sealed: [UInt8]) -> Value? {
        try? JSONDecoder().decode(Value.self, from: Data(open(sealed, label: Self.rowKeysLabel)))
    }
}
