import Common
import LogFormat
import MySQLClient

/// Handles the named replication channels on which a primary imports from an outside server. Kingbus does not move such a channel to the
/// next primary. It stops the channel, disables it at the former primary, and keeps an ``ImportChannel`` in the log for the alert.
extension FailoverDecision {
    /// The channels that the primary runs, and those that were interrupted. The log's entries stand in for a server that does not respond.
    /// An interrupted channel is left out once the primary has one of its name, or once an operator has removed it or its server.
    package var importChannels: [ImportChannel] {
        guard let primary = view.settings.openPrimary?.name else { return view.settings.importChannels }
        let all = view.settings.servers.flatMap { importChannels(at: $0.name, isPrimary: $0.name == primary) }
        let ofPrimary = all.filter { $0.server == primary }
        let others = all.filter { channel in !ofPrimary.contains { $0.name == channel.name } }
        return Array((ofPrimary + others).prefix(ImportChannel.maxCount))
    }

    private func importChannels(at name: String, isPrimary: Bool) -> [ImportChannel] {
        let recorded = view.settings.importChannels.filter { $0.server == name }
        // Without the privilege, the server seems to have no channels.
        guard let facts = observed(name), facts.grants.map({ $0.has("REPLICATION CLIENT") || $0.has("SUPER") }) != false else {
            return recorded
        }
        // A primary starts with `skip_replica_start`. Only at a primary in normal operation is a stop the operator's decision.
        let isStopForced = !isPrimary || view.settings.primary?.step == .leaving || facts.isYetToBeMadeWritable
        return facts.namedChannels.compactMap { channel -> ImportChannel? in
            let wasRunning = recorded.contains { $0.name == channel.name && ($0.isInterrupted || isStopForced) }
            // A STOP REPLICA that is killed while it waits for a large transaction stops only the applier.
            let runs = isPrimary && channel.isImporting && (channel.isReceiving && channel.isApplying || !wasRunning)
            guard runs || wasRunning || channel.isDisabled else { return nil }
            return ImportChannel(server: name, name: channel.name, source: "\(channel.source)", isInterrupted: !runs)
        }
    }

    /// The log entry that updates the channels; nil if they are up to date. No server is changed, so this also applies during maintenance.
    var trackImports: Action? {
        guard view.hasLevelNine, case let current = importChannels, current != view.settings.importChannels else { return nil }
        return .change(.imports(current))
    }

    /// The errant transactions that a former primary has imported on a channel which it still has.
    ///
    /// They must not be rolled back. The primary would commit empty transactions with their GTIDs, and would skip the real ones when the
    /// import continues there. They stop being errant when it does, and an operator gives them up by removing the channel.
    package func importedErrant(at server: RegisteredServer, _ facts: ObservedServer) -> GTIDSet {
        // With a reason, an operator has accepted the rollback with `servers rejoin`.
        let mayWait = server.standing == .left || server.standing == .fenced && server.reason.isEmpty
        guard mayWait, !facts.namedChannels.isEmpty else { return GTIDSet() }
        return view.settings.imported(among: facts.executed.subtracting(view.log).subtracting(rolledBackGTIDs(at: server, facts)))
    }
}

extension FailoverSettings {
    /// The transactions that neither a registered server nor a rollback has committed first.
    package func imported(among gtids: GTIDSet) -> GTIDSet {
        (servers.map(\.serverUUID) + ["\(ErrantRollback.ownSource)"]).reduce(gtids) { $0.subtracting(gtids.committed(at: $1)) }
    }
}

extension ServerRuleList {
    /// `super_read_only` does not stop an applier, so the server would commit transactions that the log does not accept.
    var stopImports: Action? { facts.channels.contains(where: \.isImporting) ? perform(.stopImports) : nil }

    /// A former primary would start its named channels at its next start as a replica. While it may still become the primary again, they
    /// are only stopped, so that ``resumeImports`` can start them. It must not become a replica meanwhile, and has nothing to replicate.
    var disableImports: Action? {
        guard !facts.namedChannels.allSatisfy(\.isDisabled) else { return nil }
        return decision.mayReturn(server, facts) ? stopImports ?? .idle : perform(.disableImports)
    }

    /// The primary has restarted, or a switchover has failed. A disabled channel is left to an operator: if it uses binlog positions, its
    /// position is wrong after another primary has imported.
    var resumeImports: Action? {
        let interrupted = view.settings.importChannels.filter { $0.server == name && $0.isInterrupted }.map(\.name)
        let stopped = facts.namedChannels.filter {
            interrupted.contains($0.name) && !($0.isReceiving && $0.isApplying) && !$0.isDisabled && $0.error.isEmpty
        }
        return stopped.isEmpty || facts.isReadOnly ? nil : perform(.startImports(stopped.map(\.name)))
    }
}
