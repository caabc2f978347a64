import LogFormat

/// Which alerts follow from which, and which cause is the most urgent.
///
/// The table needs only what released nodes send, so `kingbus-ctl` can apply it to each of them. A code that the table does not know is
/// a cause. A risk of lost commits follows only from an alert that reports the same risk.
struct CauseTable {
    /// One kind of cause.
    struct Row {
        /// Whether an alert is such a cause.
        let matches: (AlertAnswer) -> Bool
        /// The alerts that can follow from it.
        var explains: [AlertCode] = []
        /// Whether it also explains why the upstream does not run, if the node has no alert for that.
        var stopsUpstream: Bool = false
        /// Whether it keeps the cluster from storing commits, and a bypass would let them go on.
        var needsBypass: Bool = false
    }

    let status: StatusAnswer
    let servers: [ServerStatus]

    /// The alerts that report commits that were seen to wait.
    static let stalls: [AlertCode] = [.primaryStuck, .largeTransaction]
    /// The alerts that report stopped commits.
    static let stops: [AlertCode] = [.noPrimary, .primaryClosed] + stalls
    /// What follows if the primary does not answer. `upstream_silent` is missing, because its hint is the way out if nobody can log in.
    private static let lostLink: [AlertCode] = [
        .upstreamUnreachable, .upstreamConnectionFailed, .upstreamConnectionClosed, .upstreamCutOff, .upstreamDumpEnded,
        .upstreamQueryFailed, .noStandby, .definitionsUnavailable,
    ]
    /// What follows if the primary refuses the account.
    private static let refusal: [AlertCode] = [.upstreamAccessDenied, .upstreamLoginFailed, .noStandby, .definitionsUnavailable]
    /// Alerts about the upstream that do not stop it.
    private static let upstreamWarnings: [AlertCode] = [.upstreamCandidateAhead, .upstreamCandidateWaits, .upstreamSemiSync]
    /// What keeps a replica from becoming the primary.
    private static let unfit: [AlertCode] = [
        .serverHeld, .serverSuspect, .serverReturning, .serverUnsuitable, .serverReplication, .serverBehind, .serverLogin, .serverOther,
    ]

    /// The most urgent first. The rows have no cycle, so each consequence has a cause that is shown.
    var rows: [Row] {
        let isReading = status.upstream.state == .running
        // What follows if the cluster stores nothing. Commits that need no ACK wait for something else, such as a lock.
        let waiting = (has([.bypass, .primarySemiSync]) ? [] : Self.stalls) + [.failoverPaused]
        let (isChanging, lacksCandidate) = (has([.noPrimary]), areAllCandidates(isUnfit))
        // Kingbus brings back a former primary by itself, and `no_primary` has the command if it cannot.
        let isObstacle: (AlertAnswer) -> Bool = { isUnfit($0) && !$0.has(.serverReturning) }
        let isBlocked = isChanging && areAllCandidates(isObstacle)
        return [
            Row(matches: { $0.has(anyOf: Self.stalls) && has([.bypass]) }),
            Row(
                matches: { $0.has(.noLeader) },
                // Without a majority, each release names the missing members in the hint.
                explains: waiting + (hasMajority ? [] : [.memberUnreachable]) + [
                    .noPrimary, .noCandidate, .serverReplication, .serverBehind, .serverReturning, .flowControl, .archiveBehind,
                ], stopsUpstream: true, needsBypass: true),
            // Until its claim, a recovered cluster reads from no server and changes none.
            Row(
                matches: { $0.has(.recoveryWaits) },
                explains: waiting + Self.lostLink + [
                    .noPrimary, .primaryGone, .primaryClosed, .noCandidate, .serverReplication, .serverBehind, .serverReturning,
                    .archiveBehind,
                ], stopsUpstream: true),
            // A primary that lets nobody in looks as if it were gone. Only the alert about a stalled login has the way out.
            Row(matches: { $0.has(.upstreamSilent, .stalledLogin) && !isChanging && !isReading }),
            Row(matches: { $0.has(.primaryGone) }, explains: Self.lostLink, stopsUpstream: true),
            // What a change waits for is more urgent than `no_primary`. That stays a cause, because its hint has other ways out.
            Row(matches: { isChanging && $0.has(.serverWritable) && candidate(of: $0) != nil }),
            Row(matches: { isChanging && isObstacle($0) && server(of: $0)?.isChosen == true }),
            Row(matches: { isBlocked && isObstacle($0) && candidate(of: $0)?.readOnly != nil }),
            Row(matches: { isBlocked && isObstacle($0) && candidate(of: $0) != nil }),
            Row(matches: { $0.has(.noPrimary) }, explains: Self.lostLink, stopsUpstream: true),
            Row(matches: { $0.has(.serverSuspect) && isAboutPrimary($0) && server(of: $0)?.readOnly != false }, explains: [.primaryClosed]),
            Row(matches: { $0.has(.primaryClosed) }, explains: [.failoverPaused]),
            Row(matches: stopsStoring, explains: waiting + [.upstreamSpool], stopsUpstream: true, needsBypass: true),
            Row(matches: { isExpiryAtLogin($0) && isAboutPrimary($0) && !isReading }, needsBypass: true),
            Row(matches: { isRefusalOfPrimary($0) && !isReading }, explains: Self.refusal, needsBypass: true),
            // A person has stopped it, and the command that starts it is safer than a bypass.
            Row(matches: { stopsReading($0) && status.upstream.state == .stopped }, explains: waiting),
            Row(matches: stopsReading, explains: waiting, needsBypass: true),
            Row(matches: { $0.has(anyOf: Self.stalls) }),
            Row(matches: { $0.has(.primarySemiSync) }, explains: [.failoverPaused, .upstreamSemiSync]),
            Row(matches: { $0.has(.primaryPurged) }, explains: [.failoverPaused]),
            Row(matches: { $0.has(.bypass) }),
            // Clients see wrong rows now, and the hint of another server's alert could overwrite the right ones.
            Row(matches: { $0.has(.serverRows, .promoted) }),
            Row(matches: isExpiryAtLogin),
            Row(matches: isRefusalOfPrimary, explains: Self.refusal),
            Row(matches: { $0.has(.serverSettings) && isAboutPrimary($0) }, explains: [.upstreamSemiSync]),
            // A replica without an alert has a reason that only `no_candidate` names, such as its zone.
            Row(matches: { isUnfit($0) && candidate(of: $0) != nil }, explains: lacksCandidate ? [.noCandidate] : []),
            Row(matches: { $0.has(anyOf: [.archiveUnreachable, .archivePaused]) }, explains: [.archiveBehind]),
        ]
    }

