import Common

/// Removes the passwords of a command line from messages that repeat its arguments. Such messages end in the logs of cron and CI.
///
/// A wrong argument cannot be parsed, so everything that looks like a password counts: `scheme://user:PASSWORD@host`, `user:PASSWORD@host`,
/// `password=PASSWORD` in an option or a URL, and `-pPASSWORD`.
package struct UsageText: Sendable {
    /// For the arguments of this process.
    package static let ofProcess: UsageText = UsageText(arguments: Array(CommandLine.arguments.dropFirst()))

    /// Each password has the characters around it, so that a password such as `root` changes no other word.
    private typealias Replacement = (secret: String, shown: String)

    private let replacements: [Replacement]

    init(arguments: [String]) {
        // One password may contain another.
        replacements = arguments.flatMap(Self.replacements(in:)).sorted { $0.secret.utf8.count > $1.secret.utf8.count }
    }

    /// Call it before anything else changes the message, such as its white space.
    package func withoutPasswords(_ message: String) -> String {
        replacements.reduce(message) { $0.replacingBytes(of: $1.secret, with: $1.shown) }
    }

    private static func replacements(in argument: String) -> [Replacement] {
        func text(_ bytes: ArraySlice<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }
        let bytes = Array(argument.utf8)
        var found: [Replacement] = []
        if bytes.starts(with: "-p".utf8), bytes.count > 2 {
            // The parser repeats an unknown option up to its first =.
            found += [("'\(argument)'", "'-p'"), ("'\(text(bytes.prefix { $0 != UInt8(ascii: "=") }))'", "'-p'")]
        }
        for part in bytes.split(separator: Array("://".utf8)) {
            guard let end = part.lastIndex(of: UInt8(ascii: "@")), let colon = part[..<end].firstIndex(of: UInt8(ascii: ":")),
                colon + 1 < end, !part[..<colon].contains(where: { "/ '\"".utf8.contains($0) })
            else { continue }
            found.append((text(part[colon...end]), ":***@"))
        }
        for key in bytes.ranges(of: Array("password=".utf8)) where key.lowerBound > 0 && key.upperBound < bytes.count {
            if "-?&;".utf8.contains(bytes[key.lowerBound - 1]) { found.append((text(bytes[key.lowerBound...]), "password=***")) }
        }
        return found
    }
}
