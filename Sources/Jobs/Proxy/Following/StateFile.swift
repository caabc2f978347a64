import ClusterAPI
import Common
import FoundationEssentials
import Terminal

/// The file in which a proxy keeps its primary, so that it can start while no node answers.
struct StateFile: Sendable {
    private struct Content: Codable {
        var nodes: [String]
        var primary: KnownPrimary
    }

    let path: String
    /// The admin addresses of the nodes.
    let endpoints: [String]

    /// - Returns: nil if there is no file, or if it is about other nodes.
    /// - Throws: ``ToolError`` if it cannot be read.
    func read() throws(ToolError) -> KnownPrimary? {
        guard let text = try TextFile.read(path) else { return nil }
        guard let content = try? JSON.decode(Content.self, from: Array(text.utf8)) else {
            throw ToolError(.damaged, file: path, "not a valid proxy state file")
        }
        return Set(content.nodes).isDisjoint(with: endpoints) ? nil : content.primary
    }

    /// Replaces the file as a whole. This blocks on the disk.
    func write(_ primary: KnownPrimary) throws(ToolError) {
        if let slash = path.lastIndex(of: "/"), slash > path.startIndex { try TextFile.makeFolder(String(path[..<slash]), mode: 0o700) }
        let bytes = try JSON.encode(Content(nodes: endpoints, primary: primary))
        // TextFile.write would replace the proxy's signal handlers with ones that end the process.
        do { try Data(bytes).write(to: URL(filePath: path), options: .atomic) } catch {
            throw ToolError(.failure, file: path, "write failed: \(error)")
        }
    }
}
