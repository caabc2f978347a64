import Common

/// An access key of S3. Its description shows only the key's id.
///
///     let credentials = try StoreCredentials(file: "/etc/kingbus/s3", profile: nil)
package struct StoreCredentials: Hashable, Sendable, CustomStringConvertible, CustomReflectable {
    /// The most bytes of the three values together. A cluster stores them in every file of its log.
    package static let maxBytes: Int = 16 << 10

    package let accessKeyID: String
    package let secretAccessKey: String
    package let sessionToken: String?

    /// - Throws: `noCredentials` if a value is empty, too long, or cannot be sent in a header.
    package init(accessKeyID: String, secretAccessKey: String, sessionToken: String? = nil) throws(StoreError) {
        let values = [accessKeyID, secretAccessKey] + (sessionToken.map { [$0] } ?? [])
        guard values.allSatisfy({ !$0.isEmpty && $0.utf8.allSatisfy { (0x20...0x7E).contains($0) } }),
            values.joined().utf8.count <= Self.maxBytes
        else {
            throw StoreError(
                .noCredentials, "an access key, its secret and its token are printable ASCII, and have at most \(Self.maxBytes) bytes")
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
        let file = ProfileFile(text)
        let only = profile == nil && file.sections.count == 1 ? file.sections.first?.value : nil
        guard let section = only ?? file.sections[profile ?? "default"] else {
            throw StoreError(
                .noCredentials, "there is no section [\(profile ?? "default")] with aws_access_key_id and aws_secret_access_key")
        }
        guard let id = section["aws_access_key_id"], let secret = section["aws_secret_access_key"] else {
            throw StoreError(.noCredentials, "the lines aws_access_key_id = … and aws_secret_access_key = … are needed")
        }
        try self.init(accessKeyID: id, secretAccessKey: secret, sessionToken: section["aws_session_token"])
    }

    /// Reads a file as ``init(profileText:profile:)`` does.
    package init(file path: String, profile: String?) throws(StoreError) {
        let text = try readSmallFile(path, failure: .noCredentials)
        do { try self.init(profileText: text, profile: profile) } catch {
            throw StoreError(error.code, "\(path) has no credentials: \(error)")
        }
    }

    /// The text for ``init(profileText:profile:)``, with the section `default`. It contains the secret.
    package var profileText: String {
        "[default]\naws_access_key_id = \(accessKeyID)\naws_secret_access_key = \(secretAccessKey)\n"
            + (sessionToken.map { "aws_session_token = \($0)\n" } ?? "")
    }

    package var description: String { "access key \(accessKeyID)" }
    package var customMirror: Mirror { Mirror(self, children: ["accessKeyID": accessKeyID]) }
}

/// The sections of `~/.aws/credentials` or `~/.aws/config`. Lines that are not understood are ignored. So are nested values: the
/// lines that are indented below a name without a value, such as `s3 =`.
struct ProfileFile {
    /// The values by their names in lower case. `[profile NAME]` counts as `[NAME]`, and lines before any section as `[default]`.
    private(set) var sections: [String: [String: String]] = [:]

    init(_ text: String) {
        var section = "default"
        var parentIndent = Int.max
        for whole in text.trimmingPrefix("\u{FEFF}").split(whereSeparator: \.isNewline) {
            let (line, indent) = (trimmed(whole), whole.prefix(while: \.isWhitespace).count)
            if line.hasPrefix("["), let end = line.firstIndex(of: "]") {
                section = trimmed(trimmed(line[..<end].dropFirst()).trimmingPrefix("profile "))
                parentIndent = .max
            } else if indent <= parentIndent, !line.hasPrefix("#"), !line.hasPrefix(";"), let equals = line.firstIndex(of: "=") {
                let value = trimmed(line[equals...].dropFirst())
                parentIndent = value.isEmpty ? indent : .max
                if !value.isEmpty { sections[section, default: [:]][trimmed(line[..<equals]).lowercased()] = value }
            }
        }
    }
}

/// The text without white space at its ends.
func trimmed(_ text: Substring) -> String {
    var text = text.drop(while: \.isWhitespace)
    while text.last?.isWhitespace == true { text.removeLast() }
    return String(text)
}

/// The text of a file or a pipe of at most 1 MiB.
///
/// - Parameter failure: the code of the error if it cannot be read.
func readSmallFile(_ path: String, failure: StoreError.Code) throws(StoreError) -> String {
    let maxBytes = 1 << 20
    let bytes: [UInt8]
    do { bytes = try ShortFile.read(path, upTo: maxBytes + 1) } catch {
        throw StoreError(failure, "\(path) cannot be read: \(error.reason.lowercased())")
    }
    guard bytes.count <= maxBytes else { throw StoreError(failure, "\(path) has more than 1 MiB") }
    return String(decoding: bytes, as: UTF8.self)
}
