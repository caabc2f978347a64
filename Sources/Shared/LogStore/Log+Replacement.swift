import LogFormat

/// The log of a node whose cluster was replaced.
extension Log {
    /// Saves a replacement durably. This blocks, and only one thread at a time may call it.
    package func save(_ replacement: Replacement) throws(LogError) { try replacement.write(in: DataDirectory(path: directory), fileSystem) }

    /// Where the segments are after the node's return to this generation. They keep their names.
    package func abandonedDirectory(for generation: Generation) -> String { DataDirectory(path: directory).abandoned(for: generation) }
}
