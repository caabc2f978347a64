import Foundation
import Synchronization

/// What has happened at a site, with the time of each line.
final class Journal: Sendable {
    fileprivate let lines = Mutex<[String]>([])
    fileprivate let began = ContinuousClock.now

    /// Returns the lines, and removes them.
    func takeLines() -> [String] { lines.withLock { exchange(&$0, with: []) } }
}

extension Site {
    /// Adds a line to the journal.
    func note(_ text: String) {
        let seconds = journal.began.duration(to: .now) / .seconds(1)
        journal.lines.withLock { $0.append(String(format: "%@ %5.1f s  ", Date().formatted(.iso8601), seconds) + text) }
    }

    /// Writes the journal and the logs of all nodes and servers into a folder, which it replaces.
    func saveLogs(in path: String) throws {
        try? FileManager.default.removeItem(atPath: path)
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        var logs = ["journal": journal.lines.withLock { $0 }.joined(separator: "\n") + "\n"]
        for node in cluster.nodes { logs[node.name] = node.errors }
        for server in servers { logs[server.name] = server.errorLog }
        for (name, text) in logs { try text.write(toFile: "\(path)/\(name).log", atomically: false, encoding: .utf8) }
    }
}
