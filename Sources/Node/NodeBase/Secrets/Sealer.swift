import CLibcrypto
import LogFormat
import LogStore
import Synchronization

/// Encrypts and decrypts the passwords in the log with the secrets of the secret file.
///
/// The settings of the cluster contain a key check, a known text that is sealed with the cluster's secret. New passwords are sealed with the same
/// secret, so every member that can open the existing passwords can open the new ones. To change it, an operator writes another secret to the first
/// line of the file on all members. The leader then seals everything again: ``sealAgain(_:)``.
package final class Sealer: Sendable {
    static let keyBytes = SecretKey.byteCount
    /// The label of the passwords for MySQL servers.
    package static let serverPasswordLabel = "upstream-password"
    package static let archiveCredentialsLabel = "archive-credentials"
    package static let archiveKeyLabel = "archive-key"
    /// The label of the keys of rows in the ``RowRecord``.
    package static let rowKeysLabel = "row-keys"
    /// The label of the password with which registered servers log in at the nodes.
    static let serverLoginLabel = "server-login"
    private static let checkLabel = "key-check"
    /// The text that is sealed as the key check.
    private static let checkText = Array("kingbus".utf8)

    private struct State {
        /// The secrets of the file, then those that were removed from it while the log still needed them.
        var keys: [SecretKey]
        var settings: ClusterSettings
        var report: SecretReport
    }

    private let state: Mutex<State>

    /// - Parameter keys: the secrets of the file, at least one.
    init(keys: [SecretKey]) {
        let settings = ClusterSettings(segmentSize: 0)
        state = Mutex(State(keys: keys, settings: settings, report: Self.report(keys, settings)))
    }

    convenience init(key: [UInt8]) { self.init(keys: [SecretKey(key)]) }

    /// Reads the secret file, or creates one if it does not exist.
    ///
    /// - Parameters:
    ///   - makesKey: whether a secret may be created.
    ///   - dataDirectory: its ``InterimSecret`` is read, too, if it has one.
    package convenience init(file path: String, makesKey: Bool = true, dataDirectory: String? = nil) throws(NodeError) {
        var keys = try KeyFile.read(path, makesKey: makesKey)
        if let dataDirectory { keys += try InterimSecret.keys(in: dataDirectory) }
        self.init(keys: keys)
    }

    package static func randomBytes(_ count: Int) throws(NodeError) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: count)
        guard RAND_bytes(&bytes, Int32(count)) == 1 else { throw NodeError("the system cannot provide random bytes") }
        return bytes
    }

    // MARK: - Passwords

    private var keys: [SecretKey] { state.withLock { $0.keys } }

    /// Nil if the secret file does not have the cluster's secret.
    private var clusterKey: SecretKey? {
        let (keys, check) = state.withLock { ($0.keys, $0.settings.keyCheck) }
        return check.isEmpty ? keys.first : keys.first { $0.open(check, label: Self.checkLabel) != nil }
    }

    /// Seals a new value with the cluster's secret.
    ///
    /// - Parameter label: what the value is for.
    /// - Throws: ``NodeError`` if the secret file does not have the cluster's secret. Other members could not open the value.
    package func seal(_ plain: [UInt8], label: String) throws(NodeError) -> [UInt8] {
        guard let key = clusterKey else {
            throw NodeError("the secret file does not contain the cluster's secret, so passwords cannot be stored")
        }
        return try key.seal(plain, label: label)
    }

    /// - Throws: ``NodeError`` if the value was sealed with a secret that the file does not have, or with another label, or was changed.
    package func open(_ sealed: [UInt8], label: String) throws(NodeError) -> [UInt8] {
        for key in keys { if let plain = key.open(sealed, label: label) { return plain } }
        throw NodeError("failed to decrypt a password in the cluster log: the secret file does not contain the secret that encrypted it")
    }

    /// The value by which members recognise the cluster's secret, for a new cluster.
    package func makeKeyCheck() throws(NodeError) -> [UInt8] { try keys[0].seal(Self.checkText, label: Self.checkLabel) }

    // MARK: - Files

    /// All secrets, for reading encrypted files.
    package var logSecrets: [LogSecret] { keys.map(\.logSecret) }

    /// The secret for new files: the cluster's, or else the first line. A new first line counts only when all members have it. So a change
    /// that is taken back, or a wrong line at one node, leaves no file that needs it.
    package var logSecret: LogSecret { (clusterKey ?? keys[0]).logSecret }

    // MARK: - Signatures

    /// Proves to nodes with the cluster's secret that one of them has made a statement: 16 hexadecimal digits.
    package func signature(of text: String) -> String { (clusterKey ?? keys[0]).signature(of: text) }

    /// Whether a secret of the file has made this ``signature(of:)``. The time that this takes does not show how many digits are right.
    package func hasSigned(_ text: String, with signature: String) -> Bool {
        let given = Array(signature.utf8)
        return keys.contains { key in
            let expected = Array(key.signature(of: text).utf8)
            return expected.count == given.count && CRYPTO_memcmp(expected, given, given.count) == 0
        }
    }

    // MARK: - Change of the secret

    /// What this node reports to the other members.
    package var report: SecretReport { state.withLock { $0.report } }

    /// Lets members with the same ``SecretReport/first`` compare a value without revealing it: 16 hexadecimal digits.
    package func fingerprint(of value: [UInt8]) -> String { keys[0].fingerprint(keyed: value) }

    /// Takes over the cluster's settings. Call this at the start and after each change.
    package func follow(_ settings: ClusterSettings) {
        state.withLock { state in
            state.settings = settings
            state.report = Self.report(state.keys, settings)
        }
    }

    /// Takes over the secrets of a changed file. Those that the log still needs stay in memory, even if the file no longer has them.
    ///
    /// - Returns: false if the file lacks a secret that the log still needs. If all members restarted now, passwords would be lost.
    package func replaceKeys(with keys: [SecretKey]) -> Bool {
        state.withLock { state in
            var missing: [SecretKey] = []
            for value in Self.sealedValues(state.settings) where !keys.contains(where: value.isSealed(with:)) {
                if let key = state.keys.first(where: value.isSealed(with:)), !missing.contains(key) { missing.append(key) }
            }
            state.keys = keys + missing
            state.report = Self.report(state.keys, state.settings)
            return missing.isEmpty
        }
    }

    /// Seals the key check and all passwords with the first secret of the file. Passwords that cannot be opened stay as they are.
    ///
    /// - Returns: whether anything has changed.
    package func sealAgain(_ settings: inout ClusterSettings) throws(NodeError) -> Bool {
        let keys = keys
        // Equal values stay equal: the upstream's password may be a copy of a registered server's.
        var renewed: [[UInt8]: [UInt8]] = [:]
        for value in Self.sealedValues(settings) where renewed[value.sealed] == nil && !value.isSealed(with: keys[0]) {
            let known = value.label == Self.checkLabel ? Self.checkText : nil
            guard let plain = known ?? keys.lazy.compactMap({ $0.open(value.sealed, label: value.label) }).first else { continue }
            renewed[value.sealed] = try keys[0].seal(plain, label: value.label)
        }
        settings.replaceSealed(renewed)
        return !renewed.isEmpty
    }

    private struct SealedValue {
        var label: String
        var sealed: [UInt8]
        /// Its name in ``SecretReport/unreadable``; nil if it is not reported there.
        var name: String?

        func isSealed(with key: SecretKey) -> Bool { key.open(sealed, label: label) != nil }
    }

    private static func sealedValues(_ settings: ClusterSettings) -> [SealedValue] {
        let check = settings.keyCheck.isEmpty ? [] : [SealedValue(label: checkLabel, sealed: settings.keyCheck)]
        var values =
            check
            + settings.sealedPasswords.map { owner, sealed in
                // The upstream has a copy of the primary's password.
                let isCopy = owner == .upstream && settings.failover.primary != nil
                return SealedValue(label: owner.label, sealed: sealed, name: isCopy ? nil : owner.name)
            }
        if !settings.sealedServerLogin.isEmpty { values.append(SealedValue(label: serverLoginLabel, sealed: settings.sealedServerLogin)) }
        if !settings.sealedFormerPasswords.isEmpty {
            values.append(SealedValue(label: formerPasswordsLabel, sealed: settings.sealedFormerPasswords))
        }
        values += settings.failover.rows.sealedValues.map { SealedValue(label: rowKeysLabel, sealed: $0) }
        guard let archive = settings.archive else { return values }
        if !archive.sealedCredentials.isEmpty {
            values.append(SealedValue(label: archiveCredentialsLabel, sealed: archive.sealedCredentials, name: "archive credentials"))
        }
        return values + archive.sealedKeys.map { SealedValue(label: archiveKeyLabel, sealed: $0, name: "archive key") }
    }

    private static func report(_ keys: [SecretKey], _ settings: ClusterSettings) -> SecretReport {
        var report = SecretReport(first: keys[0].fingerprint, check: SecretKey.fingerprint(of: settings.keyCheck))
        for value in sealedValues(settings) where !value.isSealed(with: keys[0]) {
            if keys.contains(where: value.isSealed(with:)) {
                report.needsOther = true
            } else if value.label == checkLabel {
                report.lacksClusterSecret = true
            } else if let name = value.name {
                report.note(unreadable: name)
            }
        }
        return report
    }
}

extension ClusterSettings.PasswordOwner {
    /// The label keeps one user's password from being used for another user.
    var label: String {
        switch self {
        case .upstream, .server: Sealer.serverPasswordLabel
        case .user(let name), .formerly(let name): "user:" + name
        }
    }

    fileprivate var name: String? {
        switch self {
        case .upstream: "upstream"
        case .user(let user): "user \(user)"
        case .server(let server): "server \(server)"
        // It is replaced together with the present one.
        case .formerly: nil
        }
    }
}
