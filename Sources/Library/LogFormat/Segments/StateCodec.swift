import Common
import MySQLWire

/// The encoding of the payloads of segment, membership and settings entries.

extension Membership {
    private enum Tag { static let member: UInt16 = 1 }
    private enum MemberTag {
        static let name: UInt16 = 1, incarnation: UInt16 = 2, role: UInt16 = 3
        static let peerAddress: UInt16 = 4, mysqlAddress: UInt16 = 5, adminAddress: UInt16 = 6
    }

    public func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        for member in members {
            var inner = TaggedFieldWriter()
            inner.field(MemberTag.name, member.name)
            inner.field(MemberTag.incarnation, member.incarnation)
            inner.field(MemberTag.role, UInt64(member.role.rawValue))
            inner.field(MemberTag.peerAddress, member.peerAddress)
            inner.field(MemberTag.mysqlAddress, member.mysqlAddress)
            inner.field(MemberTag.adminAddress, member.adminAddress)
            writer.field(Tag.member, inner.bytes)
        }
        return writer.bytes
    }

    public init(decoding bytes: RawSpan) throws(CodecError) {
        self.init()
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            guard fields.tag == Tag.member else { throw fields.unknownField() }
            members.append(try Self.decodeMember(value))
        }
    }

    private static func decodeMember(_ bytes: RawSpan) throws(CodecError) -> Member {
        var member = Member(name: "", incarnation: 0, role: .learner, peerAddress: "", mysqlAddress: "", adminAddress: "")
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case MemberTag.name: member.name = value.string
            case MemberTag.incarnation: member.incarnation = try fields.integer(value)
            case MemberTag.role:
                let number = try fields.integer(value)
                guard let role = UInt8(exactly: number).flatMap(Member.Role.init(rawValue:)) else {
                    throw CodecError(
                        .unsupported, at: fields.offset, "a member's role \(number) is unknown: it was written by a newer version")
                }
                member.role = role
            case MemberTag.peerAddress: member.peerAddress = value.string
            case MemberTag.mysqlAddress: member.mysqlAddress = value.string
            case MemberTag.adminAddress: member.adminAddress = value.string
            default: throw fields.unknownField()
            }
        }
        guard !member.name.isEmpty, member.incarnation != 0 else {
            throw CodecError(.invalid, at: 0, "a member is missing its name or incarnation")
        }
        return member
    }
}

extension ClusterSettings {
    private enum Tag {
        static let segmentSize: UInt16 = 1, retainBytes: UInt16 = 2, retainAge: UInt16 = 3, upstreamVersion: UInt16 = 4
        static let upstreamURL: UInt16 = 5, upstreamPassword: UInt16 = 6, upstreamStarted: UInt16 = 7, user: UInt16 = 8
        static let consumer: UInt16 = 9, keyCheck: UInt16 = 10, featureLevel: UInt16 = 11
        static let upstreamVariable: UInt16 = 12, upstreamFactsEpoch: UInt16 = 13, upstreamBlock: UInt16 = 14
        static let upstreamIssuer: UInt16 = 39, importChannel: UInt16 = 46
        static let registeredServer: UInt16 = 15, primaryStep: UInt16 = 16, automaticFailover: UInt16 = 17, automaticChange: UInt16 = 18
        static let undone: UInt16 = 19, policy: UInt16 = 20, maintenance: UInt16 = 21, scheduledEvents: UInt16 = 22, history: UInt16 = 23
        static let archive: UInt16 = 24, drill: UInt16 = 25, name: UInt16 = 26, acknowledging: UInt16 = 27, serverLogin: UInt16 = 28
        static let formerSettings: UInt16 = 29, bypass: UInt16 = 30, retiredEpoch: UInt16 = 31, tls: UInt16 = 32
        static let serverLoginNeedsTLS: UInt16 = 41, checksLocalAccounts: UInt16 = 42
        static let formerPasswords: UInt16 = 33, recoveryHold: UInt16 = 34, cover: UInt16 = 35, recovery: UInt16 = 36
        static let encryptionMode: UInt16 = 37, isEncrypted: UInt16 = 38, rows: UInt16 = 40, regions: UInt16 = 43
        static let userSeen: UInt16 = 44, removedServer: UInt16 = 47
    }
    private enum VariableTag { static let name: UInt16 = 1, value: UInt16 = 2 }
    private enum IssuerTag { static let address: UInt16 = 1, issuer: UInt16 = 2 }
    private enum BlockTag { static let serverUUID: UInt16 = 1, code: UInt16 = 2, message: UInt16 = 3, gtids: UInt16 = 4, hint: UInt16 = 5 }
    private enum UserTag {
        static let name: UInt16 = 1, verifier: UInt16 = 2, oldVerifier: UInt16 = 3, oldEnd: UInt16 = 4, definitions: UInt16 = 5
        static let generation: UInt16 = 6, needsTLS: UInt16 = 7
    }
    private enum ConsumerTag { static let name: UInt16 = 1, holdBytes: UInt16 = 2, expandCompressed: UInt16 = 3, neededIndex: UInt16 = 4 }

