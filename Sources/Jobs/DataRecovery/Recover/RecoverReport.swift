import Archive
import BinlogInput
import Common
import Job
import LogFormat
import Terminal

/// What `recover` prints.
struct RecoverReport {
    let plan: RecoverPlan
    /// The names of the old members at whose addresses something answers.
    let answering: Set<String>

    private var settings: ClusterSettings { plan.restored.settings }
    private var directory: String { plan.request.directory }
    private var isDetached: Bool { plan.request.isDetached }
    /// Nil if nothing is taken from the archive.
    private var cluster: LostCluster? { plan.advance?.cluster }
    /// The node's own last entry shows which of several directories is the newest.
    private var lastEntry: LogState { plan.request.source == nil ? plan.node?.state ?? plan.state : plan.state }
    private var transactions: GTIDSet { cluster?.transactions ?? plan.state.executed }

    var text: String {
        var table = Table(["node", plan.name])
        if let cluster {
            table.add(["timeline", "\(cluster.timeline)"])
            table.add(["last commit", cluster.lastCommit.map(Wording.time) ?? Wording.absent])
        }
        table.add(["last entry", "\(lastEntry.index) of term \(lastEntry.term)"])
        table.add(["transactions", Wording.set("\(transactions)")])
        if plan.node != nil, plan.archiveURL != nil { table.add(["from archive", Wording.set("\(plan.taken)")]) }
        let sets = [
            ("purged", cluster?.purged), ("missing", cluster?.missing), ("skipped", cluster?.state.skipped), ("abandoned", plan.givenUp),
        ]
        for case (let label, let set?) in sets where !set.isEmpty { table.add([label, "\(set)"]) }
        if let run = plan.state.openRun { table.add(["incomplete", run.gtid.map { "\($0)" } ?? Wording.absent]) }
        let names = others.map { "\($0.name) (\($0.peerAddress)\(answering.contains($0.name) ? ", reachable" : ""))" }
        table.add([plan.node == nil ? "old members" : "other members", names.isEmpty ? "none" : names.joined(separator: ", ")])
        let urls = plan.state.settings.upstream.urls
        table.add(["upstream", urls.isEmpty ? "none" : urls.joined(separator: " ")])
        return table.text + ([explanation] + warnings.map { "Warning: " + $0 }).map { "\n" + Wording.paragraph($0) }.joined()
    }

    private var others: [Member] { plan.node?.others ?? plan.state.membership.members }

    private var explanation: String {
        guard !plan.isDone else { return "\(plan.name) is already the only member of its new cluster. Nothing was changed." }
        var sentences = [origin]
        if plan.node?.isRunning == true { sentences.append("kingbus-node is still running on this data directory; stop it first.") }
        guard !isDetached else {
            return
                (sentences + [
                    "With --detached, the new cluster has no upstream and no registered servers. It serves these transactions, and never writes to the archive."
                ]).joined(separator: " ")
        }
        sentences.append(
            "Kingbus reads later transactions from \(settings.failover.servers.isEmpty ? "the upstream" : "the newest server"), if its "
                + "binlogs have them. If not, they are lost, and the loss can include commits that a semi-sync primary confirmed to its clients."
        )
        if plan.dropsTail {
            sentences.append("The node did not vote, so the entries that it does not know to be committed move to \(directory)/abandoned.")
        }
        if plan.state.openRun != nil { sentences.append("The incomplete transaction will be discarded, and read again from its start.") }
        return sentences.joined(separator: " ")
    }

    /// What is taken from where.
    private var origin: String {
        let archive = "The archive \(plan.archiveURL ?? "")"
        guard let advance = plan.advance else {
            return "The node has all of these transactions." + (plan.archiveURL == nil ? "" : " \(archive) has nothing newer.")
        }
        switch advance.transfer {
        case .extend(_, keepsEnd: false): return "\(archive) is newer than the node, so its end is appended to the node's log."
        case .extend(_, keepsEnd: true):
            return "\(archive) is newer than the node, and replaces the end of the node's log. That end stays in \(directory)/abandoned."
        case .restore where plan.node != nil:
            return "\(archive) is newer than the node, and replaces the node's log. That log moves to \(directory)/abandoned."
        case .restore:
            guard advance.cluster.earlierHoles.isEmpty else { return "\(archive) has these transactions." }
            return "The archive has all of these transactions\(advance.cluster.purged.isEmpty ? "" : " except the purged ones")."
        }
    }

