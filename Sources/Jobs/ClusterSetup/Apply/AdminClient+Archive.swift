import ClusterAPI
import Common
import Job

extension AdminClient {
    package func changeArchive(_ request: ArchiveRequest) async throws(ToolError) -> Answer {
        try await whileArchiveWorks { () throws(ToolError) in
            switch request {
            case .set(let change): try await put("/v1/archive", change)
            case .off: try await delete("/v1/archive")
            case .resume(let resumption): try await post("/v1/archive/resume", resumption)
            case .purge(let purge): try await post("/v1/archive/purge", purge)
            }
        }
    }

    /// Sends a request again and again while the leader waits for the store or watches it. Both end by themselves.
    package func whileArchiveWorks(_ send: () async throws(ToolError) -> Answer) async throws(ToolError) -> Answer {
        let start = ContinuousClock.now
        while true {
            do throws(ToolError) { return try await send() } catch {
                guard error.apiCode == ArchiveRequest.workingCode, !Task.isCancelled else { throw error }
                // Each request of resume lists the store, and three intervals may be hours. The leader keeps a result for five seconds.
                try? await Task.sleep(for: min(max((ContinuousClock.now - start) / 20, .milliseconds(250)), .seconds(4)))
            }
        }
    }

    /// What a new timeline would hide, as a phrase; nil for nothing. With `--yes` no question shows it, so it is printed as a warning.
    ///
    /// - Parameter trial: a dry run.
    package func hiddenTransactions(
        _ trial: ArchiveRequest, _ dialogue: Dialogue
    ) async throws(ToolError) -> String? {
        do throws(ToolError) {
            _ = try await changeArchive(trial)
            return nil
        } catch {
            // A leader of release 0.5.0 does not know dry runs. The real request reports any other mistake again.
            guard error.apiCode != "bad_request" else { return nil }
            guard error.apiCode == "archive_incomplete" else { throw error }
            if dialogue.isConfirmed, !dialogue.isDryRun { dialogue.warn(error.message) }
            return error.message
        }
    }
}
