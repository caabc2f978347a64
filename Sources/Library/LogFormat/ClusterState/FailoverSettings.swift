import Common
import MySQLWire

/// The MySQL servers among which Kingbus chooses the primary, and how far its last change has come.
///
/// It is a part of ``ClusterSettings``, so every step of a change is an entry of the log: the next leader reads it and goes on. The leader
/// changes a server only after the entry for that step is in the log. So the next leader always knows what may have been changed.
///
///     open(A) ──▶ closed, from A ──▶ chosen(C) ──▶ open(C)
///     open(A) ──▶ leaving(A)     ──▶ closed, from A …           // on request; back to open(A) if it fails
///
/// Kingbus pulls only from the open primary, and sends ACKs only to it. So a closed primary cannot report a successful commit to its
/// clients, even if Kingbus cannot reach it.
public struct FailoverSettings: Hashable, Sendable {
    /// Ordered by name.
    public internal(set) var servers: [RegisteredServer] = []
    /// Nil as long as no server is registered.
    public internal(set) var primary: PrimaryStep?
    /// Whether Kingbus replaces a primary that no longer answers, without a request from a person.
    public var isAutomatic = false
    /// When primaries were last replaced automatically: seconds since 1970 by the leader's clock, the newest last.
    public internal(set) var automaticChanges: [UInt64] = []

    /// Transactions that were undone at the server that had committed them. The log has empty ones under their GTIDs.
    public internal(set) var undone = GTIDSet()

    /// By `server_uuid`: the transactions that were rolled back at that server, or that an operator has let it keep. The log has empty
    /// transactions with their GTIDs, or is about to get them. An entry stays after its server is removed. The empty key has
    /// the ``AbandonedTransactions``.
    var covers: [String: GTIDSet] = [:]
    /// By `server_uuid`: what was ``RegisteredServer/unchecked`` when that server was removed. No set is empty.
    package internal(set) var uncheckedAtRemoved: [String: GTIDSet] = [:]
    /// At most ``maxServers``, the newest last. Below feature level 9, nothing is recorded.
    var removed: [RemovedServer] = []

    package var policy = FailoverPolicy()
    /// Ordered by the server's name. One that has ended stays until a leader removes it, so use ``maintenance(of:at:)``.
    package internal(set) var maintenance: [Maintenance] = []
    package var scheduledEvents = ScheduledEvents()
    package var importChannels: [ImportChannel] = []
    /// The oldest first.
    package internal(set) var bypasses: [BypassRecord] = []
    /// While no server is registered: the epoch of the last primary, so that the next one gets a higher one. Otherwise 0.
    var retiredEpoch: UInt64 = 0
    /// Nil if the cluster was never recovered while it had registered servers.
    package var recovery: Recovery?
    package var rows: RowRecord = RowRecord()
    package var regions: Regions = Regions()
    /// The users that have been seen to log in to a server, and have an account with an optional authentication plugin. Sorted.
    package var usersSeen: [String] = []

    /// The epoch of the primary, or of the last one if all servers were removed; 0 if there was none.
    package var epoch: UInt64 { primary?.epoch ?? retiredEpoch }

    public init() {}

    /// The most servers that can be registered.
    public static let maxServers = 32
    /// The longest name of a server, in bytes.
    public static let maxNameBytes = 64
    /// The most automatic changes within ``automaticPeriod``, unless another number is set. After that, a person has to decide.
    public static let maxAutomaticChanges = 3
    /// In seconds.
    public static let automaticPeriod: UInt64 = 3600

    public subscript(name: String) -> RegisteredServer? { servers.first { $0.name == name } }

    /// The server that clients write to; nil while a change is between two primaries.
    public var openPrimary: RegisteredServer? {
        guard let primary, primary.step == .open || primary.step == .leaving else { return nil }
        return self[primary.server]
    }

    /// Whether another automatic change is allowed at the time `now`, in seconds since 1970.
    public func mayChangeAutomatically(at now: UInt64) -> Bool {
        isAutomatic && automaticChanges.count { $0 + Self.automaticPeriod > now } < policy.maxPerHour
    }

    mutating func setStanding(
        _ standing: RegisteredServer.Standing, of name: String, surplus: GTIDSet = GTIDSet(), reason: String = ""
    ) {
        // Once it is a member again, empty transactions have these GTIDs.
        if standing == .member { undone.formUnion(self[name]?.surplus ?? GTIDSet()) }
        update(name) { ($0.standing, $0.surplus, $0.reason, $0.holdCause) = (standing, surplus, reason, nil) }
        if standing != .left { update(name) { $0.answeredAt = nil } }
    }

