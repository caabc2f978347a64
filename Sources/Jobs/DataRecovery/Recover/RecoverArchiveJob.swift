import BinlogInput
import Common
import Job
import LogFormat
import LogStore
import Terminal

/// `recover --from-archive`: makes the data directory of a new cluster from the end of an archive.
package struct RecoverArchiveJob: PlannedJob {
    private let report: RecoverReport

    /// Reads the end of the archive.
    ///
    /// - Parameters:
    ///   - secretFile: the new node's; nil for the one in the data directory.
    ///   - isDetached: whether the cluster is a copy that only serves the log.
    ///   - isAfterHole: whether to begin with the last pieces, whatever is before them.
    ///   - isDryRun: whether a node may still use the directory.
    /// - Throws: if the archive cannot be read, or the directory cannot take it.
    package init(
        from url: String, _ access: ArchiveOptions, as name: String, in directory: String, secretFile: String?, isDetached: Bool,
        isAfterHole: Bool, isDryRun: Bool
    ) async throws(ToolError) {
        let directory = directory.count > 1 && directory.hasSuffix("/") ? String(directory.dropLast()) : directory
        if !isDryRun { try RemainingNode.checkIsFree(directory) }
        do throws(LogError) { try Log.checkCanRestore(in: directory) } catch { throw ToolError(dataDirectory: error) }
        let (cluster, credentials) = try await blocking { () throws(ToolError) in
            let (store, credentials) = try access.login(at: url)
            return (try LostCluster(in: store, isAfterHole: isAfterHole), credentials)
        }
        let secret = secretFile ?? "\(directory)/secret"
        let login = try RecoveredLogin(
            credentials, at: cluster.found.url, archived: cluster.state.settings.archive, isDetached: isDetached,
            secretFile: secretFile != nil || FileState(secret) != nil ? secret : nil)
        report = RecoverReport(
            cluster: cluster, restored: cluster.settings(isDetached: isDetached, login: login), login: login, name: name,
            directory: directory, secretFile: secretFile,
            answering: isDetached ? [] : await RemainingNode.answering(of: cluster.state.membership.members), hasKeys: access.keyFile != nil
        )
    }

    package func propose(in dialogue: Dialogue) throws(ToolError) -> Bool {
        dialogue.show([report.text])
        if dialogue.isJSON { report.warnings.forEach(dialogue.warn) }
        if dialogue.isJSON, dialogue.isDryRun {
            try dialogue.print(result: report.result(isDone: false)) { "" }
            return false
        }
        return try dialogue.allows("Makes \(report.name) the only member of a new cluster in \(report.directory)")
    }

    package func perform(in dialogue: Dialogue) async throws(ToolError) {
        let (cluster, name, directory, restored) = (report.cluster, report.name, report.directory, report.restored)
        try await blocking { () throws(ToolError) in try cluster.restore(as: name, in: directory, restored) }
        try report.login.handOver(in: directory)
        try dialogue.print(result: report.result(isDone: true)) { report.doneText }
    }
}
