import Common
import LogFormat
import MySQLClient

/// Everything that the leader knows about one registered server, apart from its registration in the log.
package struct ServerRecord: Sendable {
    /// The states of the drawing in docs/guides/rejoin.md. The state selects the rules for a server.
    enum State: Hashable, Sendable {
        /// ``PrimaryRules``, or ``SwitchoverRules`` during a switchover.
        case primary
        /// It is to become the primary: ``ChoiceRules``, ``CatchUpRules`` and ``PromotionRules``.
        case chosen
        /// ``ReplicaRules``.
        case replica
        /// ``RejoinRules``.
        case left, fenced, undoing, undone, held
    }

    /// The server's response to the last poll.
    enum Answer: Sendable {
        /// The server does not respond.
        case none
        /// It responds, but has not been polled since its last task, or since this node began to lead.
        case outdated
        /// A session that is not a running task holds the ``TaskLock``. These facts can show a danger, but never prove that something is safe.
        case unsettled(ObservedServer)
        /// In ``PrimaryStep/Step/closed`` and later steps the log no longer grows, so these facts can be compared with it.
        case current(ObservedServer)
    }

    /// What tasks have shown about the transactions that only this server has.
    struct Evidence: Hashable, Sendable {
        /// Transactions that no client can miss: no client was told that they are committed, or they change no data.
        var expendable = GTIDSet()
        /// The transactions that the last task has undone; nil if it was another task.
        var undone: GTIDSet?
        /// The GTIDs that the server has from ``ServerTask/skip(_:)``.
        var skipped = GTIDSet()
        /// Whether the last task was a ``BinlogReset``, and has succeeded.
        var isReset = false
        /// The run of the last ``ServerTask/refetchRelayLog(inRun:)`` that has succeeded.
        var refetchedRun: UInt64?
        /// The transactions that ``ServerTask/findHarmless(_:)`` has looked for, and those of them that change no data.
        var inspected: GTIDSet = GTIDSet()
        var harmless: GTIDSet = GTIDSet()
        /// Why the last task cannot succeed before a person has done something.
        var reasonToHold: String?
        var holdCause = RegisteredServer.HoldCause.other
    }

    /// A ``ServerTask/findCrash(after:before:)``, and its result.
    struct CrashCheck: Hashable, Sendable {
        var task: ServerTask
        var hasCrashed: Bool
    }

    /// It follows from ``FailoverDecision/View/settings``.
    var state = State.replica

    // MARK: - From the polls

    var answer = Answer.none
    /// What its responses have shown over time.
    package var progress: ServerProgress = ServerProgress()
    /// The `server_id` in its last response, however old.
    package var serverID: UInt32?
    /// Its readers when it last accepted writes, apart from the nodes and the registered servers.
    var formerReaders: [DirectReader] = []
    /// Whether it responds, but a new login fails. Every task needs one.
    var refusesLogin = false
    /// See ``RequestedChanges/servers(in:)``.
    var isRequested = false

    // MARK: - From the leader's tasks

    /// The task that is under way.
    var task: ServerTask?
    /// Whether a task has failed, and must not be repeated yet.
    var isBackingOff = false
    /// Whether a task that ``ServerTask/isOptional`` has ended just now. If that had no effect, it must not be repeated at once.
    var wasRestored = false
    /// Whether a task has failed in this epoch while the server was chosen.
    var hasFailed = false
    /// Whether its source could not be changed. Kingbus may have left its receiver stopped.
    var isUnmoved = false
    var evidence = Evidence()
    var crashCheck: CrashCheck?

    /// The facts of a current ``answer``; nil for any other one.
    package var facts: ObservedServer? {
        get { if case .current(let facts) = answer { facts } else { nil } }
        set { answer = newValue.map(Answer.current) ?? .none }
    }

    /// The facts of an unsettled ``answer``; nil for any other one.
    var unsettledFacts: ObservedServer? { if case .unsettled(let facts) = answer { facts } else { nil } }

    /// Whether the server responds, and a current ``answer`` is on its way.
    var awaitsAnswer: Bool {
        switch answer {
        case .outdated, .unsettled: true
        case .none, .current: false
        }
    }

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
    /// Why Kingbus must change nothing at the server that has given this answer, as a clause; nil if it may.
    package func reasonToLeaveAlone(_ facts: ObservedServer) -> String? {
        guard facts.serverUUID == serverUUID else {
            return "its server_uuid is \(facts.serverUUID), but it was registered with \(serverUUID)"
        }
        if facts.hasUnfinishedCopy { return "a clone to it has not finished" }
        return facts.isGroupMember ? "it is a member of Group Replication" : nil
    }
}