    mutating func update(_ name: String, _ change: (inout RegisteredServer) -> Void) {
        for index in servers.indices where servers[index].name == name { change(&servers[index]) }
    }
}

/// A MySQL server that can become the primary.
public struct RegisteredServer: Hashable, Sendable {
    /// What has to be done before it can replicate again.
    public enum Standing: UInt64, Hashable, Sendable {
        /// Nothing: it is the primary, or a replica of the cluster.
        case member = 0
        /// It was the primary until another one was chosen. It may still accept writes, for which it gets no ACK.
        case left = 1
        /// Its waiting commits are ended. From now on its tables may have transactions that the log does not have.
        case fenced = 2
        /// These transactions are undone. Their GTIDs can be given to empty transactions.
        case undone = 3
        /// A person has to decide; see ``RegisteredServer/reason``.
        case held = 4
        /// Kingbus is undoing its surplus. Before this, the server can become the primary again with its surplus, because no client knows
        /// yet that these transactions are lost.
        case undoing = 5
    }

    /// Why a server is ``Standing/held``.
    package enum HoldCause: UInt64, Hashable, Sendable {
        /// It has transactions that no other server has, and that a client may miss. Nothing of them is undone yet.
        case ownTransactions = 1
        case other = 2
    }

    public var name: String
    /// `mysql://user@host:port?…`, without the password.
    public var url: String
    /// The password, sealed as that of ``UpstreamSettings``; empty for none.
    public var sealedPassword: [UInt8]
    /// The `server_uuid`.
    public var serverUUID: String
    /// Among servers that can become the primary, the one with the highest value is chosen; 0 for never.
    public var priority: UInt64
    /// Where it runs, such as a data centre; empty if that is not known. Servers in the zone of the last primary are preferred.
    package var zone = ""
    /// What it is known by; nil before its first login with TLS.
    package var issuer: Issuer?
    /// Whether Kingbus is giving it back. It is then neither changed nor chosen. Registering it again ends that.
    package internal(set) var isLeaving: Bool = false
    public internal(set) var standing = Standing.member
    /// Transactions that only it had, and that are undone. Their GTIDs are given to empty transactions before it replicates again. If it is
    /// ``Standing/left``, these are the transactions that may be cut from its binary log before it starts.
    public internal(set) var surplus = GTIDSet()
    /// If it is ``Standing/held``: why, and what to do. If it is ``Standing/fenced``: the earlier reason, if a person has accepted it so
    /// that Kingbus continues. If it is ``Standing/left``: why it may have reported commits that the log does not have. If it is
    /// ``Standing/undoing``: see ``undoing``.
    public internal(set) var reason = ""
    /// If it is ``Standing/left``: the time of its last answer as the primary, in seconds since 1970 by its own clock. Nil if it has not answered, or
    /// was closed below feature level 7.
    package internal(set) var answeredAt: UInt64?
    /// It counts only if it is ``Standing/held``. Nil if it was held below feature level 7.
    package internal(set) var holdCause: HoldCause?
    /// It does not depend on the ``standing``: the primary can be suspect, too.
    package internal(set) var durability: Durability = .synced
    /// GTIDs of transactions that were rolled back or accepted at another server. This server may have the original transactions, or the
    /// empty ones that have replaced them in the log, and its `gtid_executed` does not show which.
    package internal(set) var unchecked: GTIDSet = GTIDSet()

    /// If it is ``Standing/undoing``: the transactions that may be undone; nil if release 0.4.0 has written the step. They are stored as text in
    /// ``reason``, which that release reads and ignores.
    package var undoing: GTIDSet? { standing == .undoing && !reason.isEmpty ? try? GTIDSet(parsing: reason) : nil }

    /// `host:port`.
    package var address: String { (try? MySQLURL(parsing: url))?.address ?? "" }

    public static let defaultPriority: UInt64 = 100

    /// Describes ``isName(_:)`` in a message.
    package static let nameRule: String = "at most \(FailoverSettings.maxNameBytes) characters: letters, digits, and any of - _ ."

