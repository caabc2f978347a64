import MySQLWire

/// The settings of the whole cluster. They are stored in its log; the nodes' options only give their first values.
public struct ClusterSettings: Hashable, Sendable {
    /// The lowest ``segmentSize`` that can be set, in bytes.
    package static let minSegmentSize: UInt64 = 1 << 20

    /// When a segment has this many bytes, a new one begins.
    public var segmentSize: UInt64
    /// Whole segments are purged while the log is larger than this many bytes.
    public var retainBytes: UInt64?
    /// Whole segments are purged once their last event arrived more than this many seconds ago.
    public var retainAge: UInt64?
    public var upstream: UpstreamSettings
    public var users: [User]
    public var consumers: [Consumer]
    public var failover = FailoverSettings()
    package var history = History()
    /// Nil if the log is not archived.
    package var archive: ArchiveSettings?
    package var drill: DrillRecord = DrillRecord()
    package var recoveryHolds: [RecoveryHold] = []
    /// What people call the cluster; empty if it has no name. See ``isName(_:)``.
    package var name: String = ""
    /// The password with which registered servers log in at the nodes as ``serverUser``, sealed; empty until one is needed.
    package var sealedServerLogin: [UInt8] = []
    /// Like ``User/needsTLS``, for ``serverUser``.
    package var serverLoginNeedsTLS: Bool = false
    /// Whether only the node's account and root may log in without a password. False if the cluster was created below feature level 9.
    package var checksLocalAccounts: Bool = false
    /// Hashes of the passwords that were replaced or removed, sealed together; empty if there are none.
    package var sealedFormerPasswords: [UInt8] = []
    package var tls: TLSSettings = TLSSettings()
    package var encryption: EncryptionSettings = EncryptionSettings()
    /// The oldest first.
    package var formerSettings: [FormerSettings] = []
    /// A fixed text, sealed with the key of the secret file. A node uses it to check that it has the same key. Empty without secrets.
    public var keyCheck: [UInt8]
    /// Which fields and entry kinds the log may have; see ``checkLevel(_:)``.
    public var featureLevel = FeatureLevel.one

    /// The user that registered servers log in as at the nodes. It is not among ``users``, so nodes without users still accept other names.
    package static let serverUser: String = "kingbus.servers"

    /// All users are stored in every segment's first entry.
    package static let maxUsers: Int = 1000

    /// Describes ``isName(_:)`` in a message.
    package static let nameRule: String = "1 to 64 characters: letters, digits, - and _; the first one must be a letter or a digit"

    /// Whether a text may be the name of a cluster. It becomes a part of paths, and of the name of a systemd unit.
    package static func isName(_ text: String) -> Bool {
        RegisteredServer.isName(text) && !text.contains(".") && text.first.map { $0.isLetter || $0.isNumber } == true
    }

    /// A user of the MySQL port.
    public struct User: Hashable, Sendable {
        /// The password that a user had before, and that still works for some time.
        public struct OldPassword: Hashable, Sendable {
            /// Like ``User/sealedVerifier``.
            public var sealedVerifier: [UInt8]
            /// The time from which it no longer works: seconds since 1970.
            public var end: UInt64

            public init(sealedVerifier: [UInt8], end: UInt64) {
                self.sealedVerifier = sealedVerifier
                self.end = end
            }
        }

        public var name: String
        /// A ``PasswordVerifier``, sealed with the key of the secret file.
        public var sealedVerifier: [UInt8]
        public var oldPassword: OldPassword?
        /// Whether nodes pass its questions about the definitions of tables to the upstream.
        package var getsDefinitions = false
        /// Increases each time that a person ends all its connections.
        package var generation: UInt64 = 0
        /// Whether it needs TLS, except on loopback. False if the user was created below feature level 9.
        package var needsTLS: Bool = false

        public init(name: String, sealedVerifier: [UInt8]) {
            self.name = name
            self.sealedVerifier = sealedVerifier
        }
    }

    /// A reader for which the log is kept while it is disconnected, up to a limit.
    public struct Consumer: Hashable, Sendable {
        /// The user that it logs in as.
        public var name: String
        /// The most bytes of the log that are kept for it, in addition to those that are kept anyway.
        public var holdBytes: UInt64
        public var expandCompressed: Bool
        /// Index of the first segment entry that it still needs, as far as that is known.
        public var neededIndex: UInt64

        public init(name: String, holdBytes: UInt64, expandCompressed: Bool, neededIndex: UInt64) {
            self.name = name
            self.holdBytes = holdBytes
            self.expandCompressed = expandCompressed
            self.neededIndex = neededIndex
        }
    }

    public init(segmentSize: UInt64, retainBytes: UInt64? = nil, retainAge: UInt64? = nil) {
        self.segmentSize = segmentSize
        self.retainBytes = retainBytes
        self.retainAge = retainAge
        upstream = UpstreamSettings()
        users = []
        consumers = []
        keyCheck = []
    }
}