    public func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.segmentSize, segmentSize)
        writer.field(Tag.retainBytes, retainBytes)
        writer.field(Tag.retainAge, retainAge)
        writer.field(Tag.upstreamVersion, upstream.version)
        for url in upstream.urls { writer.field(Tag.upstreamURL, url) }
        writer.field(Tag.upstreamPassword, upstream.sealedPassword)
        writer.field(Tag.upstreamStarted, upstream.isStarted)
        for user in users {
            var inner = TaggedFieldWriter()
            inner.field(UserTag.name, user.name)
            inner.field(UserTag.verifier, user.sealedVerifier)
            if let old = user.oldPassword {
                inner.field(UserTag.oldVerifier, old.sealedVerifier)
                inner.field(UserTag.oldEnd, old.end)
            }
            if user.getsDefinitions { inner.field(UserTag.definitions, true) }
            if user.generation > 0 { inner.field(UserTag.generation, user.generation) }
            if user.needsTLS { inner.field(UserTag.needsTLS, true) }
            writer.field(Tag.user, inner.bytes)
        }
        for consumer in consumers {
            var inner = TaggedFieldWriter()
            inner.field(ConsumerTag.name, consumer.name)
            inner.field(ConsumerTag.holdBytes, consumer.holdBytes)
            inner.field(ConsumerTag.expandCompressed, consumer.expandCompressed)
            inner.field(ConsumerTag.neededIndex, consumer.neededIndex)
            writer.field(Tag.consumer, inner.bytes)
        }
        writer.field(Tag.keyCheck, keyCheck)
        for variable in upstream.facts.variables {
            var inner = TaggedFieldWriter()
            inner.field(VariableTag.name, variable.name)
            inner.field(VariableTag.value, variable.value)
            writer.field(Tag.upstreamVariable, inner.bytes)
        }
        if upstream.factsEpoch > 0 { writer.field(Tag.upstreamFactsEpoch, upstream.factsEpoch) }
        for block in upstream.blocks {
            var inner = TaggedFieldWriter()
            inner.field(BlockTag.serverUUID, block.serverUUID)
            inner.field(BlockTag.code, block.code)
            inner.field(BlockTag.message, block.message)
            inner.field(BlockTag.hint, block.hint)
            inner.field(BlockTag.gtids, block.gtids.encoded())
            writer.field(Tag.upstreamBlock, inner.bytes)
        }
        for (address, issuer) in upstream.issuers.sorted(by: { $0.key < $1.key }) {
            var inner = TaggedFieldWriter()
            inner.field(IssuerTag.address, address)
            inner.field(IssuerTag.issuer, issuer.text)
            writer.field(Tag.upstreamIssuer, inner.bytes)
        }
        for server in failover.servers { writer.field(Tag.registeredServer, server.encoded()) }
        if let step = failover.primary { writer.field(Tag.primaryStep, step.encoded()) }
        if failover.isAutomatic { writer.field(Tag.automaticFailover, true) }
        for time in failover.automaticChanges { writer.field(Tag.automaticChange, time) }
        if !failover.undone.isEmpty { writer.field(Tag.undone, failover.undone.encoded()) }
        if failover.policy != FailoverPolicy() { writer.field(Tag.policy, failover.policy.encoded()) }
        for maintenance in failover.maintenance { writer.field(Tag.maintenance, maintenance.encoded()) }
        if failover.scheduledEvents != ScheduledEvents() { writer.field(Tag.scheduledEvents, failover.scheduledEvents.encoded()) }
        if history != History() { writer.field(Tag.history, history.encoded()) }
        if let archive { writer.field(Tag.archive, archive.encoded()) }
        if drill != DrillRecord() { writer.field(Tag.drill, drill.encoded()) }
        if !name.isEmpty { writer.field(Tag.name, name) }
        if upstream.acknowledging != .undecided { writer.field(Tag.acknowledging, upstream.acknowledging.rawValue) }
        if !sealedServerLogin.isEmpty { writer.field(Tag.serverLogin, sealedServerLogin) }
        if serverLoginNeedsTLS { writer.field(Tag.serverLoginNeedsTLS, true) }
        if checksLocalAccounts { writer.field(Tag.checksLocalAccounts, true) }
        for former in formerSettings { writer.field(Tag.formerSettings, former.encoded()) }
        for bypass in failover.bypasses { writer.field(Tag.bypass, bypass.encoded()) }
        if failover.retiredEpoch > 0 { writer.field(Tag.retiredEpoch, failover.retiredEpoch) }
        if tls != TLSSettings() { writer.field(Tag.tls, tls.encoded()) }
        if encryption.mode != .auto { writer.field(Tag.encryptionMode, encryption.mode.rawValue) }
        if encryption.isOn { writer.field(Tag.isEncrypted, true) }
        if !sealedFormerPasswords.isEmpty { writer.field(Tag.formerPasswords, sealedFormerPasswords) }
        for hold in recoveryHolds { writer.field(Tag.recoveryHold, hold.encoded()) }
        // Release 0.8.0 refuses these fields.
        for channel in failover.importChannels { writer.field(Tag.importChannel, channel.encoded()) }
        for cover in failover.encodedCovers() { writer.field(Tag.cover, cover) }
        if let recovery = failover.recovery { writer.field(Tag.recovery, recovery.encoded()) }
        for user in failover.usersSeen { writer.field(Tag.userSeen, user) }
        for server in failover.removed { writer.field(Tag.removedServer, server.encoded()) }
        if failover.rows != RowRecord() { writer.field(Tag.rows, failover.rows.encoded()) }
        if failover.regions != Regions() { writer.field(Tag.regions, failover.regions.encoded()) }
        if featureLevel > .one { writer.field(Tag.featureLevel, featureLevel.encoded()) }
        return writer.bytes
    }

    public init(decoding bytes: RawSpan) throws(CodecError) {
        self.init(segmentSize: 0)
        featureLevel = try Self.featureLevel(in: bytes)
        var variables: [UpstreamVariables.Variable] = []
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.segmentSize: segmentSize = try fields.integer(value)
            case Tag.retainBytes: retainBytes = try fields.integer(value)
            case Tag.retainAge: retainAge = try fields.integer(value)
            case Tag.upstreamVersion: upstream.version = try fields.integer(value)
            case Tag.upstreamURL: upstream.urls.append(value.string)
            case Tag.upstreamPassword: upstream.sealedPassword = value.array
            case Tag.upstreamStarted: upstream.isStarted = try fields.integer(value) != 0
            case Tag.user: users.append(try Self.decodeUser(value))
            case Tag.consumer: consumers.append(try Self.decodeConsumer(value))
            case Tag.keyCheck: keyCheck = value.array
            case Tag.featureLevel: break
            case Tag.upstreamVariable: variables.append(try Self.decodeVariable(value))
            case Tag.upstreamFactsEpoch: upstream.factsEpoch = try fields.integer(value)
            case Tag.upstreamBlock: upstream.blocks.append(try Self.decodeBlock(value))
            case Tag.upstreamIssuer: try decodeIssuer(value)
            case Tag.registeredServer: failover.servers.append(try RegisteredServer(decoding: value))
            case Tag.primaryStep: failover.primary = try PrimaryStep(decoding: value)
            case Tag.automaticFailover: failover.isAutomatic = try fields.integer(value) != 0
            case Tag.undone: failover.undone = try GTIDSet(decoding: value)
            case Tag.automaticChange: failover.automaticChanges.append(try fields.integer(value))
            case Tag.policy: failover.policy = try FailoverPolicy(decoding: value)
            case Tag.maintenance: failover.maintenance.append(try Maintenance(decoding: value))
            case Tag.scheduledEvents: failover.scheduledEvents = try ScheduledEvents(decoding: value)
            case Tag.importChannel: failover.importChannels.append(try ImportChannel(decoding: value))
            case Tag.history: history = try History(decoding: value)
            case Tag.archive: archive = try ArchiveSettings(decoding: value)
            case Tag.drill: drill = try DrillRecord(decoding: value)
            case Tag.name: name = value.string
            case Tag.acknowledging: upstream.acknowledging = try fields.word(value)
            case Tag.serverLogin: sealedServerLogin = value.array
            case Tag.serverLoginNeedsTLS: serverLoginNeedsTLS = try fields.integer(value) != 0
            case Tag.checksLocalAccounts: checksLocalAccounts = try fields.integer(value) != 0
            case Tag.formerSettings: formerSettings.append(try FormerSettings(decoding: value))
            case Tag.bypass: failover.bypasses.append(try BypassRecord(decoding: value))
            case Tag.tls: tls = try TLSSettings(decoding: value)
            case Tag.encryptionMode: encryption.mode = try fields.word(value)
            case Tag.isEncrypted: encryption.isOn = try fields.integer(value) != 0
            case Tag.formerPasswords: sealedFormerPasswords = value.array
            case Tag.recoveryHold: recoveryHolds.append(try RecoveryHold(decoding: value))
            case Tag.cover: try failover.decodeCover(value)
            case Tag.recovery: failover.recovery = try Recovery(decoding: value)
            case Tag.userSeen: failover.usersSeen.append(value.string)
            case Tag.removedServer: failover.removed.append(try RemovedServer(decoding: value))
            case Tag.rows: failover.rows = try RowRecord(decoding: value)
            case Tag.regions: failover.regions = try Regions(decoding: value)
            case Tag.retiredEpoch: failover.retiredEpoch = try fields.integer(value)
            default: throw fields.unknownField()
            }
        }
        upstream.facts = UpstreamVariables(stored: variables)
    }

    private static func decodeVariable(_ bytes: RawSpan) throws(CodecError) -> UpstreamVariables.Variable {
        var variable = UpstreamVariables.Variable(name: "", value: "")
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case VariableTag.name: variable.name = value.string
            case VariableTag.value: variable.value = value.string
            default: throw fields.unknownField()
            }
        }
        return variable
    }

    private mutating func decodeIssuer(_ bytes: RawSpan) throws(CodecError) {
        var (address, text) = ("", "")
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case IssuerTag.address: address = value.string
            case IssuerTag.issuer: text = value.string
            default: throw fields.unknownField()
            }
        }
        upstream.issuers[address] = try Issuer(parsing: text)
    }

    private static func decodeBlock(_ bytes: RawSpan) throws(CodecError) -> UpstreamBlock {
        var block = UpstreamBlock(serverUUID: "", code: "", message: "", hint: "", gtids: GTIDSet())
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case BlockTag.serverUUID: block.serverUUID = value.string
            case BlockTag.code: block.code = value.string
            case BlockTag.message: block.message = value.string
            case BlockTag.hint: block.hint = value.string
            case BlockTag.gtids: block.gtids = try GTIDSet(decoding: value)
            default: throw fields.unknownField()
            }
        }
        return block
    }

    /// The level of encoded settings. It is read first, because it explains fields that this build does not know.
    ///
    /// - Throws: ``CodecError`` with the code `unsupported` if this build does not support the level.
    fileprivate static func featureLevel(in bytes: RawSpan) throws(CodecError) -> FeatureLevel {
        var level = FeatureLevel.one
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() { if fields.tag == Tag.featureLevel { level = try FeatureLevel(decoding: value) } }
        return level
    }

    private static func decodeUser(_ bytes: RawSpan) throws(CodecError) -> User {
        var user = User(name: "", sealedVerifier: [])
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case UserTag.name: user.name = value.string
            case UserTag.verifier: user.sealedVerifier = value.array
            case UserTag.oldVerifier: user.oldPassword = User.OldPassword(sealedVerifier: value.array, end: 0)
            case UserTag.oldEnd: user.oldPassword?.end = try fields.integer(value)
            case UserTag.generation: user.generation = try fields.integer(value)
            case UserTag.needsTLS: user.needsTLS = try fields.integer(value) != 0
            case UserTag.definitions: user.getsDefinitions = try fields.integer(value) != 0
            default: throw fields.unknownField()
            }
        }
        return user
    }

    private static func decodeConsumer(_ bytes: RawSpan) throws(CodecError) -> Consumer {
        var consumer = Consumer(name: "", holdBytes: 0, expandCompressed: false, neededIndex: 0)
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case ConsumerTag.name: consumer.name = value.string
            case ConsumerTag.holdBytes: consumer.holdBytes = try fields.integer(value)
            case ConsumerTag.expandCompressed: consumer.expandCompressed = try fields.integer(value) != 0
            case ConsumerTag.neededIndex: consumer.neededIndex = try fields.integer(value)
            default: throw fields.unknownField()
            }
        }
        return consumer
    }
}