    /// Whether a text may be the name of a server or a zone. Names are parts of paths, also in the settings of load balancers.
    package static func isName(_ text: String) -> Bool {
        text.utf8.count <= FailoverSettings.maxNameBytes
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) }
    }

    public init(name: String, url: String, sealedPassword: [UInt8], serverUUID: String, priority: UInt64 = Self.defaultPriority) {
        self.name = name
        self.url = url
        self.sealedPassword = sealedPassword
        self.serverUUID = serverUUID
        self.priority = priority
    }
}

/// How far the last change of the primary has come.
public struct PrimaryStep: Hashable, Sendable {
    public enum Step: UInt64, Hashable, Sendable {
        /// The server is the primary.
        case open = 0
        /// The server is still the primary, and is made read-only so that another one can take its place.
        case leaving = 1
        /// The server is no longer the primary. Nothing of it is stored any more.
        case closed = 2
        /// The server is to become the primary, and may have been changed for that.
        case chosen = 3
    }

    /// Increases each time that a primary is closed.
    public internal(set) var epoch: UInt64
    public internal(set) var step: Step
    /// The name of the server that ``step`` describes.
    public internal(set) var server: String
    /// The primary before this one; empty for the first.
    public internal(set) var former: String
    /// The server that a person wants as the next primary; empty if any will do.
    public internal(set) var target: String
    /// Why the former primary was left.
    public internal(set) var cause: Cause
    /// When the step was written: seconds since 1970 by the leader's clock.
    public internal(set) var since: UInt64
    /// Why the former primary was left for ``Cause/silence`` before ``FailoverPolicy/detectSeconds``; nil if it was not.
    package internal(set) var symptom: Symptom?

    /// What has shown early that a primary has failed.
    package enum Symptom: UInt64, Hashable, Sendable {
        /// Its host refused connections for ``FailoverPolicy/crashMilliseconds``.
        case crash = 1
        /// Its host did not respond for ``FailoverPolicy/silentHostMilliseconds``.
        case silentHost = 2
    }

    public enum Cause: UInt64, Hashable, Sendable {
        /// It is the first primary.
        case first = 0
        /// A person asked for it.
        case request = 1
        /// It no longer answered.
        case silence = 2
        /// It came back without transactions that it had committed.
        case loss = 3
        /// It answered, but could not commit.
        case stuck = 4
        /// A person had promoted another server by hand.
        case adoption = 5

        /// Whether Kingbus has decided by itself.
        package var isAutomatic: Bool { self == .silence || self == .loss || self == .stuck }
    }
}

// MARK: - The steps

/// Each function returns whether its change fits the state. If not, another leader has written a step in the meantime, and nothing is
/// changed.
extension ClusterSettings {
    /// Adds a server, or changes its address, password, priority and zone. The first one becomes the primary.
    public mutating func register(_ server: RegisteredServer, at now: UInt64) {
        var server = server
        if !storesIssuers { server.issuer = nil }
        if let known = failover[server.name] {
            (server.standing, server.surplus, server.reason) = (known.standing, known.surplus, known.reason)
            (server.answeredAt, server.holdCause, server.durability) = (known.answeredAt, known.holdCause, known.durability)
            server.unchecked = known.unchecked
            failover.update(server.name) { $0 = server }
        } else {
            failover.uncheckedAtRemoved[server.serverUUID] = nil
            server.durability = failover.initialDurability(of: server.serverUUID)
            failover.forgetRemoval(of: server.serverUUID)
            failover.servers.append(server)
            failover.servers.sort { $0.name < $1.name }
        }
        failover.rows.forgetAll(except: failover.servers)
        if failover.primary == nil {
            failover.policy.refusalTime = .usual
            if featureLevel >= .nine { (failover.policy.enablesEvents, failover.policy.probesHost) = (true, true) }
            failover.primary = PrimaryStep(
                epoch: failover.retiredEpoch + 1, step: .open, server: server.name, former: "", target: "", cause: .first, since: now)
            failover.retiredEpoch = 0
        }
        if failover.openPrimary?.name == server.name { pullFromPrimary() }
    }

    /// Notes that Kingbus begins to give a server back, or has given that up.
    ///
    /// - Returns: false if it is the primary or about to become it, and there are others.
    package mutating func setLeaving(_ isLeaving: Bool, of name: String) -> Bool {
        guard failover[name] != nil, !isLeaving || mayUnregister(name) else { return false }
        failover.update(name) { $0.isLeaving = isLeaving }
        return true
    }

