import Archive
import ClusterAPI
import Common
import Job
import LogFormat
import ObjectStore

/// The differences between a cluster and its file, and the requests that end them. Making it changes nothing.
struct ApplyPlan {
    struct Step {
        /// What it changes, each as a line.
        var changes: [String]
        var perform: () async throws(ToolError) -> Void
    }

    private(set) var steps: [Step] = []
    var warnings: [String] = []
    /// What keeps the servers from taking over from an outside primary, each as a line. With any, no step may be performed.
    var obstacles: [String] = []
    /// Whether a node or a registered server could not be compared with the file.
    var isIncomplete: Bool = false
    /// The members that do not answer. Their entries are as the file describes them, but they may have lost their data.
    var silentMembers: [String] = []
    /// The nodes and servers that `--prune` removes.
    var removed: Set<String> = []
    var addsServer: Bool = false
    /// Whether the replicas need other nodes or other TLS afterwards.
    var changesChannels: Bool = false
    /// The registered servers at which the URL of the file is new and fails, and those that do not answer.
    var untestedServers: [String] = []
    /// The registered servers that cannot try new options for their replication now.
    var untestedReplicas: [String] = []

    let file: ClusterFile
    let client: AdminClient
    let status: StatusAnswer
    let prunes: Bool
    let isDryRun: Bool
    /// False in a dry run with the read token. The leader then compares no password, and visits no server.
    let mayChange: Bool
    let report: (String) -> Void

    /// The nodes, the limit of the log and the archive come before the servers, whose commits then depend on them.
    init(_ file: ClusterFile, _ client: AdminClient, prunes: Bool, isDryRun: Bool, report: @escaping (String) -> Void)
        async throws(ToolError)
    {
        (self.file, self.client, self.prunes, self.isDryRun, self.report) = (file, client, prunes, isDryRun, report)
        status = try await client.call(API.status)
        mayChange = isDryRun ? try await client.call(API.token).mayChange : true
        if !mayChange {
            warnings.append(
                "with the read token, passwords and MySQL settings are not compared, and what new retention limits would purge is not shown"
            )
        }
        let servers = try await client.call(API.servers)
        try planName(servers)
        try planRegions(servers)
        try await planMembers()
        try await planRetention()
        planEncryption()
        try await planUsers()
        try await planArchive()
        // The first pass begins as soon as a replica is registered, and must already leave out the skipped tables.
        planRowComparison(servers)
        prepareTLS()
        try await planServers(servers)
        planRegionRemovals(servers)
        planChannels(servers)
        planFailover(servers)
        planTLS(servers)
        try await planProxyAccount(servers)
    }

    mutating func add(_ changes: [String], _ perform: @escaping () async throws(ToolError) -> Void) {
        if !changes.isEmpty { steps.append(Step(changes: changes, perform: perform)) }
    }

    /// Adds changes that a dry run cannot check, because it lacks a password or the admin token.
    mutating func addUnchecked(_ changes: [String]) {
        assert(isDryRun)
        add(changes) {}
    }

    mutating func warnOnce(_ warning: String) { if !warnings.contains(warning) { warnings.append(warning) } }

    private mutating func planName(_ servers: ServersAnswer) throws(ToolError) {
        guard status.clusterName != file.name else { return }
        let hint = "correct 'cluster' and 'nodes' in the configuration file"
        if let name = status.clusterName {
            throw ToolError(.failure, "the nodes belong to the cluster \(name), not \(file.name)", hint: hint, apiCode: .otherCluster)
        }
        // Without a name, only its servers show that this is the right cluster.
        let urls = (file.servers ?? []).map(\.addition.url)
        guard servers.servers.isEmpty || servers.servers.contains(where: { urls.contains($0.url) }) else {
            throw ToolError(
                .failure, "the nodes belong to an unnamed cluster, and the file lists none of that cluster's servers",
                hint: "\(hint), or start from the output of kingbus-ctl export", apiCode: .otherCluster)
        }
        add(["set the cluster name to \(file.name)"]) { [client, file] () throws(ToolError) in
            try await client.request(API.nameCluster, ClusterNaming(name: file.name))
        }
    }

    /// A phrase if a setting is in the file and has another value.
    private static func difference(_ key: String, _ present: UInt64?, _ wanted: UInt64??, _ text: (UInt64) -> String) -> String? {
        guard let wanted, wanted != present else { return nil }
        return "\(key) \(wanted.map(text) ?? "none") instead of \(present.map(text) ?? "none")"
    }

    private mutating func planRetention() async throws(ToolError) {
        let (present, wanted) = (try await client.call(API.retention), file.retention)
        // The alert ends when the cluster has recorded that it has no limit on purpose.
        let isUndecided = status.alerts.contains { $0.code == AlertCode.diskTooSmall.rawValue && $0.subject == AlertSubject.cluster }
        let changes = [
            isUndecided && present.retainBytes == nil && wanted.retainBytes == .unlimited ? "record that retain-bytes is none" : nil,
            Self.difference("retain-bytes", present.retainBytes, wanted.retainBytes.map { $0.amount?.count }, ByteAmount.text),
            Self.difference("retain-age", present.retainAge, wanted.retainAge.map { $0.amount?.seconds }, Wording.age),
            Self.difference("segment-size", present.segmentSize, wanted.segmentSize.map { $0.count }, ByteAmount.text),
        ].compactMap(\.self)
        if !changes.isEmpty, mayChange, let purge = try await wanted.largestPurge(client) {
            warnings.append("the new retention limits immediately purge \(purge.summary) on all nodes")
        }
        if let limit = wanted.retainBytes?.amount?.count, limit != present.retainBytes {
            let stored = try await client.call(API.briefSegments).reduce(0) { $0 + $1.bytes }
            let small = status.members.filter { $0.diskFreeBytes.map { $0 + stored < limit } == true }.map(\.name)
            if !small.isEmpty {
                warnings.append(
                    "retain-bytes exceeds the available disk space on \(Wording.list(small)); all commits block if the disks fill up")
            }
        }
        add(changes.map { "log: \($0)" }) { [client] () throws(ToolError) in try await client.request(API.setRetention, wanted) }
    }

