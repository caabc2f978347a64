import Common
import LogFormat
import MySQLClient

/// What the leader knows about one registered server, apart from its registration in the log: its last response, and the state of its
/// tasks. The rules read it from the ``FailoverDecision/View``.
package struct ServerRecord: Sendable {
    /// The states of the drawing in docs/guides/rejoin.md. The state selects the rules for a server.
    enum State: Hashable, Sendable {
        /// ``PrimaryRules``, or ``SwitchoverRules`` during a switchover.
        case primary
        /// The server is to be promoted: ``ChoiceRules``, ``CatchUpRules`` and ``PromotionRules``.
        case chosen
        /// ``ReplicaRules``.
        case replica
        /// ``RejoinRules``.
        case left, fenced, undoing, undone, held
    }

    /// The server's response to the last poll.
    enum Response: Sendable {
        /// The server does not respond.
        case none
        /// It responds, but has not been polled since its last task, or since this node began to lead.
        case outdated
        /// The ``TaskLock`` is held by a session other than this leader's running task, such as a former leader's. That session may still
        /// change the server. So these facts can show a danger, but never prove that something is safe.
        case unsettled(ObservedServer)
        /// The rules can rely on these facts. Between two primaries the log does not grow, so the facts can be compared with it.
        case current(ObservedServer)
    }

    /// What tasks have shown about this server, mostly about its errant transactions.
    struct Evidence: Hashable, Sendable {
        /// Transactions whose loss no client would notice: they were never confirmed to a client, or they change no data.
        var expendable = GTIDSet()
        /// The transactions that the last task has rolled back; nil if it was another task.
        var rolledBack: GTIDSet?
        /// The GTIDs that the server has from ``ServerTask/skip(_:)``.
        var skipped = GTIDSet()
        /// Whether the last task was a ``BinlogReset``, and has succeeded.
        var isReset = false
        /// The server's start time at the last ``ServerTask/refetchRelayLog(inRun:)`` that has succeeded.
        var refetchedRun: UInt64?
        /// The server's start time at the last ``ServerTask/installPlugin(inRun:)`` that it has refused.
        var runWithoutPlugin: UInt64?
        /// The server's transactions at the last ``ServerTask/restartApplier(after:)`` that was refused.
        var refusedRestart: GTIDSet?
        /// The transactions that ``ServerTask/findHarmless(_:)`` has searched for, and the subset that changes no data.
        var inspected: GTIDSet = GTIDSet()
        var harmless: GTIDSet = GTIDSet()
        /// What the last ``ServerTask/saveAbandoned(_:)`` was to save, and its result, which is empty after a failure.
        var savedGTIDs: GTIDSet = GTIDSet()
        var saved: ServerTask.Saved = ServerTask.Saved()
        /// Why the last task cannot succeed until an operator acts.
        var reasonToHold: String?
        var holdCause = RegisteredServer.HoldCause.other
    }

    /// A ``ServerTask/findCrash(after:before:)``, and its result.
    struct CrashCheck: Hashable, Sendable {
        var task: ServerTask
        var hasCrashed: Bool
    }

    /// The state follows from ``FailoverDecision/View/settings``.
    var state = State.replica

    var response = Response.none
    /// What its responses have shown over time.
    package var progress: ServerProgress = ServerProgress()
    /// The `server_id` in its last response, however old.
    package var serverID: UInt32?
    /// The release and the accounts in that response.
    var lastRelease: ServerVersion?
    var lastAccounts: ServerAccounts?
    /// The binlog clients that read directly from it when it was last writable, apart from the nodes and the registered servers.
    var formerReaders: [DirectReader] = []
    /// Whether it responds, but a new login fails. Every task needs one.
    var refusesLogin = false
    /// Whether an operator's request is changing the server; see ``RequestedChanges/servers(in:)``.
    var isRequested = false

    var task: ServerTask?
    /// Whether a task has failed, and must not be repeated yet.
    var isBackingOff = false
    /// Whether a task that ``ServerTask/isOptional`` has ended just now. If that had no effect, it must not be repeated at once.
    var justRanOptionalTask = false
    /// Whether a task has failed in this epoch while the server was chosen.
    var hasFailed = false
    /// How often in a row a task that ``ServerTask/opensPrimary`` has failed in this epoch.
    var failedOpenings: Int = 0
    /// Whether a change of its replication source has failed or was interrupted. Kingbus may have left its I/O thread stopped.
    var isMoveIncomplete = false
    /// The nodes at which this leader has pointed it in the last minute.
    var triedSources: Set<HostPort> = []
    var evidence = Evidence()
    var crashCheck: CrashCheck?

    package var facts: ObservedServer? {
        get { if case .current(let facts) = response { facts } else { nil } }
        set { response = newValue.map(Response.current) ?? .none }
    }

    /// Nil if the server has never responded to this node.
    package var release: ServerVersion? { facts?.release ?? lastRelease }

    var unsettledFacts: ObservedServer? { if case .unsettled(let facts) = response { facts } else { nil } }

    /// Whether the server responds, and a current ``response`` is on its way.
    var awaitsResponse: Bool { if case .outdated = response { true } else { unsettledFacts != nil } }

    /// Whether a task may begin.
    var isReady: Bool { task == nil && !isBackingOff }
}

extension FailoverSettings {
    func state(of server: RegisteredServer) -> ServerRecord.State {
        if let primary, primary.server == server.name, primary.step != .closed { return primary.step == .chosen ? .chosen : .primary }
        switch server.standing {
        case .member: return .replica
        case .left: return .left
        case .fenced: return .fenced
        case .undoing: return .undoing
        case .undone: return .undone
        case .held: return .held
        }
    }
}

extension RegisteredServer {
    /// Why Kingbus must change nothing at the server that has reported these facts, as a clause; nil if it may.
    package func reasonToLeaveAlone(_ facts: ObservedServer) -> String? {
        guard facts.serverUUID == serverUUID else {
            return "its server_uuid is \(facts.serverUUID), but it was registered with \(serverUUID)"
        }
        if facts.hasUnfinishedCopy { return "a clone to it has not finished" }
        return facts.isGroupMember ? "it is a member of Group Replication" : nil
    }
}