    private func mayUnregister(_ name: String) -> Bool {
        failover.servers.count == 1 || failover.primary?.server != name || failover.primary?.step == .closed
    }

    /// Removes a server. The last one can be removed although it is the primary: the upstream then stays as it is.
    ///
    /// - Returns: false if it is the primary or about to become it, and there are others.
    public mutating func unregister(_ name: String) -> Bool {
        guard mayUnregister(name) else { return false }
        if let server = failover[name], !server.unchecked.isEmpty { failover.uncheckedAtRemoved[server.serverUUID] = server.unchecked }
        if featureLevel >= .nine, let server = failover[name] { failover.recordRemoval(of: server) }
        // The old cluster may have got transactions from it that a reader has, and it may be registered again.
        if failover.awaitsClaim, let server = failover[name] { failover.recovery?.addSources([server.serverUUID], areRegistered: true) }
        failover.servers.removeAll { $0.name == name }
        failover.endMaintenance { $0.server == name }
        failover.rows.forgetAll(except: failover.servers)
        guard failover.servers.isEmpty else { return true }
        let old = failover
        failover = FailoverSettings()
        if old.awaitsClaim {
            // Nothing else would keep this cluster from acknowledging the commits of a primary that the old cluster still has.
            upstream.isStarted = false
            upstream.version += 1
        }
        // Proxies and hooks refuse a lower epoch.
        failover.retiredEpoch = old.epoch
        // They refuse a lower generation, too. One that was never claimed is given up with the servers.
        failover.recovery = old.recovery.map {
            var recovery = $0
            (recovery.generation, recovery.stage) = (old.generation, .claimed)
            recovery.formerEpoch = 0
            // No primary is left whose transactions could be inherited, so there is nothing to compare a server with.
            if recovery.inherited == nil { recovery.uncompared = [] }
            return recovery
        }
        // These transactions are still needed, because the server may be registered again, or be the upstream.
        (failover.undone, failover.covers, failover.uncheckedAtRemoved) = (old.undone, old.covers, old.uncheckedAtRemoved)
        (failover.rows, failover.regions.names, failover.removed) = (old.rows, old.regions.names, old.removed)
        return true
    }

    /// A person wants another primary while the present one answers.
    public mutating func leavePrimary(to target: String, at now: UInt64) -> Bool {
        guard var primary = failover.primary, primary.step == .open, target != primary.server else { return false }
        (primary.step, primary.target, primary.since) = (.leaving, target, now)
        (failover.primary, failover.regions.move) = (primary, nil)
        return true
    }

    /// The present primary remains, because no other one is ready in time.
    public mutating func keepPrimary(at now: UInt64) -> Bool {
        guard var primary = failover.primary, primary.step == .leaving else { return false }
        (primary.step, primary.target, primary.since) = (.open, "", now)
        failover.primary = primary
        return true
    }

    /// From this entry on, nothing of the primary is stored or acknowledged any more.
    ///
    /// - Parameter epoch: the epoch of the primary that the leader wants to close.
    public mutating func closePrimary(
        of epoch: UInt64, because cause: PrimaryStep.Cause, to target: String = "", at now: UInt64
    ) -> Bool {
        guard let primary = failover.primary, primary.epoch == epoch, primary.step == .open || primary.step == .leaving else {
            return false
        }
        failover.primary = PrimaryStep(
            epoch: epoch + 1, step: .closed, server: primary.server, former: primary.server,
            target: target.isEmpty ? primary.target : target, cause: cause, since: now)
        failover.update(primary.server) { $0.standing = .left }
        failover.regions.move = nil
        if cause.isAutomatic {
            let count = max(Int(failover.policy.maxPerHour), FailoverSettings.maxAutomaticChanges)
            failover.automaticChanges = failover.automaticChanges.suffix(count - 1) + [now]
        }
        upstream.isStarted = false
        upstream.version += 1
        return true
    }

    /// A server is to become the primary. Another one may be chosen later, as long as none is open.
    public mutating func choosePrimary(_ name: String, of epoch: UInt64, at now: UInt64) -> Bool {
        guard var primary = failover.primary, primary.epoch == epoch, primary.step == .closed || primary.step == .chosen,
            failover[name] != nil
        else { return false }
        // Its replication may be stopped.
        if primary.step == .chosen, primary.server != name {
            failover.update(primary.server) { if $0.standing == .member { $0.standing = .left } }
        }
        (primary.step, primary.server, primary.since) = (.chosen, name, now)
        failover.primary = primary
        return true
    }

