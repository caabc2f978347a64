import Common
import LogFormat
import LogStore
import Logging
import MySQLClient
import MySQLWire
import NIOCore
import NodeBase
import NodeConsensus
import Synchronization

/// Pulls from the cluster's upstream while this node leads. It connects to the first candidate that can be used, passes batches to consensus, and
/// connects again after a failure. ``CandidateChoice`` decides where and when.
///
/// A dump request names only committed transactions, because some servers treat each GTID in it as acknowledged. So a new dump waits until everything
/// that this leader has proposed is committed or given up.
///
/// It runs on the event loop of consensus and calls consensus directly, because a commit at a semi-synchronous primary waits for it. Such a primary
/// gets an ACK as soon as its transactions are committed here.
package final class Upstream: @unchecked Sendable {  // Mutable state is touched on `loop` only; what others ask is behind `shared`.
    package enum State: String, Sendable {
        case running, connecting, stopped, blocked
    }

    /// What the cluster's status shows.
    package struct Status: Sendable {
        package var state = State.stopped
        /// The server from which Kingbus pulls; nil if there is none.
        package var server: HostPort?
        /// Why Kingbus cannot pull, for each candidate that was tried; empty while it pulls.
        package var failures: [UpstreamFailure] = []
        /// Problems that a person should correct, although Kingbus pulls.
        package var warnings: [UpstreamFailure] = []
        var version = ""
        var lastTimestamp: UInt32 = 0
        /// When the newest event arrived.
        package var lastArrival: NIODeadline = .uptimeNanoseconds(0)
        /// Whether this leader's last dump was ended from the server's side, and no other one has begun.
        package var isCut: Bool = false
        /// Whether this leader has taken all that the server has sent: the dump is idle, or the server has ended it in good order.
        package var isDrained: Bool = false
        /// Whether an ``ACKWaker`` is under way.
        package var isWaking: Bool = false
        package var events: UInt64 = 0
        package var bytes: UInt64 = 0
        package var transactions: UInt64 = 0
        package var connections: UInt64 = 0
        /// Bytes received and not committed yet.
        package var pendingBytes = 0
        /// Whether each commit that the server reports to a client is committed here, too.
        package var isSemiSync = false
        /// Whether this node has a connection with which it could pull at once if it led.
        package var hasStandby = false
        /// Why it lacks one, as a clause; nil if it has one, or has only just used or lost it.
        package var standbyProblem: String?
        /// Bytes that events which are being received still need on the disk.
        package var neededBytes: UInt64 = 0
        /// What the server in use had when it was last asked, about once a minute.
        package var serverExecuted = GTIDSet()
        /// The disks that are nearly full. Kingbus does not pull if there are any.
        package var fullDisks: Set<Disks> = []
        /// The ``ACKPacer/meanDelay`` at the last ACK that was held; nil without flow control.
        var lastDelay: (mean: TimeAmount, at: NIODeadline)?

        /// All ``failures``, joined into one.
        package var failure: UpstreamFailure? { .joining(failures) }

        /// After a second without an event the server has sent all that it has.
        private static let silence = TimeAmount.seconds(1)

        /// How old the newest event is while there are more to come, in seconds; 0 if there are none.
        ///
        /// - Parameter time: the time of day, in seconds since 1970.
        package func lagSeconds(at now: NIODeadline, time: UInt64) -> Double {
            let isBehind = pendingBytes > 0 || now - lastArrival < Self.silence
            return isBehind ? max(0, Double(time) - Double(lastTimestamp)) : 0
        }
    }

    package struct Options: Sendable {
        var spoolDirectory: String
        var heartbeat: TimeAmount
        var startSet: GTIDSet?
        /// The address at which clients connect to this node.
        var address: HostPort?
        /// The time between checks of earlier candidates while Kingbus pulls from a later one.
        var probeInterval: TimeAmount
        /// The time between checks of each candidate, also of the one in use, for problems that a dump does not show.
        var watchInterval: TimeAmount
        /// The time between checks of the ``Standby``.
        var standbyInterval: TimeAmount

        package init(
            spoolDirectory: String, heartbeat: TimeAmount = .seconds(5), startSet: GTIDSet? = nil, address: HostPort? = nil,
            probeInterval: TimeAmount = .seconds(5), watchInterval: TimeAmount = .seconds(60), standbyInterval: TimeAmount = .seconds(1)
        ) {
            self.spoolDirectory = spoolDirectory
            self.heartbeat = heartbeat
            self.startSet = startSet
            self.address = address
            self.probeInterval = probeInterval
            self.watchInterval = watchInterval
            self.standbyInterval = standbyInterval
        }
    }

    /// Nothing more is proposed while this many bytes are proposed and not committed yet.
    static let maxProposedBytes = 16 << 20
    /// The delay before a leader that no quorum has confirmed asks again.
    private static let confirmDelay = TimeAmount.milliseconds(250)

    package typealias Confirm = @Sendable (UInt64, @escaping @Sendable (Bool) -> Void) -> Void

    var loop: any EventLoop { consensus.loop }
    private let confirmLeadership: Confirm
    let consensus: Consensus
    let committed: CommittedLog
    let sealer: Sealer
    let options: Options
    let logger: Logger
    let shared = Mutex(Status())
    let presentedCertificates = Mutex<[String: PeerCertificate]>([:])
    /// How long batches took from their proposal until they were committed.
    package let commitTimes = DurationCounts()

    private(set) var settings = UpstreamSettings()
    private(set) var term: UInt64?
    /// The term in which this node leads; nil if it does not lead. Unlike ``term``, it stays set while consensus completes the work of a connection
    /// that has ended.
    private var lastTerm: UInt64?
    var choice = CandidateChoice(count: 0)
    var watch = ProbeSchedule()
    var connection: DumpConnection?
    /// A connection that is ready for the next dump.
    var standby: Standby?
    private var isConnecting = false
    /// Identifies the connection that is being made; nil if there is none, or if it was given up.
    private var attempt: ObjectIdentifier?
    private var retry: Scheduled<Void>?
    private(set) var isPausedForSpace = false
    /// Blocks of servers that are not in the log yet.
    private var blocks: [UpstreamBlock] = []
    /// The server from which the events of an epoch come, as far as this process knows.
    var source: (serverUUID: String, epoch: UInt64)?
    /// Servers that refuse connections without compression, as `host:port`.
    var compressingServers: Set<String> = []
    /// The logins that got no answer in time, by `host:port`.
    var stalledLogins: [String: StalledLogins<OpenLogin>] = [:]
    /// The newest transaction that a connection has brought, and the server that sent it. The next connection's server is compared with it.
    private(set) var lastTransaction: (held: HeldTransaction, serverUUID: String)?
    /// False from a failure that ``UpstreamFailure/prohibitsResuming`` until the next dump serves.
    var mayResume = true
    /// Until this time, flow control delays no ACK.
    var unpacedUntil = NIODeadline.distantPast
    /// See ``onConnectionCut(_:)``.
    private(set) var reportCut: @Sendable () -> Void = {}
    /// The `server_uuid` of each replica that is connected to a node of the cluster.
    private var followers: @Sendable () -> Set<String> = { [] }

    /// - Parameter confirm: asks whether this node still leads in a term. It is called on `loop`, and may answer on any thread.
    package init(consensus: Consensus, sealer: Sealer, options: Options, confirm: Confirm? = nil, logger: Logger) {
        confirmLeadership = confirm ?? { term, completion in consensus.confirmLeadership(term: term, completion: completion) }
        self.consensus = consensus
        committed = consensus.committed
        self.sealer = sealer
        self.options = options
        self.logger = logger
    }

    package var status: Status { shared.withLock { $0 } }

    // MARK: - What begins and ends it

    // Any thread may call these functions. They wait for the loop's next turn, because consensus calls some of them in the middle of its work,
    // and a connection that ends calls consensus.

    /// Keeps a connection ready from now on, also while this node does not lead.
    ///
    /// - Parameter situation: called on `loop`, before each check of the connection.
    package func keepStandby(_ situation: @escaping @Sendable () -> Standby.Situation) {
        loop.execute { self.standby = Standby(for: self, every: self.options.standbyInterval, situation: situation) }
    }

    package func setFollowers(_ followers: @escaping @Sendable () -> Set<String>) { loop.execute { self.followers = followers } }

    /// - Parameter action: called on `loop` if the server has ended the dump or the standby.
    package func onConnectionCut(_ action: @escaping @Sendable () -> Void) { loop.execute { self.reportCut = action } }

    /// Sets the term in which consensus allows this node to pull; nil if it may not pull any more.
    package func ingestTermChanged(_ term: UInt64?) {
        loop.execute { [self] in
            self.term = term
            guard let term else {
                lastTerm = nil
                return disconnect(because: .ended("not_leader", "this node is not the leader"))
            }
            if term != lastTerm {
                // Forget why an earlier leader could not pull. The cause may be gone; if not, this leader gets the same failure again.
                lastTerm = term
                // This transaction may not be committed. Another leader may have stored a different one under that GTID.
                (lastTransaction, mayResume) = (nil, true)
                resetCandidates()
            }
            reconsider()
        }
    }

    package func settingsChanged(_ settings: UpstreamSettings) {
        loop.execute { [self] in
            let isSame = settings.isSameOrder(as: self.settings)
            let old = exchange(&self.settings, with: settings)
            // Keep no copy of a block that is in the log. Otherwise it would still apply after a person has lifted it there.
            blocks.removeAll { settings.bars($0.serverUUID) }
            guard !isSame else { return }
            // A connection that is given up now may not be made again: nobody can log in while a CREATE USER waits for its ACK.
            let isSameServer = settings.hasOnlyServer(of: old)
            if isSameServer, !isBetweenPrimaries { standby?.settingsChanged(isRenewed: settings.urls != old.urls) } else { standby?.end() }
            endLoginPauses()
            abandonAttempt()
            resetCandidates()
            if isSameServer, settings.isStarted, settings.blocks == old.blocks, connection?.semiSync?.isEnabled == true,
                committed.snapshot.state.settings.failover.openPrimary != nil, !consensus.isIngestBroken
            {
                if settings.urls != old.urls { connection?.isOutdated = true }
                return publishStatus()
            }
            disconnect(because: .retry(.upstreamSettings, "the upstream's settings changed"))
            // Consensus accepts no more events until it learns that the dump from the old servers has ended. If there is no connection whose end
            // reports that, report it here.
            if connection == nil, consensus.isIngestBroken, let term { end(term) }
            reconsider()
        }
    }

    /// Whether the registered primary is closed, and the next one is not open yet.
    var isBetweenPrimaries: Bool {
        loop.preconditionInEventLoop()
        let failover = committed.snapshot.state.settings.failover
        return failover.primary != nil && failover.openPrimary == nil
    }

    /// Ends a dump that was begun with another URL. Call this if there is a new standby for the next one, or none is needed.
    func renewDump() {
        loop.preconditionInEventLoop()
        if connection?.isOutdated == true { disconnect(because: .retry(.upstreamSettings, "the upstream's settings changed")) }
    }

    /// Forgets all failures and tries again at once. Call this if their cause may be gone.
    package func tryAgain() {
        loop.execute { [self] in
            endLoginPauses()
            abandonAttempt()
            resetCandidates()
            reconsider()
        }
    }

    /// Stops waiting for a connection that is being made. If the server's machine is silent, that takes ten seconds, and commits at the next primary
    /// would wait as long.
    private func abandonAttempt() { if attempt.take() != nil { isConnecting = false } }

    /// The disks that are nearly full: this node's, or those of so many other members that no majority has space.
    package enum Disks { case own, others }

    /// Pauses the dump while any disks are nearly full.
    package func setLacksSpace(_ lacksSpace: Bool, on disks: Disks) {
        loop.execute { [self] in
            let fullDisks = shared.withLock { shared in
                if lacksSpace { shared.fullDisks.insert(disks) } else { shared.fullDisks.remove(disks) }
                return shared.fullDisks
            }
            guard isPausedForSpace == fullDisks.isEmpty else { return }
            isPausedForSpace.toggle()
            if isPausedForSpace, connection != nil { shared.withLock { $0.isDrained = false } }
            if isPausedForSpace { connection?.handler.pause() } else { pump() }
        }
    }

    package func stop() {
        loop.execute { [self] in
            settings.isStarted = false
            standby?.end()
            standby = nil
            closeStalledLogins()
            disconnect(because: .ended("stopped", "the node is shutting down"))
            reconsider()
        }
    }

    /// Forgets what was wrong with the candidates.
    private func resetCandidates() {
        retry?.cancel()
        retry = nil
        blocks = []
        connection?.nextFailure = nil
        choice = CandidateChoice(count: settings.urls.count, last: settings.candidate)
        watch = ProbeSchedule()
        shared.withLock { ($0.isCut, $0.isDrained) = (false, $0.isDrained && connection != nil) }
    }

    // MARK: - Connecting

    private func reconsider() {
        loop.preconditionInEventLoop()
        defer { publishStatus() }
        guard connection == nil, !isConnecting, retry == nil else { return }
        guard settings.isStarted, !settings.urls.isEmpty, let term else { return }
        switch choice.next(at: .now()) {
        case .connect: confirm(term: term)
        case .wait(let time): wait(time - .now())
        }
    }

    /// Connects if a quorum still follows this node. Without this check, a former leader that was suspended for a while would end the dump of the new
    /// leader, because both have the same `server_uuid` for the upstream.
    private func confirm(term: UInt64) {
        isConnecting = true
        confirmLeadership(term) { [self] isConfirmed in
            // Do not connect at once: consensus calls this in the middle of its work, and a new connection calls consensus.
            loop.execute { [self] in
                findResumption { [self] resumption in
                    isConnecting = false
                    guard self.term == term, settings.isStarted, isConfirmed else {
                        // The node may have lost its leadership and won it again since it asked.
                        if self.term == term, settings.isStarted { wait(Self.confirmDelay) } else { reconsider() }
                        return
                    }
                    connect(term: term, resumption)
                }
            }
        }
    }

    private func connect(term: UInt64, _ resumption: Resumption?) {
        loop.preconditionInEventLoop()
        guard !settings.urls.isEmpty, case .connect(let candidate) = choice.next(at: .now()) else { return reconsider() }
        let target: Target
        do { target = try makeTarget(candidate) } catch {
            failed(
                candidate,
                .blocked(
                    .upstreamSettings, "the upstream's settings cannot be used: \(error)", hint: "Set them with kingbus-ctl upstream set."))
            return reconsider()
        }
        let state = committed.snapshot.state
        let contact = NIOLoopBoundBox(UpstreamContact(epoch: max(state.epoch, 1)), eventLoop: loop)
        let makeStart: UpstreamConnection.MakeStart = { [self] preparation in
            let isNew = beginsEpoch(preparation.facts, after: state)
            contact.value = UpstreamContact(epoch: isNew ? state.nextEpoch : state.epoch, start: preparation.dumpSet)
            return DumpAssembler.Start(
                held: preparation.dumpSet,
                stored: isNew ? nil : UpstreamPosition(file: state.file, offset: state.position),
                format: isNew ? nil : try? FormatDescriptionEvent(decoding: state.formatDescription.span.bytes),
                checksum: preparation.facts.checksum, spoolDirectory: options.spoolDirectory,
                fileTime: try? EventHeader(decoding: state.formatDescription.span.bytes).timestamp, first: preparation.resumption)
        }
        var ours = ours(state)
        ours.resumption = resumption
        if let ready = standby?.take(for: candidate) {
            connected(ready.handler, ready.context, candidate, target, contact, term, hasSameHistory: true)
            return ready.handler.begin(ours, ready.context, makeStart: makeStart)
        }
        isConnecting = true
        let handler = makeHandler(target, ours, makeStart: makeStart)
        attempt = ObjectIdentifier(handler)
        open(handler, to: target) { [self] result in
            // If the settings have changed since then, this connection would continue to pull from the old upstream.
            guard attempt == ObjectIdentifier(handler) else {
                if case .success(let channel) = result { channel.close(promise: nil) }
                return
            }
            (attempt, isConnecting) = (nil, false)
            switch result {
            case .failure(let failure):
                failed(candidate, failure)
                reconsider()
            case .success(let channel):
                guard self.term == term, settings.isStarted, let context = try? channel.pipeline.syncOperations.context(handler: handler)
                else {
                    channel.close(promise: nil)
                    return reconsider()
                }
                connected(handler, context, candidate, target, contact, term)
            }
        }
    }

    /// Whether the events of the log's last epoch come from this server; nil if that is not known.
    func isSource(_ serverUUID: String, of state: LogState) -> Bool? {
        loop.preconditionInEventLoop()
        if let source, source.epoch == state.epoch { return source.serverUUID == serverUUID }
        let stored = state.settings.upstream
        return stored.reportedFacts.isEmpty ? nil : stored.factsEpoch == state.epoch && stored.facts["server_uuid"] == serverUUID
    }

    /// Whether the events of a server belong to another epoch than the log's last ones.
    private func beginsEpoch(_ facts: UpstreamPreparation.Facts, after state: LogState) -> Bool {
        guard state.epoch > 0 else { return true }
        if let isSource = isSource(facts.serverUUID, of: state) { return !isSource }
        // A log that release 0.1.0 wrote does not name the server. But each server writes its server_id into its binlog files.
        guard let header = try? EventHeader(decoding: state.formatDescription.span.bytes) else { return false }
        return header.serverID != facts.serverID
    }

    /// - Parameter hasSameHistory: whether the server was found to have the log's transactions when the connection was made. They are compared again,
    ///   but the dump does not wait for that: while a `CREATE USER` waits for its ACK, the server accepts no login for the comparison.
    private func connected(
        _ handler: UpstreamConnection, _ context: ChannelHandlerContext, _ candidate: Int, _ target: Target,
        _ contact: NIOLoopBoundBox<UpstreamContact>, _ term: UInt64, hasSameHistory: Bool = false
    ) {
        connection = DumpConnection(handler: handler, context: context, candidate: candidate)
        // The name may lead to another server by now, whose history says nothing about this one.
        var target = target
        target.address = context.remoteAddress
        handler.onDumpRequest = { [self] preparation in
            loop.preconditionInEventLoop()
            connection?.contact = contact.value
            connection?.semiSync = preparation.facts.semiSync
            connection?.isTrusted = hasSameHistory
            // This entry comes before the first event, so that no later leader decides again.
            if preparation.facts.hasOtherReplicas { remember { if $0.acknowledging == .undecided { $0.acknowledging = .off } } }
            compareServerInUse(preparation, at: target)
        }
        handler.onBytes = { [self] in pump() }
        handler.onEnd = { [self] failure in ended(failure, term) }
    }

    func disconnect(because failure: UpstreamFailure) {
        loop.preconditionInEventLoop()
        guard let connection else { return reconsider() }
        endPacing()
        connection.handler.end(failure, connection.context)
    }

    private func ended(_ failure: UpstreamFailure, _ term: UInt64) {
        loop.preconditionInEventLoop()
        takeComplete(term)
        guard let connection else { return }
        self.connection = nil
        connection.probe?.cancel()
        connection.comparison?.cancel()
        connection.pacerTimer?.cancel()
        if connection.isTrusted, let last = connection.handler.lastTransaction {
            lastTransaction = (last, connection.handler.facts.serverUUID)
        }
        let isCut = connection.hasBegun && failure.isCut
        shared.withLock { ($0.neededBytes, $0.isCut) = (0, $0.isCut || isCut) }
        if connection.hasBegun {
            // The batches that are still in flight come before each later entry of this leader.
            let isComplete = connection.isTrusted && !connection.handler.isIncomplete && connection.handler.assembledBytes == 0
            shared.withLock { $0.isDrained = failure.isOrderlyEnd && isComplete }
        }
        if isCut { reportCut() }
        if failure.prohibitsResuming { mayResume = false }
        if failure.code == UpstreamFailure.misplacedCode { logger.notice("\(failure.message); restarting the binlog dump") }
        end(term)
        let progress = connection.handler.progress
        let reached: CandidateChoice.Progress =
            connection.isTrusted && progress.hasServed ? .served : progress.hasBegun ? .begun : .none
        if Self.ownReasons.contains(failure.code) {
            choice.left(at: .now())
        } else {
            if failure.kind == .barred { bar(connection.handler.facts.serverUUID, failure) }
            failed(connection.candidate, failure, after: reached)
        }
        reconsider()
    }

    /// The codes of failures that are not the server's fault.
    static let ownReasons: Set<String> = [
        "not_leader", "settings", "stopped", returnCode, UpstreamFailure.compressionCode, UpstreamFailure.misplacedCode,
    ]
    static let returnCode = "earlier_candidate"

    /// Reports to consensus that a connection has ended. Consensus aborts a transaction that is incomplete in the log, and then allows the next
    /// connection.
    private func end(_ term: UInt64) {
        consensus.ingestEnded(term: term)
        // Do not connect again before consensus allows it, not even if the dump was stopped by a person. Batches of this connection may be in flight,
        // and a new dump would store them twice. If another term has begun in the meantime, consensus has allowed it already.
        if self.term == term { self.term = nil }
    }

    /// Notes why a candidate cannot be used.
    func failed(_ candidate: Int, _ failure: UpstreamFailure, after progress: CandidateChoice.Progress = .none) {
        loop.preconditionInEventLoop()
        guard choice.ended(candidate, failure, after: progress, at: .now()) else { return }
        let metadata: Logger.Metadata = ["code": "\(failure.code)", "hint": "\(failure.hint)"]
        let report: @Sendable (Bool) -> Void = { [logger, isBlocked = choice.isBlocked] isLeader in
            guard isLeader else { return }
            if isBlocked {
                logger.error("Kingbus cannot read from the upstream (state: blocked): \(failure.message)", metadata: metadata)
            } else {
                logger.warning("\(failure.message)", metadata: metadata)
            }
        }
        // The dump of a leader that stood still ends in this way as soon as the next leader connects. That is not a fault.
        guard failure.alert == .upstreamSameServerUUID else { return report(true) }
        confirmLeadership(consensus.term, report)
    }

    /// Bars a server: Kingbus does not pull from it until a person allows it, even if it looks healthy again.
    func bar(_ serverUUID: String, _ failure: UpstreamFailure) {
        loop.preconditionInEventLoop()
        guard !serverUUID.isEmpty, !settings.bars(serverUUID) else { return }
        if !blocks.contains(where: { $0.serverUUID == serverUUID }) {
            // A person has lifted the block since the connection began.
            guard !failure.isRecalled else { return }
            blocks.append(
                UpstreamBlock(
                    serverUUID: serverUUID, code: failure.code, message: failure.message, hint: failure.hint, gtids: failure.errant))
        }
        rememberBlocks()
    }

    /// Stores in the log which servers are barred. Callers repeat this until the log has the blocks: consensus may reject a proposal.
    func rememberBlocks() {
        loop.preconditionInEventLoop()
        guard !blocks.isEmpty else { return }
        remember { [blocks] upstream in upstream.blocks += blocks.filter { !upstream.bars($0.serverUUID) } }
    }

    /// Stores in the log which server the last events come from, its variables, and which candidate it is, if any of this has changed.
    func rememberFacts() {
        loop.preconditionInEventLoop()
        guard let connection, connection.hasBegun else { return }
        let facts = connection.variables ?? connection.handler.facts.variables
        let (epoch, candidate) = (connection.contact.epoch, connection.candidate)
        let state = committed.snapshot.state
        let stored = state.settings.upstream
        // Wait for the epoch's first event, or older events would be attributed to this server.
        if state.epoch == epoch, stored.reportedFacts != facts || stored.factsEpoch != epoch {
            remember { $0.setFacts(facts, epoch: epoch) }
        }
        let version = settings.version
        if stored.candidate ?? 0 != candidate { remember { if $0.version == version { $0.candidate = candidate } } }
    }

    /// Proposes a change of what the log stores about the upstream servers, unless the change has no effect.
    private func remember(_ change: @escaping @Sendable (inout UpstreamSettings) -> Void) {
        let current = consensus.latestState.settings
        var next = current
        change(&next.upstream)
        guard next != current else { return }
        do { try consensus.changeSettings({ change(&$0.upstream) }, completion: { _ in }) } catch {
            logger.error("failed to store the state of the upstream servers: \(error)")
        }
    }

    /// Waits before the next decision. If consensus allows a connection in the meantime, it begins only after the delay.
    private func wait(_ delay: TimeAmount) {
        retry = loop.assumeIsolated().scheduleTask(in: delay) { [self] in
            retry = nil
            reconsider()
        }
    }

    /// Updates the status.
    func publishStatus() {
        loop.preconditionInEventLoop()
        let epoch = committed.snapshot.state.epoch
        shared.withLock { status in
            // Until the log has begun a later server's epoch, the nodes would take a position of that server for one of the first.
            if let connection, connection.hasBegun, connection.contact.epoch <= max(epoch, 1) {
                status.state = .running
                status.server = connection.handler.address
                status.failures = []
                status.isSemiSync = connection.semiSync?.keepsPromise ?? false
                status.warnings =
                    choice.warnings(whileServing: connection.candidate) + watch.stranded(besides: connection.candidate).map(isAhead)
                    + watch.awaiting(besides: connection.candidate).map(awaitsACK)
                    + [connection.semiSync.flatMap(brokenPromise), connection.nextFailure].compactMap(\.self)
                return
            }
            status.isSemiSync = false
            status.server = nil
            status.warnings = []
            let isPulling = settings.isStarted && !settings.urls.isEmpty && lastTerm != nil
            status.failures = isPulling ? choice.failures : []
            status.state = !isPulling ? .stopped : choice.isBlocked ? .blocked : .connecting
        }
    }

    /// What a connection must know of the log and the cluster.
    func ours(_ state: LogState) -> UpstreamPreparation.Ours {
        loop.preconditionInEventLoop()
        let settings = state.settings
        // If the cluster decided at each connection, it would acknowledge exactly while the user's replica is cut off.
        let mayDecide = state.epoch == 0 && settings.failover.primary == nil
        let stored = settings.upstream.acknowledging
        return UpstreamPreparation.Ours(
            executed: state.executed, isFirstContact: state.epoch == 0, startSet: options.startSet, serverID: state.serverID,
            serverUUID: state.serverUUID, heartbeatNanoseconds: UInt64(options.heartbeat.nanoseconds), address: options.address,
            followers: followers(), blocks: self.settings.blocks + blocks,
            undone: settings.failover.undone, acceptedLoss: self.settings.acceptedLoss, isArchivePaused: settings.archive?.pause != nil,
            acknowledging: stored == .undecided && !mayDecide ? .on : stored, primaryUUID: settings.failover.openPrimary?.serverUUID ?? "",
            ownSources: Set(
                state.executed.subtracting(state.lost).entries.map { "\($0.source)" } + settings.failover.servers.map(\.serverUUID))
        )
    }
}

extension UpstreamFailure {
    /// Whether the server, or its machine, has ended a dump without a fault in its events.
    fileprivate var isCut: Bool {
        kind == .retry && [.upstreamConnectionClosed, .upstreamConnectionFailed, .upstreamDumpEnded, .upstreamDumpError].contains(alert)
    }
}

extension UpstreamSettings {
    /// Whether both name one server, at the same address, and acknowledge alike.
    fileprivate func hasOnlyServer(of other: UpstreamSettings) -> Bool {
        let addresses = (urls + other.urls).compactMap { try? MySQLURL(parsing: $0) }.map { HostPort(host: $0.host, port: $0.port) }
        return urls.count == 1 && addresses.count == 2 && addresses[0] == addresses[1] && acknowledging == other.acknowledging
    }

    /// Whether the log has a block of a server.
    fileprivate func bars(_ serverUUID: String) -> Bool { blocks.contains { $0.serverUUID == serverUUID } }
}
