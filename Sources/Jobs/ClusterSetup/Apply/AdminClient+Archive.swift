import ClusterAPI
import Common
import Job

extension AdminClient {
    /// Sends a request again and again while the leader waits for the store or watches it. Both end by themselves.
    package func changeArchive<Body, Value>(_ route: Route<Body, Value>, _ body: Body) async throws(ToolError) -> Reply<Value> {
        let start = ContinuousClock.now
        while true {
            do throws(ToolError) { return try await request(route, body) } catch {
                guard error.has(.archiveWorking), !Task.isCancelled else { throw error }
                // Each request of resume lists the store, and three intervals may be hours. The leader keeps a result for five seconds.
                await Deadline.pause(for: min(max((ContinuousClock.now - start) / 20, .milliseconds(250)), .seconds(4)))
            }
        }
    }

    /// What a new timeline would hide, as a phrase; nil for nothing. With `--yes` no question shows it, so it is printed as a warning.
    ///
    /// - Parameter trial: a dry run.
    package func hiddenTransactions<Body>(
        _ route: Route<Body, ArchiveAnswer>, _ trial: Body, _ dialogue: Dialogue
    ) async throws(ToolError) -> String? {
        do throws(ToolError) {
            _ = try await changeArchive(route, trial)
            return nil
        } catch {
            // The real request reports a mistake in the parameters again.
            guard !error.has(.badRequest) else { return nil }
            guard error.has(.archiveIncomplete) else { throw error }
            if dialogue.isConfirmed, !dialogue.isDryRun { dialogue.warn(error.message) }
            return error.message
        }
    }
}
