import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import FoundationEssentials
import Job
import Terminal

/// Reads a cluster's file with the parser of `archive set` for its archive.
extension ClusterFile {
    init(reading path: String) throws(ToolError) { try self.init(reading: path, parseArchive: Self.archiveSetup) }

    /// The way to its nodes. Options come before the file, and the environment after it.
    func access(with connection: ConnectionOptions) throws(ToolError) -> ClusterAccess {
        if let named = connection.cluster, !named.contains("/"), named != name {
            throw ToolError(.usage, "the file configures the cluster \(name), not \(named)")
        }
        var access = access
        if let admin = connection.admin { access.endpoints = try AdminClient.endpoints(parsing: admin) }
        access.tokenFile = connection.tokenFile ?? access.tokenFile ?? Environment()["KINGBUS_TOKEN_FILE"].flatMap { $0.isEmpty ? nil : $0 }
        access.authority = connection.tlsCa ?? access.authority ?? Environment()["KINGBUS_CA"].flatMap { $0.isEmpty ? nil : $0 }
        // A file of `export` does not have the paths of this machine.
        guard let path = KnownClusters().path(of: name), let known = try? ConfigurationFile(reading: path, home: Environment()["HOME"]),
            let nodes = try? known[.admin].map(AdminClient.endpoints(parsing:)), access.endpoints.allSatisfy(nodes.contains)
        else { return access }
        (access.tokenFile, access.authority) = (access.tokenFile ?? known[.tokenFile], access.authority ?? known[.authority])
        access.passwordFile = access.passwordFile ?? known[.passwordFile]
        return access
    }

    /// Reads the only cluster's file in a folder.
    init(in folder: String) throws(ToolError) {
        let names = ((try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []).filter {
            $0.hasSuffix(".yaml") || $0.hasSuffix(".yml")
        }
        let paths = names.sorted().map { "\(folder)/\($0)" }.filter { (try? TextFile.read($0))?.contains(/(?m)^\s*cluster:/) == true }
        guard paths.count == 1 else {
            throw ToolError(
                .usage, "\(folder) has \(paths.isEmpty ? "no" : "more than one") cluster configuration file",
                hint: "specify the directory that kingbus-ctl init created")
        }
        try self.init(reading: paths[0])
    }

    static func archiveSetup(_ arguments: [String]) throws(ToolError) -> ArchiveSetup {
        do { return try ArchiveCommand.Set.parse(arguments).setup } catch {
            throw ToolError(.usage, ArchiveCommand.Set.message(for: error))
        }
    }
}
