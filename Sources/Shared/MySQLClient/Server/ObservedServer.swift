import Common
import LogFormat

/// The state of a MySQL server, as the server reports it. ``Requirement/all`` judges it.
///
///     let facts = try ObservedServer(of: connection)
///     for finding in facts.findings(for: .primary) { print(finding.problem, finding.remedy.hint(at: "db1")) }
package struct ObservedServer: Hashable, Sendable {
    package var version: String {
        get { parsedVersion.text }
        set { parsedVersion = ParsedVersion(text: newValue, release: ServerVersion(parsing: newValue)) }
    }
    package var serverUUID = ""
    package var serverID: UInt32 = 0
    /// The time of the answer, in seconds since 1970 by its own clock.
    package var time: UInt64?
    /// The time of its start, in seconds since 1970 by its own clock. Only the nodes ask for it.
    package var startedAt: UInt64?
    /// Its binlog file at the login; empty if that is not known.
    package var binlogFile: String = ""
    package var executed = GTIDSet()
    /// The transactions that are not in its binary log.
    package var purged = GTIDSet()
    /// Transactions that have a GTID and are not committed yet, for example because they wait for an ACK.
    package var owned = GTIDSet()
    /// Whether ordinary clients cannot write.
    package var isReadOnly = false
    /// Whether nobody can write, except for replication.
    package var isSuperReadOnly = false
    /// Whether only administrators can connect.
    package var isOffline = false
    /// Whether a global read lock makes all writes wait. It is false if the user lacks the privilege to find that out.
    package var isLocked = false
    /// Whether a session holds `LOCK INSTANCE FOR BACKUP`, as XtraBackup and mydumper do. `STOP REPLICA` fails then. It is false for a server that
    /// accepts writes, and without performance_schema.
    package var hasBackupLock: Bool = false
    /// Whether a commit waits for an ACK. Like ``slowCommits``, it is not asked while the server commits.
    package var isAwaitingACK: Bool = false
    /// The beginning of a statement such as CREATE USER or GRANT that waits for its commit. Nobody can log in until it ends. It is asked together
    /// with ``isAwaitingACK``.
    package var waitingAccountChange: String?
    /// The ids of the sessions that are in a commit, with a statement that has lasted a second. It is empty if any commit waits for an ACK, because
    /// the others then wait behind that one. It is also empty if the server has committed something since its last answer over this connection.
    package var slowCommits: Set<UInt64> = []
    /// The bytes that it has written to binary logs since its start. It is asked only while there are ``slowCommits``, and stays 0 without
    /// performance_schema.
    package var binlogBytes: UInt64 = 0
    /// Whether this connection is the spare one that MySQL keeps for administrators, because all others are in use.
    package var isFull = false
    /// Whether a client without privileges can still connect. That ends one connection before ``isFull`` begins.
    package var hasFreeConnection: Bool = true
    /// Whether semi-synchronous replication is switched on for its commits.
    package var waitsForACK = false
    /// Whether its commits do not wait although ``waitsForACK`` is true. MySQL stops waiting after a timeout, and leaves the switch on.
    package var hasStoppedWaiting = false
    /// Whether nobody has set the switch of ``waitsForACK`` since its start.
    package var hasSavedSwitch = false
    /// Whether its error log shows that it has reported commits without an ACK, since `super_read_only` was last set or saved. False proves nothing,
    /// because the log may not reach back so far.
    package var hasReportedWithoutACK = false
    /// The number of connected semi-synchronous replicas. Kingbus is one, also while semi-synchronous replication is off.
    package var semiSyncReplicas = 0
    package var channels: [ReplicationChannel] = []
    /// The global variables of ``Requirement/variables`` that it has, by its own names. Switches are ON or OFF.
    package var variables: [String: String] = [:]
    /// What `SET PERSIST` has saved; nil if the server has no such thing, or the user may not ask.
    package var persisted: [String: String]?
    /// `binlog_do_db` and `binlog_ignore_db`, if they are set.
    package var binlogFilters: [String: String] = [:]
    /// False if ``binlogFilters`` was not asked for, because that could have waited behind a blocked commit.
    package var areBinlogFiltersKnown = true
    /// Nil unless it is a primary: it accepts writes, or its commits wait for ACKs. Also nil without the privilege EVENT. See ``readEvents(over:)``.
    package var events: ServerEvents?
    /// Nil if it was not asked.
    package var grants: Grants?
    /// Nil if it was not asked. Only the nodes and `doctor` ask; see ``readAccounts(over:)``.
    package var accounts: ServerAccounts?
    /// Whether the user was seen to have no active role.
    package var lacksRole: Bool = false
    /// See ``MySQLConnection/hasNativePassword``.
    package var hasNativePassword: Bool = false
    /// See ``MySQLConnection/certificate``. It is that of the last login.
    package var certificate: PeerCertificate?
    /// Set by the caller: whether a commit that waits for an ACK now may not get one soon.
    package var isUnattended: Bool = false
    /// Its mark. Only the nodes and the bypass ask for it, and for ``readers``.
    package var bypass: BypassMark?
    /// Set by the caller: the cluster whose ``GenerationMark`` counts.
    package var clusterID: SourceID?
    /// The generation of that cluster which has claimed the server; nil if none has marked it.
    package var generation: Generation?
    /// Its ``GenerationMark`` of any cluster, for a caller that does not know its ``clusterID``.
    package var generationMark: GenerationMark?
    /// The GTIDs in its ``RollbackMark``.
    package var rolledBack: GTIDSet = GTIDSet()
    /// The host of another living leader that reads its binlog. Only a node that has yet to claim its generation asks for it.
    package var otherLeaderHost: String?
    package var readers: [DirectReader] = []
    /// What ``Requirement/all`` has found; see ``checkRequirements()``.
    package private(set) var findings: [Finding] = []

    /// The release is asked for dozens of times in each check of the requirements.
    private struct ParsedVersion: Hashable {
        var text = ""
        var release = ServerVersion(0, 0, 0)
    }

    private var parsedVersion = ParsedVersion()

    package init() {}

    package var release: ServerVersion { parsedVersion.release }

    /// The default channel, which replicates from the cluster.
    package var channel: ReplicationChannel? { channels.first { $0.name.isEmpty } }
    package var isReplicating: Bool { channel?.isRunning ?? false }

    /// Whether it is set up as a member of Group Replication, also if it is outside of its group now.
    package var isGroupMember: Bool { self["group_replication_group_name"]?.isEmpty == false }

    /// Whether it is Percona Server or Percona XtraDB Cluster.
    var isPercona: Bool { self["version_comment"]?.contains("Percona") == true }

    /// Nil if the server has no semi-synchronous replication.
    package var semiSync: SemiSyncSettings? {
        SemiSyncSettings(SemiSyncSettings.names.compactMap { name in variables[name].map { .init(name: name, value: $0) } })
    }

    /// The value of a variable, by the name that it has in the newest MySQL; nil if the server does not have it.
    package subscript(variable: String) -> String? { variables[name(of: variable)] }

    /// Whether it encrypts its binlog files.
    package var encryptsBinlog: Bool { self[EncryptionSettings.serverVariable] == "ON" }

    /// The name that a variable of the newest MySQL has at this server.
    package func name(of variable: String) -> String {
        guard variables[variable] == nil else { return variable }
        let old = Self.oldName(of: variable)
        return variables[old] == nil ? variable : old
    }

    /// These facts without ``findings``, and without those that change with each commit or second.
    package var steady: ObservedServer {
        var facts = self
        (facts.time, facts.executed, facts.purged, facts.owned, facts.findings) = (nil, GTIDSet(), GTIDSet(), GTIDSet(), [])
        (facts.slowCommits, facts.binlogBytes, facts.isAwaitingACK, facts.waitingAccountChange) = ([], 0, false, nil)
        for index in channels.indices {
            (facts.channels[index].receivedPosition, facts.channels[index].lagSeconds, facts.channels[index].retrieved) = (0, nil, nil)
        }
        return facts
    }

    /// Sets ``findings`` from the ``steady`` facts. So they need no new check while only the others change.
    package mutating func checkRequirements() {
        let facts = steady
        findings = Requirement.all.flatMap { $0.findings(in: facts) }
    }

    /// The findings that matter for one use of the server.
    ///
    /// - Parameter level: nil for all levels.
    package func findings(for role: Requirement.Role, _ level: Requirement.Level? = nil) -> [Finding] {
        findings.filter { finding in finding.levels[role].map { $0 == level ?? $0 } ?? false }
    }
}
