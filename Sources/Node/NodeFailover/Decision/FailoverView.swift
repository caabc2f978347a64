import Common
import LogFormat
import MySQLClient
import NodeUpstream

extension FailoverDecision {
    /// What the leader knows. It is made from a ``FailoverObservation``.
    package struct View: Sendable {
        // MARK: - The log

        package var settings: FailoverSettings { didSet { updateStates() } }
        /// Every committed transaction.
        package var log: GTIDSet
        /// The transactions that the next primary must have. This leaves out transactions that the cluster never got, and those whose loss a person
        /// has accepted.
        package var required: GTIDSet
        /// The transactions that the nodes can no longer serve.
        var purged = GTIDSet()
        /// The bypasses that have not ended, the newest last; see ``take(marks:)``.
        package var bypasses: [BypassRecord] = []
        /// The ids of the bypasses that a leader has recorded.
        var recordedBypasses: Set<UInt64> = []

        // MARK: - The servers and the nodes

        /// By name.
        var servers: [String: ServerRecord] = [:]
        /// The address at which replicas connect to this node.
        var address: HostPort?
        var sources = ReplicaSources()
        /// Seconds since 1970.
        package var now: UInt64 = 0

        // MARK: - The primary, and the dump from it

        /// Whether a majority of the voters gets no answer from the primary, and no voter that can be reached gets one.
        package var isPrimarySilent = false
        /// The time since the primary's last sign of life to any voter, in seconds.
        var primaryQuietSeconds = Double.infinity
        /// Whether the primary's machine has refused the connections of a majority of the voters for ``FailoverPolicy/crashMilliseconds``, and
        /// no voter that can be reached gets an answer.
        var isPrimaryRefusing = false
        /// Why a failover could lose confirmed commits; nil if it cannot. The source is the primary's last response to any node, which may be old.
        package var lossRisk: String?
        /// The time of that answer, in seconds since 1970 by the primary's clock.
        package var answeredAt: UInt64?
        /// Whether the cluster pulls from the primary at the moment, and has space to store what it gets.
        package var isPulling = false
        /// Whether this leader's dump was ended from the primary's side, and no other one has begun.
        var isDumpCut = false
        /// The time since the dump's last transaction, in seconds, if the primary's port is closed for this node; otherwise nil.
        var drainSeconds: Double?
        /// Whether the cluster refuses to pull from the primary, because the primary had lost transactions that it had committed itself.
        package var isBarred = false
        var bypassProgress = BypassProgress()
        /// Whether Kingbus has tried to enable scheduled events just now.
        var areEventsBackingOff = false

        // MARK: - The current step of a change

        /// Whether this leader has written the current step itself.
        var isOwnStep = false
        /// For how long this node has known the current step, in seconds.
        var stepAge = 0.0
        /// The time since this leader closed the primary in a planned change, in seconds; nil if the last change was another one.
        var plannedAge: Double?
        /// What a planned change has last waited for; empty if that is not known.
        var leavingWait = ""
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

        /// The ``ServerRecord/facts`` of all servers that have some, by name.
        package var allFacts: [String: ObservedServer] { servers.compactMapValues(\.facts) }

        /// The names of the servers whose records meet a condition.
        func names(where condition: (ServerRecord) -> Bool) -> Set<String> { Set(servers.filter { condition($0.value) }.keys) }
    }
}

extension FailoverDecision.View {
    /// Whether the primary has been silent for as long as the settings demand. A silent one has been so for the shortest time that they allow.
    ///
    /// A server that shuts down reports its waiting commits as done. So it keeps its ACKs for as long as its dump brings transactions.
    package var isPrimaryOverdue: Bool {
        let seconds = settings.policy.detectSeconds
        guard isDumpCut || drainSeconds ?? .infinity >= Double(seconds) else { return false }
        return isPrimarySilent && (seconds == FailoverPolicy.detectRange.lowerBound || primaryQuietSeconds >= Double(seconds))
    }
}