    private mutating func planEncryption() {
        guard let wanted = file.encryption, case let present = status.encryptionMode, wanted != present else { return }
        let change = "encryption \(wanted) instead of \(present)"
        let line =
            switch wanted {
            case .off: "WEAKEN the nodes: \(change); they store all rows in plain text, even if the MySQL servers encrypt them"
            case .on: "\(change); the log and its backups can then be read only with the secret file"
            case .auto: change
            }
        add(["log: \(line)"]) { [client] () throws(ToolError) in try await client.request(API.setEncryption, EncryptionChange(wanted)) }
    }

    mutating func planRemoval(of subject: String, _ perform: @escaping () async throws(ToolError) -> Void) {
        if prunes { add(["\(subject): remove it"], perform) } else { warnings.append("\(subject) is not in the file; --prune removes it") }
    }

    private mutating func planArchive() async throws(ToolError) {
        guard var setup = file.archive else { return }
        let present = try await client.call(API.archive)
        // A new archive must not begin without its key.
        if isDryRun || setup.isSamePlace(as: present.url) {
            for path in setup.leaveOutMissingFiles(keeping: present.url) { warnOnce("\(path) does not exist, so it is skipped") }
        }
        do throws(ToolError) { try setup.useDefaultKey(at: file.archiveKeyFile, for: present, encryptsExisting: true) } catch {
            // A checkout of the directory has no secrets.
            guard isDryRun else { throw error }
            warnOnce(error.message)
        }
        let (command, wanted) = (setup, try await setup.change(client))
        if let warning = command.warning(aboutKeyAt: file.archiveKeyFile, after: wanted, to: present) { warnOnce(warning) }
        let url = wanted.url.flatMap { try? StoreURL(parsing: $0).description }
        let key = command.keyFile.flatMap { try? ArchiveKeys(file: $0).recipients.first }
        let changes: [String] = [
            url == present.url ? nil : "write to \(url ?? "")",
            wanted.noEncryption == true && present.noEncryption != true ? "do not encrypt" : nil,
            key == nil || key == present.publicKeys?.first ? nil : "encrypt with the key \(key ?? "")",
            wanted.accessKeyID == nil || present.hasCredentials && wanted.accessKeyID == present.accessKeyID
                ? nil : "store the credentials",
            wanted.whenFull.flatMap { $0 == present.whenFull ? nil : "when-full \($0)" },
            Self.difference("interval", present.interval, wanted.interval.map { $0.seconds }, Wording.age),
            Self.difference("retain-bytes", present.retainBytes, wanted.retainBytes.map { $0.amount?.count }, ByteAmount.text),
            Self.difference("retain-age", present.retainAge, wanted.retainAge.map { $0.amount?.seconds }, Wording.age),
            Self.difference("check-rate", present.checkRate, wanted.checkRate.map { $0.count }, ByteAmount.text),
        ].compactMap(\.self)
        if !changes.isEmpty, mayChange { warnings += try await command.losses(wanted, client).map { "archive: \($0)" } }
        add(changes.map { "archive: \($0)" }) { [client] () throws(ToolError) in _ = try await command.perform(wanted, client) }
    }

    private mutating func planFailover(_ present: ServersAnswer) {
        guard !present.servers.isEmpty || file.servers?.isEmpty == false else {
            if file.isAutomatic == true { warnings.append("failover requires MySQL servers, but the file lists none") }
            return
        }
        let old = present.servers.isEmpty ? FailoverSettingsAnswer(.initial) : present.settings
        let (wanted, client) = (file.policy, client)
        let changes = [
            wanted.detectAfter.flatMap {
                $0.seconds == old.explicitDetectAfter ? nil : "detect-after \(Wording.age($0.seconds)) instead of \(old.detectionText)"
            },
            Self.difference("refused-after", old.refusalTime?.milliseconds, wanted.refusedAfter.map { $0.amount?.milliseconds }) {
                ShortAgeAmount(milliseconds: $0).text
            },
            Self.difference("stuck-after", old.stuckAfter, wanted.stuckAfter.map { $0.amount?.seconds }, Wording.age),
            Self.difference("target-lag", old.targetLag, wanted.targetLag.map { $0.amount?.seconds }, Wording.age),
            Self.difference("max-per-hour", old.maxPerHour, wanted.maxPerHour.map { $0.value }) { "\($0)" },
            wanted.enableEvents.flatMap { $0 == old.enableEvents ? nil : "enable-events \($0)" },
            wanted.crossZones.flatMap { $0 == old.crossZones ? nil : "cross-zones \($0)" },
        ].compactMap(\.self)
        add(changes.map { "failover: \($0)" }) { () throws(ToolError) in try await client.request(API.setFailoverSettings, wanted) }
        guard let isAutomatic = file.isAutomatic, isAutomatic != present.automatic else { return }
        add(["failover: \(isAutomatic ? "enable automatic failover" : "disable automatic failover")"]) { () throws(ToolError) in
            try await client.request(API.setFailover, FailoverChange(automatic: isAutomatic))
        }
    }
}