    var warnings: [String] {
        guard !plan.isDone else { return [] }
        var warnings: [String] = []
        if let failure = plan.logFailure {
            warnings.append("the log in the data directory cannot be read, and moves to \(directory)/abandoned: \(failure.message).")
        }
        if let node = plan.node, case let lost = node.committed.stored.subtracting(plan.state.executed), !lost.isEmpty {
            warnings.append(
                "the archive is from a later recovery, which has abandoned \(lost). To use the node's log instead, add --force.")
        }
        if let failure = plan.archiveFailure { warnings.append("with --force, nothing is taken from the archive: \(failure.message).") }
        for hole in cluster?.earlierHoles ?? [] {
            warnings.append("the archive has a gap\(hole.withGTIDs), and no binlog client can read past it: \(hole.cause).")
        }
        if let cluster, let hole = cluster.hole {
            let later: String =
                cluster.hasLaterSegment
                ? " To restore the newer transactions after the gap, add --after-hole. The gap then remains in the cluster log, and no "
                    + "binlog client can read past it."
                : ""
            warnings.append("\(hole). The restore stops before this gap, and omits everything after it.\(later)")
        }
        warnings += plan.hidden.map {
            cluster == nil
                ? "the node is missing \($0). To restore that timeline into an empty directory, add timeline=\($0.timeline) to the URL."
                : "this timeline is missing \($0). To restore the other timeline, add timeline=\($0.timeline) to the URL."
        }
        if plan.login?.isTemporary == true {
            warnings.append("the S3 access key has a session token, so it will expire. Set a permanent key with kingbus-ctl archive set.")
        }
        if !answering.isEmpty {
            let outcome: String =
                settings.failover.awaitsClaim
                ? "If the old cluster is still running, this one can replace it. For a copy or a rehearsal, use --detached."
                : "If the old cluster is still running, use --detached. Without that option, the primary would disconnect the two clusters "
                    + "in turn, and each cluster would acknowledge commits that the other does not have."
            warnings.append("something is listening at the addresses of \(answering.sorted().joined(separator: ", ")). \(outcome)")
        }
        guard !isDetached else { return warnings }
        return warnings
            + plan.restored.droppedHooks.map { "a hook may not have run, and will not be retried: \($0.kind.rawValue) (\($0.message))." }
    }

    static func startSteps(of name: String, in directory: String, secretFile: String?, isEncrypted: Bool = false) -> [String] {
        if let installed = InstalledNode(directory: directory) { return ["Start the node: \(installed.startCommand)."] }
        var steps: [String] = []
        if secretFile == nil, isEncrypted {
            steps.append("Specify the old secret file with --secret-file. Keep it outside the data directory, because it encrypts the log.")
        } else if secretFile == nil, FileState("\(directory)/secret") == nil {
            steps.append(
                "Copy the old secret file to \(directory)/secret, or specify it with --secret-file. If it is lost, create a new one with "
                    + "(umask 077; openssl rand -hex 32 > \(ShellText.word(directory))/secret).")
        }
        steps.append(
            "Start the node: kingbus-node --name \(ShellText.word(name)) --data-dir \(ShellText.word(directory)), with your other options.")
        return steps
    }

    /// The name of the cluster would not lead to a detached copy.
    var nextSteps: [String] {
        let cluster = isDetached ? nil : InstalledNode(directory: directory)?.cluster
        return unnamedSteps.map { $0.naming(cluster: cluster) }
    }

    private var unnamedSteps: [String] {
        var steps = Self.startSteps(
            of: plan.name, in: directory, secretFile: plan.request.secretFile, isEncrypted: settings.encryption.isOn)
        if let step = plan.login?.nextStep { steps.append(step) }
        if plan.request.foundSecretFile == nil || plan.node == nil, case let commands = secretCommands, !commands.isEmpty {
            steps.append((["If you created a new secret file, set the stored credentials again:"] + commands).joined(separator: "\n"))
        }
        if plan.request.access?.keyFile != nil, settings.archive?.sealedKeys.isEmpty == true {
            steps.append("The log ends before the encryption key was set. Set it again: kingbus-ctl archive set --key-file FILE.")
        }
        guard !isDetached else { return steps + ["Read from the new cluster, for example with kingbus-ctl pitr."] }
        if settings.failover.awaitsClaim {
            steps.append(
                "The node watches for the old cluster for ten seconds, compares the servers, and then takes over. If kingbus-ctl status "
                    + "shows recovery_waits after that, it also shows the command that continues.")
        } else if settings.archive?.isDetached == false {
            steps.append(
                "Resume archiving: kingbus-ctl archive resume. If this cluster is only a copy, run kingbus-ctl archive off instead.")
        }
        // A replaced node's log shows which transactions were abandoned, so it must not be emptied.
        let state = settings.failover.awaitsClaim ? ". An old node can keep its data directory" : ", with empty data directories"
        return steps + ["Add the other nodes\(state). Do not run recover on them."]
    }