    /// A person names the next primary while a change waits.
    package mutating func redirectPrimary(to target: String, of epoch: UInt64) -> Bool {
        guard var primary = failover.primary, primary.epoch == epoch, primary.step == .closed || primary.step == .chosen,
            failover[target] != nil
        else { return false }
        primary.target = target
        // This ends an adoption, in which no other server may be chosen.
        if primary.cause == .adoption { primary.cause = .request }
        (failover.primary, failover.regions.move) = (primary, nil)
        return true
    }

    /// A person has promoted a server by hand. This closes the primary if it is open, and names the server as the next one.
    package mutating func adoptPrimary(_ name: String, of epoch: UInt64, at now: UInt64) -> Bool {
        guard failover[name] != nil, failover.openPrimary?.name != name,
            redirectPrimary(to: name, of: epoch) || closePrimary(of: epoch, because: .request, to: name, at: now)
        else { return false }
        failover.primary?.cause = .adoption
        return true
    }

    /// The chosen server has everything that the log has. It is pulled from before it accepts the first write.
    public mutating func openPrimary(_ name: String, of epoch: UInt64, at now: UInt64) -> Bool {
        guard var primary = failover.primary, primary.epoch == epoch, primary.step == .chosen, primary.server == name else { return false }
        (primary.step, primary.target, primary.since) = (.open, "", now)
        failover.primary = primary
        failover.setStanding(.member, of: name)
        pullFromPrimary()
        return true
    }

    /// Notes what was done with a former primary, or is about to be done.
    ///
    /// - Parameters:
    ///   - surplus: see ``RegisteredServer/surplus``.
    ///   - reason: see ``RegisteredServer/reason``.
    public mutating func setStanding(
        _ standing: RegisteredServer.Standing, of name: String, surplus: GTIDSet = GTIDSet(), reason: String = ""
    ) -> Bool {
        guard let server = failover[name], failover.openPrimary?.name != name else { return false }
        // The surplus of a server that is left is only what it may cut from its binlog.
        if standing != .left { recordCover(of: server.standing == .left ? surplus : surplus.subtracting(server.surplus), at: name) }
        failover.setStanding(standing, of: name, surplus: surplus, reason: reason)
        return true
    }

    /// Holds a server until an operator acts.
    package mutating func hold(_ name: String, because cause: RegisteredServer.HoldCause, errant: GTIDSet, reason: String) -> Bool {
        guard setStanding(.held, of: name, surplus: errant, reason: reason) else { return false }
        failover.update(name) { $0.holdCause = cause }
        return true
    }

    /// Notes what the last answer of a primary has shown, in the entry that closes it.
    ///
    /// - Parameters:
    ///   - lossRisk: why it may have reported commits that the log does not have.
    ///   - answeredAt: see ``RegisteredServer/answeredAt``.
    package mutating func noteLastAnswer(of name: String, lossRisk: String?, answeredAt: UInt64?) -> Bool {
        guard setStanding(.left, of: name, reason: lossRisk ?? "") else { return false }
        failover.update(name) { $0.answeredAt = answeredAt }
        return true
    }

    /// Changes ``RegisteredServer/durability`` if it is still `old`.
    package mutating func changeDurability(of name: String, from old: Durability, to new: Durability) -> Bool {
        guard failover[name]?.durability == old else { return false }
        failover.update(name) { $0.durability = new }
        return true
    }

    /// Records the ``PrimaryStep/symptom``, in the entry that closes a primary.
    package mutating func recordSymptom(_ symptom: PrimaryStep.Symptom?) { failover.primary?.symptom = symptom }

    private mutating func pullFromPrimary() {
        guard let server = failover.openPrimary else { return }
        if upstream.acknowledging == .off { upstream.setAcknowledging(.on) }
        passPrimaryIssuerToUpstream()
        let isSame = upstream.urls == [server.url] && upstream.sealedPassword == server.sealedPassword && upstream.isStarted
        guard !isSame else { return }
        upstream.urls = [server.url]
        upstream.sealedPassword = server.sealedPassword
        upstream.isStarted = true
        upstream.blocks = []
        upstream.version += 1
    }
}

// MARK: - Bytes

