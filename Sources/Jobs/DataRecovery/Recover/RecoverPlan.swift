import Archive
import BinlogInput
import Common
import LogFormat
import LogStore
import NodeBase
import ObjectStore

/// What a recovery takes from the node and from the archive, and the settings that the new cluster gets. All calls block.
///
///     let plan = try RecoverPlan(RecoverRequest(directory: "/var/lib/kingbus-shop"))
///     if !plan.isDone { try plan.carryOut() }
///
/// If ``carryOut()`` is interrupted, a new plan for the same request continues the work.
package struct RecoverPlan: Sendable {
    let request: RecoverRequest
    let name: String
    /// Nil if the directory has no log that can be read.
    let node: RemainingNode?
    /// Why a restore does not use the log in the directory.
    private(set) var logFailure: ToolError?
    /// Nil if the node's log is used as it is.
    private(set) var advance: ArchiveAdvance?
    /// The archive that was compared with the log; nil if there is none, or `--force` has skipped it.
    private(set) var archiveURL: String?
    /// What `--force` has overridden.
    private(set) var archiveFailure: ToolError?
    /// What the archive's timelines have, and the new cluster lacks.
    private(set) var hidden: [HiddenTransactions] = []
    private(set) var login: RecoveredLogin?
    /// The state after the last entry that the new cluster takes over.
    package let state: LogState
    let restored: RecoveredSettings
    /// Whether an earlier command has done all of this.
    package let isDone: Bool

    /// Encrypts if the node's secret file is not known.
    private let interimSecret: InterimSecret

    /// What the archive has for a recovery.
    private struct Finding {
        var advance: ArchiveAdvance?
        var url: String
        var credentials: StoreCredentials?
        var hidden: [HiddenTransactions]
    }

    /// Changes nothing.
    ///
    /// - Throws: ``ToolError`` if neither the directory nor the archive has a log, or if the archive may be newer but is unusable.
    package init(_ request: RecoverRequest) throws(ToolError) {
        self.request = request
        // If the log needs a secret that this file does not give, the next steps report that.
        if let file = request.foundSecretFile, SecretLocation.isFile(file) { try? Keyring.process.add(file: file) }
        do throws(NodeError) { interimSecret = try InterimSecret(in: request.directory) } catch { throw ToolError(.failure, "\(error)") }
        let replacement: Replacement?
        do throws(LogError) {
            if request.source != nil { try Log.checkCanRestore(in: request.directory) }
            replacement = try Replacement.saved(in: request.directory)
        } catch { throw ToolError(dataDirectory: error) }
        var node: RemainingNode?
        do throws(ToolError) { node = try RemainingNode(request.directory, replacement: replacement) } catch {
            guard error.code != .notPermitted else {
                let lost = "if the secret is lost, move the directory's contents elsewhere, and restore with --from-archive"
                throw ToolError(.notPermitted, error.reason, hint: [error.hint, lost].compactMap(\.self).joined(separator: "; "))
            }
            guard request.source != nil, error.code != .failure else { throw ToolError(.failure, error.reason, hint: error.hint) }
            if error.code == .damaged { logFailure = error }
        }
        if let node, let source = request.source, source.name != node.name {
            throw ToolError(
                .usage, "\(request.directory) has the log of the node \(node.name)", hint: "use --name \(ShellText.word(node.name))")
        }
        self.node = node

        var found: Finding?
        var seen = replacement?.generation ?? .first
        do throws(ToolError) { found = try Self.find(request, over: node, raising: &seen) } catch {
            guard let node, !node.isBeingReplaced, error.code != .usage || request.source == nil else { throw error }
            guard request.isForced else { throw Self.refusal(error) }
            archiveFailure = error
        }
        (advance, archiveURL, hidden) = (found?.advance, found?.url, found?.hidden ?? [])
        // Only a request with a source gets here without a node. `find` has then returned the end of the archive, or has thrown.
        let own = node.map { $0.hasUnsafeTail ? $0.committed : $0.state }
        guard let state = found?.advance?.cluster.state ?? own, let name = request.source?.name ?? node?.name else {
            preconditionFailure("a restore has thrown if it has found nothing")
        }
        (self.state, self.name) = (state, name)

        let stored = state.settings.archive
        if let found, found.advance != nil || stored?.isAt(found.url) == true,
            request.source != nil || found.credentials != nil || request.isDetached
        {
            login = try RecoveredLogin(
                found.credentials, at: found.url, archived: stored, isDetached: request.isDetached, secretFile: request.foundSecretFile,
                interimSecret: interimSecret)
        }
        restored = RecoveredSettings(
            state, archive: found?.advance?.cluster.found, login: login, isDetached: request.isDetached,
            after: max(seen, node?.state.settings.failover.recovery?.generation ?? .first), at: UnixTime.now.seconds)
        isDone = if let node, found?.advance == nil { try node.isRecovered(above: seen, isDetached: request.isDetached) } else { false }
    }

    /// - Parameter seen: is raised to the archive's highest generation, even if the rest of the archive cannot be used.
    private static func find(_ request: RecoverRequest, over node: RemainingNode?, raising seen: inout Generation) throws(ToolError)
        -> Finding?
    {
        guard let (store, credentials) = try request.openArchive(stored: node?.state.settings.archive) else { return nil }
        var url = store.store.url
        url.timeline = nil
        do { seen = max(seen, try store.newestTimeline()?.generation ?? .first) } catch { throw ToolError(error) }
        var finding = Finding(url: "\(url)", credentials: credentials, hidden: [])
        let timeline = try timeline(in: store)
        if let node, !node.isBeingReplaced {
            guard timeline.clusterID == node.state.clusterID else {
                throw ToolError(
                    .usage, file: finding.url,
                    "the archive belongs to cluster \(timeline.clusterID), and the node to cluster \(node.state.clusterID)",
                    hint: "if the node was started empty by mistake, move the contents of \(request.directory) elsewhere")
            }
            finding.advance = try ArchiveAdvance(of: timeline, in: store, over: node, for: request)
        } else {
            finding.advance = try ArchiveAdvance(restoring: timeline, in: store, isAfterHole: request.isAfterHole)
        }
        if let advance = finding.advance {
            finding.hidden = advance.cluster.hidden
        } else if let node {
            do throws(ArchiveError) {
                let kept = KeptTransactions(through: node.state, passedIndex: node.state.segment.firstIndex)
                let ids = try store.timelineIDs()
                // The only timeline was compared already.
                finding.hidden = ids.count > 1 ? try kept.hidden(of: ids, in: store) : []
            } catch { throw ToolError(error) }
        }
        return finding
    }

    /// The timeline that the tools choose. If its cluster was lost before the first upload, the one before it has the newest entries.
    private static func timeline(in store: ArchiveStore) throws(ToolError) -> Timeline {
        let chosen = try store.timelineOfURL()
        do throws(ArchiveError) {
            guard store.store.url.timeline == nil, try store.list(PieceName.self, in: chosen.id, limit: 1).isEmpty,
                try store.list(SegmentName.self, in: chosen.id, limit: 1).isEmpty
            else { return chosen }
            return try store.newestTimeline(except: chosen.id) ?? chosen
        } catch { throw ToolError(error) }
    }

    private static func refusal(_ cause: ToolError) -> ToolError {
        guard cause.code != .conflict else { return cause }
        return ToolError(
            cause.code == .damaged ? .damaged : .failure,
            "the archive may have transactions that the node is missing, but it cannot be read: " + cause.message,
            hint: "make the archive readable, if necessary with --secret-file, --key-file, --credentials-file or --from-archive URL; "
                + "or run kingbus-ctl recover with --force to continue without those transactions")
    }

    /// The transactions that the node gets from the archive.
    package var taken: GTIDSet { state.stored.subtracting(node?.state.executed ?? GTIDSet()) }

    /// The node's transactions that the new cluster lacks. They stay in `abandoned`.
    package var givenUp: GTIDSet { node?.state.stored.subtracting(state.executed) ?? GTIDSet() }

    /// The archive's last commit, in seconds since 1970; nil unless the archive is newer than the node.
    package var archivedAt: UInt64? { advance?.cluster.lastCommit }

    /// Whether the node's uncommitted entries go to `abandoned`. A newer archive replaces them anyway.
    var dropsTail: Bool { advance == nil && node?.hasUnsafeTail == true }

    /// The old members that may still run. If the directory is a copy, its own node can be one of them.
    var membersToCall: [Member] {
        guard !isDone, !request.isDetached else { return [] }
        return node?.isRunning == true ? node?.others ?? [] : state.membership.members
    }

    /// Writes the data directory. No node may use it.
    package func carryOut() throws(ToolError) {
        let (directory, options, endsFormerMembers) = (request.directory, try logOptions(), !request.isDetached)
        if dropsTail {
            do throws(LogError) {
                let log = try Log.open(directory: directory, options: options)
                defer { log.stop() }
                try log.abandonUncommitted()
            } catch { throw ToolError(dataDirectory: error) }
            // The archive may have some of these entries, which are committed then.
            return try RecoverPlan(request).carryOut()
        }
        if let advance, case .restore = advance.transfer {
            try advance.cluster.restore(with: options, in: directory, restored.settings, endsFormerMembers: endsFormerMembers)
        } else {
            do throws(LogError) {
                if case .extend(let segments, let keepsEnd) = advance?.transfer {
                    try Log.extend(with: segments.map(Log.RestoredSegment.init), in: directory, options: options, keepsEnd: keepsEnd)
                }
                let log = try Log.open(directory: directory, options: options)
                defer { log.stop() }
                // The settings of the plan would undo what a node has stored while the operator was asked.
                guard log.recovered.state?.chain == state.chain else {
                    throw LogError(.io, file: directory, "the log has changed in the meantime; run the command again")
                }
                try log.forceNewCluster(endsFormerMembers: endsFormerMembers, settings: restored.isChanged ? restored.settings : nil)
                log.stop()
                // The node gets its new identity when the directory is opened.
                try Log.open(directory: directory, options: options).stop()
            } catch { throw ToolError(dataDirectory: error) }
        }
        try login?.handOver(in: directory)
        // The node does this at its start, but the tools may read the log earlier.
        if let file = request.foundSecretFile { try? SecretLocation.record(file, in: directory) }
    }

    /// The options of the log. Segments from the archive are encrypted if the cluster's were.
    private func logOptions() throws(ToolError) -> LogOptions {
        guard advance != nil, state.settings.encryption.isOn else { return LogOptions(name: name) }
        do {
            if let file = request.foundSecretFile {
                return LogOptions(name: name, restored.settings, try Sealer(file: file, makesKey: false))
            }
            try RealFileSystem().createDirectory(request.directory)
            try interimSecret.write(to: request.directory)
            return LogOptions(name: name, restored.settings, interimSecret.sealer)
        } catch { throw ToolError(.failure, "\(error)") }
    }
}
