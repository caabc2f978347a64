import Common

/// Says what the nodes of a cluster may write to its log. It is a whole number that only rises.
///
/// A build refuses fields and entry kinds that it does not know. If it ignored them, it would drop state that other nodes rely on. While a
/// cluster is upgraded one node at a time, its log must therefore hold nothing that the older nodes do not know. The level in
/// ``ClusterSettings/featureLevel`` says how much that is, and the leader raises it once every member has reported that it supports a
/// higher one.
///
/// To add a replicated field or an entry kind:
///
/// 1. Describe it at the highest level below. If that level is released already, add the next one, with its release.
/// 2. Leave the field out of the encoding while it has its default value.
/// 3. Write it only at its level. For a part of the settings, a line in ``ClusterSettings/additions`` is enough.
///
/// No code writes at a level below 8. A new leader raises an older log at once, even if a member is down. That is safe because a node
/// refuses members of older releases. The node then waits instead of exiting: a script that upgrades host after host would otherwise stop
/// two nodes of three. Old entries are never rewritten, because the hash chain and the archive depend on their bytes.
public enum FeatureLevel: UInt64, Comparable, CaseIterable, Sendable {
    /// Entry kinds 1 to 7; fields 1 to 19 of ``LogState``, 1 to 10 of ``ClusterSettings`` and 1 of ``Membership``.
    case one = 1
    /// ``ClusterSettings``: the level itself (field 11), what is known about the upstream's servers (fields 12 to 14). ``LogState``:
    /// whether the epoch's files are served with a prefix (field 20), and when a segment began (field 21).
    case two = 2
    /// ``ClusterSettings/User``: an old password that still works (fields 3 and 4).
    case three = 3
    /// ``ClusterSettings``: the registered MySQL servers and the step of a failover (fields 15 to 19).
    case four = 4
    /// ``ClusterSettings/User``: whether it may ask for the definitions of tables (field 5). ``ClusterSettings``: the policy of
    /// failover, maintenance, scheduled events, the history and the archive (fields 20 to 24). ``RegisteredServer``: its zone (field 9).
    /// ``PrimaryStep``: the causes 4 and 5.
    case five = 5
    /// ``LogState``: the numbering of the epoch's files (field 22).
    /// ``FailoverPolicy``: whether an automatic failover may cross a zone (field 5). All leaders hold the lock of tasks at servers.
    /// ``ArchiveSettings``: the fields from 17 on. ``ClusterSettings``: the record of drills, the name, whether the cluster only
    /// listens, the login of registered servers, and their former settings (fields 25 to 29). ``RegisteredServer``: whether it leaves (field 10).
    case six = 6
    /// ``RegisteredServer``: the time of its last answer as the primary, and why it is held (fields 11 and 12). ``ClusterSettings``:
    /// bypasses, the epoch of the last primary while no server is registered, TLS, former passwords, and holds for
    /// recoveries (fields 30 to 34). ``DrillRecord``: selections, windows and ages (fields 5 to 9).
    /// ``FailoverPolicy``: the time for refusals (field 6). ``PrimaryStep``: whether the primary had crashed (field 8).
    /// ``ClusterSettings/User``: its generation (field 6).
    case seven = 7
    /// ``RegisteredServer``: whether it runs without syncs, or has crashed without them (field 13).
    /// ``FailoverPolicy``: the target of flow control (field 7).
    case eight = 8
    /// ``RegisteredServer``: the GTIDs for which it has yet to be checked (field 14). ``ClusterSettings``: where transactions were rolled
    /// back or accepted, and the last ``Recovery`` (fields 35 and 36). The entry that raises the level also sets ``FailoverPolicy/enablesEvents``.
    /// Which readers need TLS or a password: ``ClusterSettings`` (fields 41 and 42), ``ClusterSettings/User`` (field 7) and ``TLSSettings``
    /// (field 4). ``ArchiveSettings``: whether it is unencrypted on purpose (field 20).
    /// The users that have been seen to log in: field 44 of ``ClusterSettings``.
    /// The removed servers that could lack rows: field 47 of ``ClusterSettings``.
    /// The list of each ``ImportChannel``: field 46 of ``ClusterSettings``.
    /// The issuers of the servers' certificates: field 15 of ``RegisteredServer``, and field 39 of ``ClusterSettings``.
    /// ``ClusterSettings``: the encryption of the log (fields 37 and 38), the ``RowRecord`` (field 40), and the ``Regions`` (field 43).
    /// ``FailoverPolicy``: whether the primary's host is probed (field 8). ``PrimaryStep``: the symptom 2.
    case nine = 9

    /// The highest level that this build reads and writes.
    public static let supported = FeatureLevel.nine

    /// The lowest level at which this build runs a cluster. It still reads logs of all lower levels, but a leader raises such a log to this
    /// level with its first entries, and members that do not support this level are refused.
    package static let oldestWritten: FeatureLevel = .eight

