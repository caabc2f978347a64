import ClusterAPI
import Common
import Terminal

/// The file in which a proxy keeps its ``ProxyState``, so that it can start while no node answers. It contains a password.
struct StateFile: Sendable {
    /// Releases 0.7.0 and 0.8.0 have written only the first two fields.
    private struct Content: Codable {
        var nodes: [String]
        var primary: KnownPrimary?
        var generations: [String: KnownGeneration]?
        var servers: [RoutedServer]?
        var password: String?
        var watch: ServerWatch?
    }

    let path: String
    /// The admin addresses of the nodes.
    let endpoints: [String]

    /// - Returns: nil without a file. From a file for other nodes, only the generations are read.
    /// - Throws: ``ToolError`` if it cannot be read.
    func read() throws(ToolError) -> ProxyState? {
        guard let text = try TextFile.read(path) else { return nil }
        guard let content = try? JSON.decode(Content.self, from: Array(text.utf8)) else {
            throw ToolError(.damaged, file: path, "not a valid proxy state file")
        }
        let generations = content.generations ?? [:]
        guard !Set(content.nodes).isDisjoint(with: endpoints) else { return ProxyState(generations: generations) }
        return ProxyState(
            primary: content.primary, generations: generations, servers: content.servers ?? [], password: content.password,
            watch: content.watch)
    }

    /// Replaces the file as a whole, and syncs it and its directory. This blocks on the disk.
    func write(_ state: ProxyState) throws(ToolError) {
        if let slash = path.lastIndex(of: "/"), slash > path.startIndex {
            try TextFile.makeFolder(String(path[..<slash]), mode: 0o700)
            _ = OutputFile.syncFolder(of: String(path[..<slash]))
        }
        let bytes = try JSON.encode(
            Content(
                nodes: endpoints, primary: state.primary, generations: state.generations, servers: state.servers, password: state.password,
                watch: state.watch))
        var file = try OutputFile(path: path, mode: 0o600, catchesSignals: false)
        try file.write(bytes.span.bytes)
        try file.finish()
    }
}