extension LogState {
    private enum Tag {
        static let clusterID: UInt16 = 1, index: UInt16 = 2, term: UInt16 = 3, chain: UInt16 = 4, serverID: UInt16 = 5
        static let serverUUID: UInt16 = 6, membership: UInt16 = 7, settings: UInt16 = 8, epoch: UInt16 = 9, file: UInt16 = 10
        static let position: UInt16 = 11, formatDescription: UInt16 = 12, executed: UInt16 = 13, lost: UInt16 = 14
        static let purgeFloor: UInt16 = 15, abortedRunIndex: UInt16 = 16, segmentFirstIndex: UInt16 = 17, segmentByteCount: UInt16 = 18
        static let termRun: UInt16 = 19, filePrefix: UInt16 = 20, segmentBeganAt: UInt16 = 21, fileNumbering: UInt16 = 22
    }

    /// The payload of a segment entry. No run may be open: segments do not begin inside one.
    public func encoded() -> [UInt8] {
        precondition(openRun == nil)
        var writer = TaggedFieldWriter()
        writer.field(Tag.clusterID, clusterID.bytes)
        writer.field(Tag.index, index)
        writer.field(Tag.term, term)
        var chainBytes: [UInt8] = []
        chainBytes.append(littleEndian: chain.low)
        chainBytes.append(littleEndian: chain.high)
        writer.field(Tag.chain, chainBytes)
        writer.field(Tag.serverID, UInt64(serverID))
        writer.field(Tag.serverUUID, serverUUID.bytes)
        writer.field(Tag.membership, membership.encoded())
        writer.field(Tag.settings, settings.encoded())
        writer.field(Tag.epoch, epoch)
        writer.field(Tag.file, file)
        writer.field(Tag.position, position)
        writer.field(Tag.formatDescription, formatDescription)
        writer.field(Tag.executed, executed.encoded())
        writer.field(Tag.lost, lost.encoded())
        writer.field(Tag.purgeFloor, purgeFloor)
        writer.field(Tag.abortedRunIndex, abortedRunIndex)
        writer.field(Tag.segmentFirstIndex, segment.firstIndex)
        writer.field(Tag.segmentByteCount, segment.byteCount)
        for run in segment.termRuns {
            var runBytes: [UInt8] = []
            runBytes.append(littleEndian: run.firstIndex)
            runBytes.append(littleEndian: run.term)
            writer.field(Tag.termRun, runBytes)
        }
        if hasFilePrefix { writer.field(Tag.filePrefix, true) }
        if segmentBeganAt > 0 { writer.field(Tag.segmentBeganAt, segmentBeganAt) }
        if let fileNumbering { writer.field(Tag.fileNumbering, fileNumbering.encoded()) }
        return writer.bytes
    }

