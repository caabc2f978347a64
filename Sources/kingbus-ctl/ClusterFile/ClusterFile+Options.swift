import ArgumentParser
import ClusterSetup
import Common

/// Reads a cluster's file with the parser of `archive set` for its archive.
extension ClusterFile {
    init(reading path: String) throws(ToolError) { try self.init(reading: path, parseArchive: Self.archiveSetup) }

    static func archiveSetup(_ arguments: [String]) throws(ToolError) -> ArchiveSetup {
        do { return try ArchiveCommand.Set.parse(arguments).setup } catch {
            throw ToolError(.usage, ArchiveCommand.Set.message(for: error))
        }
    }
}
