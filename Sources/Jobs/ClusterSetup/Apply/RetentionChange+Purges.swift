import ClusterAPI
import Common

extension RetentionChange {
    /// What the new limits would purge at once; nil for nothing.
    package func largestPurge(_ client: AdminClient) async throws(ToolError) -> PurgeAnswer? {
        var most: PurgeAnswer?
        for request in purges {
            let plan = try await client.call(API.purge, request)
            if plan.segments > most?.segments ?? 0 { most = plan }
        }
        return most
    }

    /// Purges with the same limits, to ask beforehand what they would delete.
    var purges: [PurgeRequest] {
        let bytes = retainBytes?.amount.map { PurgeRequest(keepBytes: $0, dryRun: true) }
        let age = retainAge?.amount.map { PurgeRequest(keepAge: $0, dryRun: true) }
        return [bytes, age].compactMap(\.self)
    }
}

extension PurgeAnswer {
    /// The number and size of the segments, without a full stop.
    package var summary: String { "\(segments) segment\(segments == 1 ? "" : "s") (\(ByteAmount.text(bytes)))" }
}
