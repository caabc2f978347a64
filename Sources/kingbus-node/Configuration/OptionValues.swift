import Common
import NodeBase
import Terminal

/// Reads sizes and durations of options.
enum Quantities {
    /// Bytes of `64MiB`, `1GB`, `512`.
    static func bytes(_ text: String, option: String) throws -> UInt64 {
        if let bytes = QuantityText.bytes(text) { return bytes }
        throw NodeError("--\(option) must be a size like 64MiB or 1GiB, not \(text)", exitCode: 64)
    }

    /// Nanoseconds of `100ms`, `5s`, `2m`, `1h`, `7d`.
    static func nanoseconds(_ text: String, option: String) throws -> Int64 {
        if let nanoseconds = QuantityText.nanoseconds(text) { return nanoseconds }
        throw NodeError("--\(option) must be a duration like 100ms or 5s, not \(text)", exitCode: 64)
    }

    /// Whole seconds of `90s`, `12h`, `7d`.
    static func seconds(_ text: String, option: String) throws -> UInt64 {
        if let seconds = QuantityText.seconds(text) { return seconds }
        throw NodeError("--\(option) must be a duration like 12h or 7d, not \(text)", exitCode: 64)
    }
}

/// Reads secrets from the files that options name.
enum Passwords {
    /// The first line of a file.
    static func read(file path: String, option: String) throws -> SecretBytes {
        do { return try PasswordInput.read(file: path) } catch { throw NodeError("--\(option) \(error)") }
    }
}
