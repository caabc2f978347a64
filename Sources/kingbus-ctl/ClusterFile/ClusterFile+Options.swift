import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Job

/// Reads a cluster's file with the parser of `archive set` for its archive.
extension ClusterFile {
    init(reading path: String) throws(ToolError) { try self.init(reading: path, parseArchive: Self.archiveSetup) }

    /// The way to its nodes. Options come before the file, and the environment after it.
    func access(with connection: ConnectionOptions) throws(ToolError) -> ClusterAccess {
        guard connection.cluster ?? name == name else {
            throw ToolError(.usage, "the file describes \(name), and not \(connection.cluster ?? "")")
        }
        var access = access
        if let admin = connection.admin { access.endpoints = try AdminClient.endpoints(parsing: admin) }
        access.tokenFile = connection.tokenFile ?? access.tokenFile ?? Environment()["KINGBUS_TOKEN_FILE"].flatMap { $0.isEmpty ? nil : $0 }
        access.authority = connection.tlsCa ?? access.authority ?? Environment()["KINGBUS_CA"].flatMap { $0.isEmpty ? nil : $0 }
        return access
    }

    static func archiveSetup(_ arguments: [String]) throws(ToolError) -> ArchiveSetup {
        do { return try ArchiveCommand.Set.parse(arguments).setup } catch {
            throw ToolError(.usage, ArchiveCommand.Set.message(for: error))
        }
    }
}
