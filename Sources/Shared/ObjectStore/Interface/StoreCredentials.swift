/// An access key of S3. Its description shows only the key's id.
///
///     let credentials = try StoreCredentials(file: "/etc/kingbus/s3", profile: nil)
package struct StoreCredentials: Hashable, Sendable, CustomStringConvertible, CustomReflectable {
    /// The most bytes of the three values together. A cluster stores them in every file of its log.
    package static let maxBytes: Int = 16 << 10

    package let accessKeyID: String
    package let secretAccessKey: String
    package let sessionToken: String?
    /// If the user has named a file: its section as `default`, and its services. They may have a region or an endpoint. Comparisons ignore this.
    private(set) var file: ProfileFile?

    /// - Throws: `noCredentials` if a value is empty, too long, or cannot be sent in a header.
    package init(accessKeyID: String, secretAccessKey: String, sessionToken: String? = nil) throws(StoreError) {
        let values = [accessKeyID, secretAccessKey] + (sessionToken.map { [$0] } ?? [])
        guard values.allSatisfy({ !$0.isEmpty && $0.utf8.allSatisfy { (0x20...0x7E).contains($0) } }),
            values.joined().utf8.count <= Self.maxBytes
        else {
            throw StoreError(
                .noCredentials, "the access key, secret and token must be printable ASCII and at most \(Self.maxBytes) bytes")
        }
        self.accessKeyID = accessKeyID
        self.secretAccessKey = secretAccessKey
        self.sessionToken = sessionToken
    }

    /// Reads text in the format of `~/.aws/credentials`.
    ///
    /// - Parameter profile: the section. Nil means `default`, or the only section, or the lines before any section.
    /// - Throws: `noCredentials`
    package init(profileText text: String, profile: String? = nil) throws(StoreError) {
        try self.init(section: Self.section(profile, of: ProfileFile(text)))
    }

    /// Reads a file as ``init(profileText:profile:)`` does. A store that is opened with the result also uses the section's other settings.
    package init(file path: String, profile: String?) throws(StoreError) {
        let file = ProfileFile(try readSmallFile(path, failure: .noCredentials))
        do {
            let section = try Self.section(profile, of: file)
            try self.init(section: section)
            self.file = ProfileFile(sections: ["default": section], services: file.services)
        } catch { throw StoreError(error.code, "\(path) has no credentials: \(error)") }
    }

    /// The key in the values of a profile.
    init(section: [String: String]) throws(StoreError) {
        guard let id = section["aws_access_key_id"], let secret = section["aws_secret_access_key"] else {
            throw StoreError(.noCredentials, "the lines aws_access_key_id = … and aws_secret_access_key = … are required")
        }
        // As in botocore, they would be a part of the value, and the store would only report an unknown key.
        let hasComment = id.split(whereSeparator: \.isWhitespace).dropFirst().contains { $0.first == "#" || $0.first == ";" }
        guard !hasComment, id.first != "\"", id.first != "'" else {
            throw StoreError(.noCredentials, "aws_access_key_id contains quotes or a comment; put only the value after each =")
        }
        try self.init(accessKeyID: id, secretAccessKey: secret, sessionToken: section["aws_security_token"] ?? section["aws_session_token"])
    }

    private static func section(_ profile: String?, of file: ProfileFile) throws(StoreError) -> [String: String] {
        let only = profile == nil && file.sections.count == 1 ? file.sections.first?.value : nil
        guard let section = only ?? file.sections[profile ?? "default"] else {
            throw StoreError(
                .noCredentials, "there is no section [\(profile ?? "default")] with aws_access_key_id and aws_secret_access_key")
        }
        // With role_arn, the section's key is only the first step, and would act as somebody else.
        let indirect = section["aws_access_key_id"] == nil ? ["role_arn", "credential_process"] : ["role_arn"]
        guard let name = indirect.first(where: { section[$0] != nil }) else { return section }
        throw StoreError(
            .noCredentials, "\(name) is supported only in a profile that each node and tool loads itself, such as from AWS_CONFIG_FILE")
    }

    /// The text for ``init(profileText:profile:)``, with the section `default`. It contains the secret.
    package var profileText: String {
        "[default]\naws_access_key_id = \(accessKeyID)\naws_secret_access_key = \(secretAccessKey)\n"
            + (sessionToken.map { "aws_session_token = \($0)\n" } ?? "")
    }

    package static func == (left: Self, right: Self) -> Bool { left.profileText == right.profileText }

    package func hash(into hasher: inout Hasher) { hasher.combine(accessKeyID) }

    package var description: String { "access key \(accessKeyID)" }
    package var customMirror: Mirror { Mirror(self, children: ["accessKeyID": accessKeyID]) }
}
