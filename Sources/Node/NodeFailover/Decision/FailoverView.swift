import Common
import LogFormat
import MySQLClient

extension FailoverDecision {
    /// The input of a ``FailoverDecision``: what a node knows about the cluster log, the registered servers and the primary at one moment.
    /// It is made from a ``FailoverObservation``. At the leader, ``FailoverMemory`` adds the running tasks and the timers.
    package struct View: Sendable {
        package var settings: FailoverSettings { didSet { updateStates() } }
        /// Every transaction that is committed in the cluster log.
        package var log: GTIDSet
        /// The transactions that the next primary must have: not those that the cluster never got, or whose loss an operator has accepted.
        package var required: GTIDSet
        /// The transactions that the nodes can no longer serve.
        var purged = GTIDSet()
        /// The bypasses that have not ended, the newest last; see ``setBypasses(marks:)``.
        package var bypasses: [BypassRecord] = []
        /// The ids of the bypasses that a leader has recorded.
        var recordedBypasses: Set<UInt64> = []

        /// Whether the feature level allows the ``RowRecord``, ``FailoverSettings/usersSeen`` and an ``ImportChannel``.
        var hasLevelNine: Bool = true
        /// Whether each node refuses to send a server its own transactions after later ones. Nodes of release 0.8.0 do not.
        var isOrderChecked: Bool = false

        /// See ``Regions/voting(in:)``.
        package var votingRegion: String?

        var servers: [String: ServerRecord] = [:]
        /// The address at which replicas connect to this node.
        var address: HostPort?
        var sources = ReplicaSources()
        /// Seconds since 1970.
        package var now: UInt64 = 0

        /// Whether a quorum of the voters gets no response from the primary, and no reachable voter gets one.
        package var isPrimaryUnreachable = false
        /// The time since any voter last had contact with the primary, in seconds.
        var primaryQuietSeconds = Double.infinity
        /// Whether a quorum of the voters has had connections refused for ``FailoverPolicy/crashMilliseconds``, and no voter gets a
        /// response.
        var isPrimaryRefusing = false
        /// See ``PrimaryWitnesses/isHostSilent(_:)``.
        var isPrimaryHostSilent = false
        /// Why a failover could lose confirmed commits, by the primary's last response to any node, however old; nil if it cannot.
        package var lossRisk: String?
        /// The time of the primary's last response, in seconds since 1970 by the primary's clock.
        package var respondedAt: UInt64?
        /// Whether the cluster reads the primary's binlog at the moment, and has disk space for it.
        package var isReadingBinlog = false
        /// Whether the primary's side has ended this leader's binlog dump, and no new dump has begun.
        var isDumpBroken = false
        /// The time since the dump's last transaction, in seconds; nil unless the primary's port is closed for this node. A primary that
        /// shuts down closes its port first, while its clients still commit.
        var drainSeconds: Double?
        /// Whether the cluster refuses to replicate from the primary, because the primary had lost its own transactions.
        package var isBarred = false
        var bypassProgress = BypassProgress()
        /// Whether Kingbus has tried to enable scheduled events just now.
        var areEventsBackingOff = false

        /// Whether this node has met a higher generation than that of its log.
        package var isReplaced: Bool = false
        /// What has shown in the last seconds that the cluster from before a recovery still runs, as clauses.
        package var signsOfLife: [String] = []
        /// For how long all servers have responded while the cluster waits for its claim, in seconds.
        var watchSeconds: Double = 0
        /// What replaced nodes and archive timelines have, and the log lacked when they were asked.
        package var reports: [AbandonedTransactions] = []

        /// Whether this leader has written the current step itself.
        var isOwnStep = false
        /// For how long this node has known the current step, in seconds.
        var stepAge = 0.0
        /// Seconds since this leader stopped acknowledging the primary in a switchover; nil if the last change was not such a switchover.
        var switchoverAge: Double?
        /// What a switchover has last waited for; empty if that is not known.
        var switchoverWait = ""
        /// Whether the hook has yet to allow the next step; see ``HookSchedule``.
        var waitsForHook = false
        /// See ``ProxyDrain/isAwaited(at:)``.
        var waitsForProxies = false
        /// Why the hook `closed` has failed, if the change waits for its success. It completes "the hook …".
        var hookFailure: String?

        init(settings: FailoverSettings, log: GTIDSet, required: GTIDSet) {
            self.settings = settings
            self.log = log
            self.required = required
            updateStates()
        }

        private mutating func updateStates() {
            for server in settings.servers { self[server.name].state = settings.state(of: server) }
        }

        /// The record of a server. It is empty if nothing is known about that name.
        package subscript(name: String) -> ServerRecord {
            get { servers[name] ?? ServerRecord() }
            set { servers[name] = newValue }
        }

        package var allFacts: [String: ObservedServer] { servers.compactMapValues(\.facts) }

        func names(where condition: (ServerRecord) -> Bool) -> Set<String> { Set(servers.filter { condition($0.value) }.keys) }
    }
}

extension FailoverDecision.View {
    /// Whether the primary has been unreachable for the time of `--detect-after`. ``isPrimaryUnreachable`` already implies the shortest
    /// time that this setting allows, or a silent host.
    ///
    /// A primary that shuts down has a closed port, and confirms its blocked commits if it loses the dump. So it is not overdue while its
    /// dump still delivers transactions: Kingbus must keep storing and acknowledging them.
    package var isPrimaryOverdue: Bool {
        let seconds = settings.policy.detectSeconds
        guard isDumpBroken || drainSeconds ?? .infinity >= Double(seconds) else { return false }
        return isPrimaryUnreachable && (seconds == FailoverPolicy.detectRange.lowerBound || primaryQuietSeconds >= Double(seconds))
    }
}
