import Common
import NodeAdmin
import Synchronization

/// Finds out which of a new replica's own transactions change no data. Cron leaves such ones at most replicas, with FLUSH or ANALYZE.
///
/// MySQL scans whole binlog files for them, which can take longer than a request may. So the reading goes on between the client's requests, and its
/// result serves the plan, the preparation and the registration. The leader reads them once more before it covers them.
final class HarmlessTransactions: Sendable {
    private struct Finding {
        var asked = GTIDSet()
        var harmless = GTIDSet()
        var foundAt = ContinuousClock.now
    }

    /// The longest reading.
    static let readingTime: Duration = .seconds(600)
    /// A finding outlasts the reading of another server, but no more: after a reset, its server has other transactions under these GTIDs.
    private static let lifetime = readingTime + .seconds(60)

    /// By `server_uuid`.
    private let findings = Mutex<[String: Finding]>([:])
    private let readings: SlowRequests<String, Finding>

    /// - Parameter answerTime: how long a request waits for a reading.
    init(answerTime: Duration = .seconds(2)) { readings = SlowRequests(answerTime: answerTime) }

    /// The harmless ones among the transactions that the server with this `server_uuid` has committed itself.
    ///
    /// - Parameter read: reads some of them from the server, and returns the harmless ones.
    /// - Throws: what `read` throws; 409 `handover_working` while it runs.
    func among(
        _ own: GTIDSet, at serverUUID: String, read: @escaping @Sendable (GTIDSet) async throws(AdminError) -> GTIDSet
    ) async throws(AdminError) -> GTIDSet {
        var finding = findings.withLock { findings in
            findings = findings.filter { .now - $0.value.foundAt < Self.lifetime }
            return findings[serverUUID] ?? Finding()
        }
        // Cron may have run again since an earlier request began the reading.
        while !own.isSubset(of: finding.asked) {
            finding = try await readings.performAlone(serverUUID) { [self, known = finding] () async throws(AdminError) in
                let harmless = known.harmless.union(try await read(own.subtracting(known.asked)))
                let found = Finding(asked: known.asked.union(own), harmless: harmless)
                // After a refusal, a person changes the server, and must not get the old answer.
                findings.withLock { $0[serverUUID] = found.asked == harmless ? found : nil }
                return found
            }
        }
        return own.intersection(finding.harmless)
    }
}
