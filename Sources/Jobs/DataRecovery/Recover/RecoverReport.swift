import Archive
import Common
import Job
import LogFormat
import Terminal

/// What `recover --from-archive` prints.
struct RecoverReport {
    let cluster: LostCluster
    let restored: RecoveredSettings
    let login: RecoveredLogin
    let name: String
    let directory: String
    /// The option `--secret-file`.
    let secretFile: String?
    /// The names of the old members at whose addresses something answers.
    let answering: Set<String>
    /// Whether the archive was read with keys.
    let hasKeys: Bool

    private var settings: ClusterSettings { restored.settings }

    var text: String {
        let state = cluster.state
        var table = Table(["timeline", "\(cluster.timeline)"])
        table.add(["last commit", cluster.lastCommit.map(Wording.time) ?? Wording.absent])
        table.add(["last entry", "\(state.index) of term \(state.term)"])
        table.add(["transactions", Wording.set("\(cluster.transactions)")])
        let purged = cluster.purged
        for (label, set) in [("purged", purged), ("missing", cluster.missing), ("skipped", state.skipped)] where !set.isEmpty {
            table.add([label, "\(set)"])
        }
        if let run = state.openRun { table.add(["incomplete", run.gtid.map { "\($0)" } ?? Wording.absent]) }
        table.add(["old members", state.membership.members.map(\.name).joined(separator: ", ")])
        table.add(["upstream", state.settings.upstream.urls.isEmpty ? "none" : state.settings.upstream.urls.joined(separator: " ")])
        let whole = "The archive has all of these transactions\(purged.isEmpty ? "" : " except the purged ones"). "
        let explanation =
            restored.isDetached
            ? "With --detached, the new cluster has no upstream and no registered servers. It serves these transactions, and never "
                + "writes to the archive."
            : (cluster.earlierHoles.isEmpty ? whole : "") + "Kingbus reads later transactions from the upstream, if its binlogs have them."
        return table.text + ([explanation] + warnings.map { "Warning: " + $0 }).map { "\n" + Wording.paragraph($0) }.joined()
    }

    var warnings: [String] {
        var warnings: [String] = []
        for hole in cluster.earlierHoles {
            warnings.append("the archive has a gap\(hole.withGTIDs), and no binlog client can read past it: \(hole.cause).")
        }
        if let hole = cluster.hole {
            let later: String =
                cluster.hasLaterSegment
                ? " To restore the newer transactions after the gap, add --after-hole. The gap then remains in the cluster log, and no "
                    + "binlog client can read past it."
                : ""
            warnings.append("\(hole). The restore stops before this gap, and omits everything after it.\(later)")
        }
        warnings += cluster.hidden.map {
            "this timeline is missing \($0). To restore the other timeline, add timeline=\($0.timeline) to the URL."
        }
        if login.isTemporary {
            warnings.append("the S3 access key has a session token, so it will expire. Set a permanent key with kingbus-ctl archive set.")
        }
        if !answering.isEmpty {
            warnings.append(
                "something is listening at the addresses of \(answering.sorted().joined(separator: ", ")). If the old cluster is still "
                    + "running, use --detached. Without that option, the primary would disconnect the two clusters in turn, and each "
                    + "cluster would acknowledge commits that the other does not have."
            )
        }
        guard !restored.isDetached else { return warnings }
        if let change = restored.waitingChange {
            warnings.append(
                "the primary \(change.former) was being replaced, and the archive does not show the outcome. The cluster reads from no "
                    + "server until you have checked the servers.")
        }
        warnings += restored.droppedHooks.map { "a hook may not have run, and will not be retried: \($0.kind.rawValue) (\($0.message))." }
        return warnings
    }

    static func startSteps(of name: String, in directory: String, secretFile: String?) -> [String] {
        if let installed = InstalledNode(directory: directory) { return ["Start the node: \(installed.startCommand)."] }
        var steps: [String] = []
        if secretFile == nil, FileState("\(directory)/secret") == nil {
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
        let cluster = restored.isDetached ? nil : InstalledNode(directory: directory)?.cluster
        return unnamedSteps.map { $0.naming(cluster: cluster) }
    }

    private var unnamedSteps: [String] {
        var steps = Self.startSteps(of: name, in: directory, secretFile: secretFile)
        if let step = login.nextStep { steps.append(step) }
        if case let commands = secretCommands, !commands.isEmpty {
            steps.append((["If you created a new secret file, set the stored credentials again:"] + commands).joined(separator: "\n"))
        }
        if hasKeys, settings.archive?.sealedKeys.isEmpty == true {
            steps.append("The archive ends before the encryption key was set. Set it again: kingbus-ctl archive set --key-file FILE.")
        }
        guard !restored.isDetached else {
            return steps + ["Read from the new cluster, for example with kingbus-ctl pitr."]
        }
        if let primary = settings.failover.primary {
            let check: String =
                restored.waitingChange == nil
                ? "If \(primary.server) is no longer the primary, run kingbus-ctl servers adopt NAME."
                : "Each server is also in maintenance. Run kingbus-ctl maintenance off NAME for each, starting with the server that is or "
                    + "should become the primary. Kingbus then completes the primary change; if that server is already writable, run "
                    + "kingbus-ctl servers adopt NAME."
            steps.append(
                "The cluster is in maintenance for 7 days, so it makes no changes to any MySQL server. Check kingbus-ctl servers list. "
                    + "\(check) Then run kingbus-ctl maintenance off."
            )
        }
        return steps + [
            "Resume archiving: kingbus-ctl archive resume.", "Add the other nodes, with empty data directories.",
        ]
    }

    /// The commands that set everything that is encrypted with the secret.
    private var secretCommands: [String] {
        let archive = [
            login.sealed == nil && settings.archive?.sealedCredentials.isEmpty == false ? " --credentials-file FILE" : "",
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
        var text = Wording.paragraph("\(name) is the only member of a new cluster in \(directory). Next steps:") + "\n"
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
        var node: String
        var timeline: String
        var lastCommit: String?
        var lastTerm: UInt64
        var lastIndex: UInt64
        var gtidSet: String
        var purgedGTIDSet: String
        var missingGTIDSet: String
        var skippedGTIDSet: String
        var incompleteGTID: String?
        var hole: String?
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
            case purgedGTIDSet = "purged_gtid_set"
            case missingGTIDSet = "missing_gtid_set"
            case skippedGTIDSet = "skipped_gtid_set"
            case incompleteGTID = "incomplete_gtid"
            case nextSteps = "next_steps"
        }
    }

    func result(isDone: Bool) -> Result {
        let state = cluster.state
        return Result(
            node: name, timeline: "\(cluster.timeline)", lastCommit: cluster.lastCommit.map(Wording.time), lastTerm: state.term,
            lastIndex: state.index, gtidSet: "\(cluster.transactions)", purgedGTIDSet: "\(cluster.purged)",
            missingGTIDSet: "\(cluster.missing)", skippedGTIDSet: "\(state.skipped)", incompleteGTID: state.openRun?.gtid.map { "\($0)" },
            hole: (cluster.hole ?? cluster.earlierHoles.first?.cause)?.description, detached: restored.isDetached, warnings: warnings,
            nextSteps: nextSteps, done: isDone)
    }
}
