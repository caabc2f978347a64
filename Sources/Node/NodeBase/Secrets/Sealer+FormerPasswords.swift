import Common
import LogFormat
import MySQLWire

/// The passwords that a cluster had before. A colleague's folder may still have one, and `apply` must not bring it back.
///
/// The log has only a short hash of each, and the list is sealed like a password.
extension Sealer {
    /// Whose password it was.
    package enum Owner: Sendable {
        /// A user of the MySQL port.
        case user(String)
        /// An account of Kingbus at the MySQL servers, by its user.
        case account(String)
    }

    static let formerPasswordsLabel: String = "former-passwords"
    /// The list is in every settings entry, so older passwords are forgotten.
    static let maxFormerPasswords: Int = 128
    private static let hashBytes = 8

    /// Whether the cluster has replaced or removed this password.
    package func isFormer(_ password: PasswordVerifier, of owner: Owner, in settings: ClusterSettings) -> Bool {
        formerHashes(settings).contains(Self.hash(password, owner))
    }

    /// Notes that a password is replaced or removed.
    ///
    /// - Parameter new: a person may have chosen a former password again.
    /// - Throws: like ``seal(_:label:)``.
    package func retire(_ old: PasswordVerifier, for new: PasswordVerifier?, of owner: Owner, in settings: inout ClusterSettings)
        throws(NodeError)
    {
        guard old != new else { return }
        let (added, chosen) = (Self.hash(old, owner), new.map { Self.hash($0, owner) })
        let hashes = formerHashes(settings).filter { $0 != added && $0 != chosen } + [added]
        settings.sealedFormerPasswords = try seal(hashes.suffix(Self.maxFormerPasswords).flatMap(\.self), label: Self.formerPasswordsLabel)
    }

    /// Registers a server, or changes one, and notes the password that it had.
    ///
    /// - Parameter now: seconds since 1970.
    /// - Throws: like ``seal(_:label:)``.
    package func register(_ server: RegisteredServer, in settings: inout ClusterSettings, at now: UInt64) throws(NodeError) {
        if let known = settings.failover[server.name], let old = verifier(of: known), let user = try? MySQLURL(parsing: known.url).user {
            // A person gives a server that has missed a change its older password back. That of the other servers stays the present one.
            let isBehind =
                verifier(of: server).map { isFormer($0, of: .account(user), in: settings) } == true
                && settings.failover.servers.contains { $0.name != server.name && verifier(of: $0) == old }
            if !isBehind { try retire(old, for: verifier(of: server), of: .account(user), in: &settings) }
        }
        settings.register(server, at: now)
    }

    /// Stands for Kingbus's password at a server; nil if there is none, or it cannot be decrypted.
    package func verifier(of server: RegisteredServer) -> PasswordVerifier? {
        (try? open(server.sealedPassword, label: Self.serverPasswordLabel)).map { PasswordVerifier(SecretBytes($0)) }
    }

    private func formerHashes(_ settings: ClusterSettings) -> [[UInt8]] {
        let bytes = (try? open(settings.sealedFormerPasswords, label: Self.formerPasswordsLabel)) ?? []
        return stride(from: 0, to: bytes.count, by: Self.hashBytes).map { Array(bytes[$0...].prefix(Self.hashBytes)) }
    }

    /// Not inlined: the optimiser of Swift 6.3 crashes on the span in a loop.
    @inline(never) private static func hash(_ password: PasswordVerifier, _ owner: Owner) -> [UInt8] {
        let name =
            switch owner {
            case .user(let name): "user:\(name)"
            case .account(let name): "account:\(name)"
            }
        let bytes = password.encoded().withBytes { Array($0) } + name.utf8
        return Array(sha256(bytes.span.bytes).prefix(hashBytes))
    }
}