extension RegisteredServer {
    private enum Tag {
        static let name: UInt16 = 1, url: UInt16 = 2, password: UInt16 = 3, serverUUID: UInt16 = 4
        static let priority: UInt16 = 5, standing: UInt16 = 6, surplus: UInt16 = 7, reason: UInt16 = 8, zone: UInt16 = 9
        static let leaving: UInt16 = 10, answeredAt: UInt16 = 11, holdCause: UInt16 = 12, durability: UInt16 = 13
        static let unchecked: UInt16 = 14, issuer: UInt16 = 15
    }

    func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.name, name)
        writer.field(Tag.url, url)
        writer.field(Tag.password, sealedPassword)
        writer.field(Tag.serverUUID, serverUUID)
        writer.field(Tag.priority, priority)
        writer.field(Tag.standing, standing.rawValue)
        writer.field(Tag.surplus, surplus.encoded())
        writer.field(Tag.reason, reason)
        if !zone.isEmpty { writer.field(Tag.zone, zone) }
        if isLeaving { writer.field(Tag.leaving, true) }
        if let answeredAt { writer.field(Tag.answeredAt, answeredAt) }
        if let holdCause { writer.field(Tag.holdCause, holdCause.rawValue) }
        if let bytes = durability.encoded() { writer.field(Tag.durability, bytes) }
        if !unchecked.isEmpty { writer.field(Tag.unchecked, unchecked.encoded()) }
        if let issuer { writer.field(Tag.issuer, issuer.text) }
        return writer.bytes
    }

    init(decoding bytes: RawSpan) throws(CodecError) {
        self.init(name: "", url: "", sealedPassword: [], serverUUID: "")
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.name: name = value.string
            case Tag.url: url = value.string
            case Tag.password: sealedPassword = value.array
            case Tag.serverUUID: serverUUID = value.string
            case Tag.priority: priority = try fields.integer(value)
            case Tag.standing: standing = try fields.word(value)
            case Tag.surplus: surplus = try GTIDSet(decoding: value)
            case Tag.reason: reason = value.string
            case Tag.zone: zone = value.string
            case Tag.answeredAt: answeredAt = try fields.integer(value)
            case Tag.holdCause: holdCause = try fields.word(value) as HoldCause
            case Tag.durability: durability = try Durability(decoding: value)
            case Tag.unchecked: unchecked = try GTIDSet(decoding: value)
            case Tag.issuer: issuer = try Issuer(parsing: value.string)
            case Tag.leaving: isLeaving = try fields.integer(value) != 0
            default: throw fields.unknownField()
            }
        }
        guard !name.isEmpty else { throw CodecError(.invalid, at: 0, "a registered server has no name") }
    }
}

extension PrimaryStep {
    private enum Tag {
        static let epoch: UInt16 = 1, step: UInt16 = 2, server: UInt16 = 3, former: UInt16 = 4, target: UInt16 = 5, cause: UInt16 = 6
        static let since: UInt16 = 7, symptom: UInt16 = 8
    }

    func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.epoch, epoch)
        writer.field(Tag.step, step.rawValue)
        writer.field(Tag.server, server)
        writer.field(Tag.former, former)
        writer.field(Tag.target, target)
        writer.field(Tag.cause, cause.rawValue)
        writer.field(Tag.since, since)
        if let symptom { writer.field(Tag.symptom, symptom.rawValue) }
        return writer.bytes
    }

    init(decoding bytes: RawSpan) throws(CodecError) {
        self.init(epoch: 0, step: .open, server: "", former: "", target: "", cause: .first, since: 0)
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.epoch: epoch = try fields.integer(value)
            case Tag.step: step = try fields.word(value)
            case Tag.server: server = value.string
            case Tag.former: former = value.string
            case Tag.target: target = value.string
            case Tag.cause: cause = try fields.word(value)
            case Tag.since: since = try fields.integer(value)
            case Tag.symptom: symptom = try fields.word(value) as Symptom
            default: throw fields.unknownField()
            }
        }
        guard epoch > 0, !server.isEmpty else { throw CodecError(.invalid, at: 0, "a failover step is missing its epoch or server") }
    }
}

extension TaggedFieldReader {
    /// One of the numbers that a type knows. A newer release may have others.
    func word<Word: RawRepresentable<UInt64>>(_ value: RawSpan) throws(CodecError) -> Word {
        let number = try integer(value)
        guard let word = Word(rawValue: number) else {
            throw CodecError(.unsupported, at: offset, "field \(tag) has the unknown value \(number): it was written by a newer version")
        }
        return word
    }
}