extension ClusterSettings {
    /// Adds a user. It needs TLS, unless the cluster has a member that could not enforce that.
    package mutating func appendUser(_ name: String, sealedVerifier: [UInt8]) {
        var user = User(name: name, sealedVerifier: sealedVerifier)
        user.needsTLS = featureLevel >= .nine
        users.append(user)
    }

    /// The owner of an encrypted password.
    public enum PasswordOwner: Hashable, Sendable {
        case upstream
        case user(String)
        /// The password that the user had before.
        case formerly(String)
        /// A registered MySQL server.
        case server(String)
    }

    /// All encrypted passwords. Every new one belongs here and in ``replaceSealed(_:)``. Otherwise it is lost when the secret changes.
    ///
    /// The secrets of the archive, the keys of rows, ``sealedServerLogin`` and ``sealedFormerPasswords`` are not among them, because a new case of
    /// ``PasswordOwner`` would break programs that use the library.
    public var sealedPasswords: [(owner: PasswordOwner, sealed: [UInt8])] {
        var passwords: [(owner: PasswordOwner, sealed: [UInt8])] = []
        if !upstream.sealedPassword.isEmpty { passwords.append((.upstream, upstream.sealedPassword)) }
        for user in users {
            passwords.append((.user(user.name), user.sealedVerifier))
            if let old = user.oldPassword { passwords.append((.formerly(user.name), old.sealedVerifier)) }
        }
        for server in failover.servers where !server.sealedPassword.isEmpty {
            passwords.append((.server(server.name), server.sealedPassword))
        }
        return passwords
    }

    /// Replaces encrypted passwords and the key check with the same ones, encrypted again.
    ///
    /// - Parameter renewed: the new bytes, by the present ones.
    public mutating func replaceSealed(_ renewed: [[UInt8]: [UInt8]]) {
        func replace(_ sealed: inout [UInt8]) { sealed = renewed[sealed] ?? sealed }
        replace(&keyCheck)
        replace(&sealedServerLogin)
        replace(&sealedFormerPasswords)
        replace(&upstream.sealedPassword)
        for index in users.indices {
            replace(&users[index].sealedVerifier)
            if let old = users[index].oldPassword {
                users[index].oldPassword?.sealedVerifier = renewed[old.sealedVerifier] ?? old.sealedVerifier
            }
        }
        for index in failover.servers.indices { replace(&failover.servers[index].sealedPassword) }
        failover.rows.replaceSealed(renewed)
        if var archive {
            replace(&archive.sealedCredentials)
            for index in archive.sealedKeys.indices { replace(&archive.sealedKeys[index]) }
            self.archive = archive
        }
    }
}

/// The servers from which the binlog comes.
public struct UpstreamSettings: Hashable, Sendable {
    /// Increases with every change, so that a change can name the version that it replaces.
    public var version: UInt64 = 0
    /// The candidates, as `mysql://user@host:port?…` without passwords. The first one is tried first.
    public var urls: [String] = []
    /// The password, sealed with the key of the secret file; empty for none.
    public var sealedPassword: [UInt8] = []
    /// Whether Kingbus is meant to pull from them.
    public var isStarted = true
    /// The variables of the server that wrote the log's last events. Empty until they are known.
    public var facts = UpstreamVariables()
    /// The epoch to which ``facts`` belong. If the log is in another epoch, its last events come from another server.
    public var factsEpoch: UInt64 = 0
    /// Servers that are not used until the upstream is set or started again.
    public var blocks: [UpstreamBlock] = []
    package var acknowledging: Acknowledging = .undecided
    /// What the candidates are known by, by `host:port`. A candidate has none before its first login with TLS.
    package var issuers: [String: Issuer] = [:]

    /// Whether the cluster is a semi-synchronous replica of the upstream.
    package enum Acknowledging: UInt64, Hashable, Sendable {
        /// It is, unless the upstream has other semi-synchronous replicas at the first contact.
        case undecided = 0
        case on = 1
        /// It only listens. Its ACK would take away the protection that the other replicas give.
        case off = 2
    }

    /// Changes ``acknowledging``. The leader then connects again, because a server asks a replica about it only before the dump.
    package mutating func setAcknowledging(_ new: Acknowledging) {
        guard acknowledging != new else { return }
        acknowledging = new
        version += 1
    }

    public init() {}

    /// Whether `other` has the same servers, password and state. What is known about the servers may differ.
    ///
    /// A new password increases the version. If only the encrypted bytes differ, it is the same password, encrypted with another secret.
    public func isSameOrder(as other: UpstreamSettings) -> Bool {
        version == other.version && urls == other.urls && isStarted == other.isStarted
    }
}