    /// The first release that supports it.
    public var release: String {
        switch self {
        case .one: "0.1.0"
        case .two: "0.2.0"
        case .three: "0.3.0"
        case .four: "0.4.0"
        case .five: "0.5.0"
        case .six: "0.6.0"
        case .seven: "0.7.0"
        case .eight: "0.8.0"
        case .nine: "0.9.0"
        }
    }

    public static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}

extension FeatureLevel {
    /// The longest name of a release, in bytes.
    private static let maxReleaseBytes = 32

    /// Its number (8 bytes), then its release as text, which a build that does not support it shows to the user.
    func encoded() -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(littleEndian: rawValue)
        bytes.append(contentsOf: release.utf8)
        return bytes
    }

    /// - Throws: ``CodecError`` with the code `unsupported` if this build does not support the level: its reason names the release that
    ///   does.
    init(decoding value: RawSpan) throws(CodecError) {
        var reader = ByteReader(value)
        let number = try reader.uint64()
        if let level = FeatureLevel(rawValue: number) {
            self = level
            return
        }
        guard number > Self.supported.rawValue else { throw CodecError(.invalid, at: 0, "invalid feature level \(number)") }
        let name = try reader.bytes(reader.remaining).array
        let isReadable = (1...Self.maxReleaseBytes).contains(name.count) && name.allSatisfy { (0x21...0x7e).contains($0) }
        let release = isReadable ? "release \(String(decoding: name, as: UTF8.self)) or newer" : "a newer release"
        throw CodecError(
            .unsupported, at: 0,
            "the cluster uses feature level \(number), which requires \(release) of Kingbus; "
                + "this is \(kingbusVersion), which supports level \(Self.supported.rawValue)"
        )
    }
}

extension ClusterSettings {
    /// A part of the settings that some supported releases do not know.
    public struct Addition: Sendable {
        /// Its name in an error, as the subject of a sentence in the singular: "a second password of a user".
        public var name: String
        /// The lowest level at which it may be set.
        public var level: FeatureLevel
        public var isSet: @Sendable (ClusterSettings) -> Bool

        public init(_ name: String, _ level: FeatureLevel, isSet: @escaping @Sendable (ClusterSettings) -> Bool) {
            self.name = name
            self.level = level
            self.isSet = isSet
        }
    }

    /// The parts of the settings that need a higher level than every running cluster has.
    public static let additions = [
        Addition("recording where transactions were rolled back", .nine) { settings in
            !settings.failover.covers.isEmpty || settings.failover.servers.contains { !$0.unchecked.isEmpty }
        },
        Addition("a rule for the logins of readers", .nine) { settings in
            settings.tls.isOptional || settings.serverLoginNeedsTLS || settings.checksLocalAccounts
                || settings.users.contains(where: \.needsTLS)
        },
        Addition("recording that the archive needs no encryption", .nine) { $0.archive?.isPlainOnPurpose == true },
        Addition("the issuer of a server's certificate", .nine) { settings in
            !settings.upstream.issuers.isEmpty || settings.failover.servers.contains { $0.issuer != nil }
        },
        Addition("recording a named replication channel", .nine) { !$0.failover.importChannels.isEmpty },
        Addition("the setting encryption", .nine) { $0.encryption != EncryptionSettings() },
        Addition("recording which users log in", .nine) { !$0.failover.usersSeen.isEmpty },
        Addition("recording that a removed server may lack rows", .nine) { !$0.failover.removed.isEmpty },
        Addition("the comparison of rows", .nine) { $0.failover.rows != RowRecord() },
        Addition("the setting regions", .nine) { $0.failover.regions != Regions() },
        Addition("the detection of a silent host", .nine) { $0.failover.policy.probesHost || $0.failover.primary?.symptom == .silentHost },
        Addition("a generation", .nine) { $0.failover.recovery != nil },
    ]

    /// Raises the level, and sets the defaults that come with it. It does nothing if the settings have this level or a higher one.
    package mutating func raiseFeatureLevel(to level: FeatureLevel) {
        guard level > featureLevel else { return }
        // Below level 9, the log does not show whether an operator has switched this off, or has never set it. But an upgrade must not start
        // events that an operator has left disabled after a failover.
        let areLeftDisabled = !failover.scheduledEvents.names.isEmpty && failover.scheduledEvents.epoch < failover.epoch
        if featureLevel < .nine, level >= .nine, failover.primary != nil, !areLeftDisabled { failover.policy.enablesEvents = true }
        featureLevel = level
    }

    /// Something is set that some members cannot read.
    public struct LevelError: Error, Hashable, Sendable, CustomStringConvertible {
        /// ``Addition/name`` of the part that is set.
        public var name: String
        /// The level that it needs.
        public var level: FeatureLevel

        package init(name: String, level: FeatureLevel) { (self.name, self.level) = (name, level) }

        public var description: String { "\(name) requires all members to run \(level.release) or newer" }
    }

    /// Checks that everything that is set may be written at the settings' own level.
    public func checkLevel(_ additions: [Addition] = Self.additions) throws(LevelError) {
        for addition in additions where addition.level > featureLevel && addition.isSet(self) {
            throw LevelError(name: addition.name, level: addition.level)
        }
    }
}
