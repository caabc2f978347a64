/// What a member reports about its secret file. It contains no secret. Like `ClusterReport`, it may only get new fields that are optional.
package struct SecretReport: Codable, Hashable, Sendable {
    /// The most passwords that ``unreadable`` names.
    private static let maxNames = 20

    /// Identifies the secret in the first line of the file.
    package var first: String
    /// Identifies the key check in the last settings that the member has applied. If it is not the leader's, the member is behind, and will soon get
    /// passwords that are sealed with another secret.
    package var check: String
    /// Whether passwords in the log also need another secret than the first one.
    package var needsOther = false
    /// Whether the file lacks the cluster's secret, with which new passwords are encrypted.
    package var lacksClusterSecret = false
    /// Passwords that cannot be decrypted, such as `upstream`, `user repl` and `server db1`.
    package var unreadable: [String] = []

    init(first: String, check: String) {
        self.first = first
        self.check = check
    }

    /// Whether some passwords cannot be decrypted, or new ones cannot be stored.
    package var isWrong: Bool { lacksClusterSecret || !unreadable.isEmpty }

    /// Whether the leader should encrypt the passwords again.
    package var isOutdated: Bool { lacksClusterSecret || needsOther }

    mutating func note(unreadable name: String) {
        if unreadable.count < Self.maxNames, !unreadable.contains(name) { unreadable.append(name) }
    }
}