    /// The commands that set everything that is encrypted with the secret.
    private var secretCommands: [String] {
        let archive = [
            plan.login?.sealed == nil && settings.archive?.sealedCredentials.isEmpty == false ? " --credentials-file FILE" : "",
            settings.archive?.sealedKeys.isEmpty == false ? " --key-file FILE" : "",
        ].joined()
        let upstream = settings.upstream.sealedPassword.isEmpty || settings.failover.primary != nil ? [] : settings.upstream.urls
        return
            (upstream.isEmpty
            ? [] : ["kingbus-ctl upstream set \(upstream.map(ShellText.word).joined(separator: " ")) --password-file FILE"])
            + settings.failover.servers.filter { !$0.sealedPassword.isEmpty }.map {
                "kingbus-ctl servers add \($0.name) \(ShellText.word($0.url)) --password-file FILE"
            }
            + settings.users.map { "kingbus-ctl users passwd \(ShellText.word($0.name))" }
            + (archive.isEmpty ? [] : ["kingbus-ctl archive set" + archive])
    }

    var doneText: String {
        var text = Wording.paragraph("\(plan.name) is the only member of a new cluster in \(directory). Next steps:") + "\n"
        for (number, step) in nextSteps.enumerated() {
            let lines = step.split(separator: "\n")
            text += Wording.paragraph("\(number + 1). \(lines[0])", others: "   ")
            // Commands stay on one line, so that they can be copied.
            for command in lines.dropFirst() { text += "     \(String(command).onOneLine)\n" }
        }
        return text
    }

    /// The report as `--output json` prints it.
    struct Result: Encodable {
        struct Member: Encodable {
            var name: String
            var peer: String
            /// Whether something answers at its address.
            var answers: Bool
        }

        var node: String
        var timeline: String?
        var lastCommit: String?
        var lastTerm: UInt64
        var lastIndex: UInt64
        var gtidSet: String
        /// What the node gets from the archive.
        var archiveGTIDSet: String
        /// What only the node had, and the new cluster lacks.
        var abandonedGTIDSet: String
        var purgedGTIDSet: String
        var missingGTIDSet: String
        var skippedGTIDSet: String
        var incompleteGTID: String?
        var hole: String?
        var otherMembers: [Member]
        var detached: Bool
        var warnings: [String]
        var nextSteps: [String]
        var done: Bool

        enum CodingKeys: String, CodingKey {
            case node, timeline, hole, detached, warnings, done
            case lastCommit = "last_commit"
            case lastTerm = "last_term"
            case lastIndex = "last_index"
            case gtidSet = "gtid_set"
            case archiveGTIDSet = "archive_gtid_set"
            case abandonedGTIDSet = "abandoned_gtid_set"
            case otherMembers = "other_members"
            case purgedGTIDSet = "purged_gtid_set"
            case missingGTIDSet = "missing_gtid_set"
            case skippedGTIDSet = "skipped_gtid_set"
            case incompleteGTID = "incomplete_gtid"
            case nextSteps = "next_steps"
        }
    }

    func result(isDone: Bool) -> Result {
        Result(
            node: plan.name, timeline: cluster.map { "\($0.timeline)" }, lastCommit: cluster?.lastCommit.map(Wording.time),
            lastTerm: lastEntry.term, lastIndex: lastEntry.index, gtidSet: "\(transactions)", archiveGTIDSet: "\(plan.taken)",
            abandonedGTIDSet: "\(plan.givenUp)", purgedGTIDSet: "\(cluster?.purged ?? GTIDSet())",
            missingGTIDSet: "\(cluster?.missing ?? GTIDSet())", skippedGTIDSet: "\(plan.state.skipped)",
            incompleteGTID: plan.state.openRun?.gtid.map { "\($0)" },
            hole: (cluster?.hole ?? cluster?.earlierHoles.first?.cause)?.description,
            otherMembers: others.map { .init(name: $0.name, peer: $0.peerAddress, answers: answering.contains($0.name)) },
            detached: isDetached, warnings: warnings, nextSteps: nextSteps, done: isDone)
    }
}
