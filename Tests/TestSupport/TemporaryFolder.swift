import Common
import Foundation

/// A folder that is removed with the last reference to it.
public final class TemporaryFolder: Sendable {
    public let url: URL
    /// Without a slash at its end.
    package let path: String

    public convenience init() throws {
        try self.init("kingbus-files-\(UUID().uuidString)", in: FileManager.default.temporaryDirectory)
    }

    /// - Parameter name: of the new folder in `parent`.
    package init(_ name: String, in parent: URL) throws {
        url = parent.appending(path: name)
        path = url.path(percentEncoded: false)
        try FileManager.default.createDirectory(at: url, withIntermediateDirectories: true)
    }

    deinit { try? FileManager.default.removeItem(at: url) }

    /// The path of an entry, which may not exist.
    public func path(_ name: String) -> String { url.appending(path: name).path(percentEncoded: false) }

    /// Writes a file, and returns its path.
    public func write(_ bytes: [UInt8], _ name: String = "binlog.000001") throws -> String {
        try Data(bytes).write(to: url.appending(path: name))
        return path(name)
    }

    /// Writes a text into a file, and returns its path.
    package func write(_ text: String, to name: String) throws -> String { try write(Array(text.utf8), name) }

    /// Writes a text into a file that only its owner can read, and returns its path.
    package func writePrivate(_ text: String, to name: String) throws -> String {
        try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: try write(text, to: name))
        return path(name)
    }

    /// The text of a file; empty if it cannot be read.
    package func text(_ name: String) -> String { (try? String(contentsOfFile: path(name), encoding: .utf8)) ?? "" }

    public func bytes(_ name: String) throws -> [UInt8] { [UInt8](try Data(contentsOf: url.appending(path: name))) }

    /// The names of its entries, sorted.
    public var names: [String] {
        get throws { try FileManager.default.contentsOfDirectory(atPath: url.path(percentEncoded: false)).sorted() }
    }
}

/// Real binlog and relay-log files from the tests of the codec.
public enum Corpus {
    public static let folder = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
        .appending(path: "CommonTests/Corpus")

    public static func path(_ name: String) -> String { folder.appending(path: name).path(percentEncoded: false) }
    public static func bytes(_ name: String) throws -> [UInt8] { [UInt8](try Data(contentsOf: folder.appending(path: name))) }

    public static func events(_ name: String) throws -> [[UInt8]] {
        let bytes = try bytes(name)
        var events: [[UInt8]] = []
        var cursor = EventCursor(bytes.span.bytes.extracting(BinlogMagic.byteCount..<bytes.count))
        while try cursor.next() != nil { events.append(cursor.event.array) }
        return events
    }
}