    public init(decoding bytes: RawSpan) throws(CodecError) {
        self.init(
            clusterID: SourceID.zero, serverID: 0, serverUUID: SourceID.zero, membership: Membership(),
            settings: ClusterSettings(segmentSize: 0))
        var all = TaggedFieldReader(bytes)
        while let value = try all.next() { if all.tag == Tag.settings { _ = try ClusterSettings.featureLevel(in: value) } }
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.clusterID: clusterID = try SourceID(decoding: value)
            case Tag.index: index = try fields.integer(value)
            case Tag.term: term = try fields.integer(value)
            case Tag.chain:
                var reader = ByteReader(value)
                chain = Chain(low: try reader.uint64(), high: try reader.uint64())
            case Tag.serverID: serverID = UInt32(truncatingIfNeeded: try fields.integer(value))
            case Tag.serverUUID: serverUUID = try SourceID(decoding: value)
            case Tag.membership: membership = try Membership(decoding: value)
            case Tag.settings: settings = try ClusterSettings(decoding: value)
            case Tag.epoch: epoch = try fields.integer(value)
            case Tag.file: file = value.array
            case Tag.position: position = try fields.integer(value)
            case Tag.formatDescription: formatDescription = value.array
            case Tag.executed: executed = try GTIDSet(decoding: value)
            case Tag.lost: lost = try GTIDSet(decoding: value)
            case Tag.purgeFloor: purgeFloor = try fields.integer(value)
            case Tag.abortedRunIndex: abortedRunIndex = try fields.integer(value)
            case Tag.segmentFirstIndex: segment.firstIndex = try fields.integer(value)
            case Tag.segmentByteCount: segment.byteCount = try fields.integer(value)
            case Tag.termRun:
                var reader = ByteReader(value)
                segment.termRuns.append(TermRun(firstIndex: try reader.uint64(), term: try reader.uint64()))
            case Tag.filePrefix: hasFilePrefix = try fields.integer(value) != 0
            case Tag.fileNumbering: fileNumbering = try FileNumbering(decoding: value)
            case Tag.segmentBeganAt: segmentBeganAt = try fields.integer(value)
            default: throw fields.unknownField()
            }
        }
        guard file.count <= EntryHeader.maxFileNameBytes else { throw CodecError(.invalid, at: 0, "the upstream's file name is too long") }
        // Observers do not run in an initialiser.
        if !formatDescription.isEmpty { checksum = try FormatDescriptionEvent(decoding: formatDescription.span.bytes).checksum ?? .none }
    }
}
