import ClusterAPI
import Common
import Job
import LogFormat

extension LogSource {
    /// How often a hold is renewed in the time for which it lasts.
    private static let renewalsInLife: UInt64 = 5

    /// Makes retention keep the transactions after a backup while `body` runs.
    ///
    /// If the cluster refuses that, this warns and goes on: a recovery that may fail is better than none.
    ///
    /// - Parameter name: no other command that runs may have it. A hold that a killed command has left under it is replaced.
    package func holdingLog<Value>(
        after backup: GTIDSet, as name: String, in dialogue: Dialogue, _ body: () async throws(ToolError) -> Value
    ) async throws(ToolError) -> Value {
        guard isCluster, !dialogue.isDryRun else { return try await body() }
        let request = HoldRequest(name: name, gtidSet: backup.compactText)
        let warn: @Sendable (ToolError) -> Void = {
            dialogue.warn(
                "failed to suspend purging of the cluster log, so retention may remove transactions that this command needs: \($0)")
        }
        do throws(ToolError) { try await client.request(API.holdLog, request) } catch {
            warn(error)
            return try await body()
        }
        let renewal = Task { [client] in
            var failures = 0
            while await Deadline.pause(for: .seconds(RecoveryHold.lifeSeconds / Self.renewalsInLife)) {
                do throws(ToolError) {
                    try await client.request(API.holdLog, request)
                    failures = 0
                } catch {
                    failures += 1
                    // The hold ends before the next attempt.
                    if failures == Self.renewalsInLife - 1, !Task.isCancelled { warn(error) }
                }
            }
        }
        // If this fails, the hold ends with its time.
        let end: @Sendable () async -> Void = { [client] in
            renewal.cancel()
            await renewal.value
            _ = try? await client.request(API.endHold(name))
        }
        StopCleanup.change { $0.lastWords[name] = end }
        let result: Result<Value, ToolError>
        do throws(ToolError) { result = .success(try await body()) } catch { result = .failure(error) }
        StopCleanup.change { $0.lastWords[name] = nil }
        await end()
        return try result.get()
    }
}