    /// Whether the status has an alert with one of the codes.
    func has(_ codes: [AlertCode]) -> Bool { status.alerts.contains { $0.has(anyOf: codes) } }

    /// Whether an alert is a cause, although its code can be a consequence. The limit of failovers per hour is such a case.
    static func hasOwnCause(_ alert: AlertAnswer) -> Bool { alert.has(.failoverPaused) && !alert.has(.failoverPaused, .consequence) }

    /// Whether an alert reports that the leader's disk, or those of a majority, take nothing more.
    func stopsStoring(_ alert: AlertAnswer) -> Bool {
        guard alert.has(anyOf: [.diskSpace, .diskStalled]), let subject = alert.subject else { return false }
        let stalled = voters.filter { voter in status.alerts.contains { $0.has(.diskStalled) && $0.subject == voter.name } }
        return [status.leader, AlertSubject.cluster].contains(subject)
            || alert.has(.diskStalled) && stalled.contains { $0.name == subject } && 2 * stalled.count > voters.count
    }

    private func stopsReading(_ alert: AlertAnswer) -> Bool {
        status.upstream.state != .running && (alert.code.isEmpty || alert.code.hasPrefix("upstream_"))
            && !alert.has(anyOf: Self.upstreamWarnings)
    }

    /// `server_login` has the server's error and the remedy, and `primary_login` shows that the account is the cause.
    private func isRefusalOfPrimary(_ alert: AlertAnswer) -> Bool {
        alert.has(.serverLogin) && status.alerts.contains { $0.has(.primaryLogin) && $0.subject == alert.subject }
    }

    /// An error of TLS does not say what is wrong with a certificate. The alert about its end does.
    private func isExpiryAtLogin(_ alert: AlertAnswer) -> Bool {
        alert.has(.certificateExpires, .expired)
            && status.alerts.contains { $0.has(.serverLogin) && $0.subject == alert.subject }
    }

    private var voters: [MemberStatus] { status.members.filter { $0.role != .learner } }

    private var hasMajority: Bool { 2 * voters.count(where: \.reachable) > voters.count }

    /// The servers that may become the primary if they are sound.
    private var candidates: [ServerStatus] { servers.filter { $0.role != .primary && $0.priority > 0 && !status.isStandby($0.name) } }

    /// A replica that only differs can still be promoted.
    private func isUnfit(_ alert: AlertAnswer) -> Bool { alert.has(anyOf: Self.unfit) || alert.has(.serverRows, .filter) }

    private func areAllCandidates(_ isReason: (AlertAnswer) -> Bool) -> Bool {
        candidates.allSatisfy { server in status.alerts.contains { $0.subject == server.name && isReason($0) } }
    }

    private func server(of alert: AlertAnswer) -> ServerStatus? { servers.first { $0.name == alert.subject } }

    private func candidate(of alert: AlertAnswer) -> ServerStatus? { candidates.first { $0.name == alert.subject } }

    private func isAboutPrimary(_ alert: AlertAnswer) -> Bool { server(of: alert)?.role == .primary }
}
