import ClusterAPI
import Common
import FoundationEssentials
import Glibc
import Job
import LogFormat
import Terminal

/// The clusters that `-c NAME` finds. Each has a file in the format of ``ConfigurationFile``: `~/.config/kingbus/clusters/NAME.yaml`, or on the
/// machine of one of its nodes `/etc/kingbus/NAME/ctl.yaml`.
package struct KnownClusters {
    /// Nil if there is no home directory.
    private let folder: String?
    private let installed: String

    /// - Parameter installed: the folder into which `kingbus-node install` writes.
    package init(_ environment: Environment = Environment(), installed: String = NodeBundle.folder) {
        self.installed = installed
        folder = ConfigurationFile.path(environment).map { $0.dropLast("ctl.yaml".count) + "clusters" }
    }

    /// In order.
    package var names: [String] {
        func list(_ folder: String?) -> [String] { folder.flatMap { try? FileManager.default.contentsOfDirectory(atPath: $0) } ?? [] }
        let own = list(folder).filter { $0.hasSuffix(".yaml") }.map { String($0.dropLast(".yaml".count)) }
        return Set(own + list(installed)).filter { path(of: $0) != nil }.sorted()
    }

    /// Nil if the cluster is not known.
    package func path(of name: String) -> String? {
        guard ClusterSettings.isName(name) else { return nil }
        return [folder.map { "\($0)/\(name).yaml" }, "\(installed)/\(name)/ctl.yaml"].compactMap(\.self).first {
            Glibc.access($0, R_OK) == 0
        }
    }

    /// The nodes and the files that a tool needs to read a cluster's log.
    ///
    /// - Throws: ``ToolError`` with the code `usage` if the cluster is not known.
    package func access(to name: String) throws(ToolError) -> ClusterAccess {
        let file = try path(of: name).map { (path) throws(ToolError) in try ConfigurationFile(reading: path, home: Environment()["HOME"]) }
        guard let file, let admin = file[.admin] else {
            throw ToolError(
                .usage, file: "--cluster", "the cluster \(name) is not registered on this host",
                hint: "kingbus-ctl apply FILE registers it" + (names.isEmpty ? "" : "; known clusters: \(Wording.list(names))"))
        }
        var access = ClusterAccess(
            endpoints: try AdminClient.endpoints(parsing: admin), tokenFile: file[.tokenFile], authority: file[.authority])
        access.replicaPasswordFile = replicaPasswordFile(of: name, in: file)
        return access
    }

    /// The file with the password of `repl`; nil if none is known.
    ///
    /// - Parameter file: the one at ``path(of:)``.
    package func replicaPasswordFile(of name: String, in file: ConfigurationFile) -> String? {
        // An operator, or a bundle before release 0.8.0, has put the password beside the other files of the bundle.
        let path = "\(installed)/\(name)/\(NodeBundle.File.replicaPassword.rawValue)"
        return file[.replicaPasswordFile] ?? (Glibc.access(path, R_OK) == 0 ? path : nil)
    }

    /// Where the file that describes a cluster may be: at the end of the link that ``add(_:_:file:)`` makes, or beside the other files of `init`.
    package func files(describing name: String, _ cluster: ClusterAccess) -> [String] {
        let link = folder.flatMap { try? FileManager.default.destinationOfSymbolicLink(atPath: "\($0)/\(name).link") }
        let beside = [cluster.passwordFile, cluster.tokenFile].compactMap { path in
            path.flatMap { path in path.lastIndex(of: "/").map { "\(path[...$0])\(name).yaml" } }
        }
        return [link].compactMap(\.self) + beside
    }

    /// Makes a cluster known. The file of another cluster with this name stays.
    ///
    /// - Parameter file: the one that describes the cluster.
    /// - Returns: a warning if `-c` does not lead to this cluster afterwards.
    package func add(_ name: String, _ cluster: ClusterAccess, file: String? = nil) -> String? {
        guard let folder else { return nil }
        let path = "\(folder)/\(name).yaml"
        let present = try? ConfigurationFile(reading: path, home: nil)[.admin].map(AdminClient.endpoints(parsing:))
        guard present.map({ !Set($0).isDisjoint(with: cluster.endpoints) }) != false else {
            return "-c \(name) refers to different nodes; remove \(path) if that cluster no longer exists"
        }
        let files = [
            ("token-file", cluster.tokenFile), ("tls-ca", cluster.authority), ("password-file", cluster.passwordFile),
            ("replica-password-file", cluster.replicaPasswordFile),
        ]
        let lines = files.compactMap { key, file in file.map { "\(key): \(YAMLNode.quoted(TextFile.absolute($0)))\n" } }
        let text = "admin: \(cluster.endpoints.joined(separator: ","))\n" + lines.joined()
        do throws(ToolError) {
            // A path with a line end cannot be written.
            _ = try ConfigurationFile(parsing: text, path: path, home: nil)
            if try TextFile.read(path) != text {
                try TextFile.makeFolder(folder, mode: 0o700)
                try TextFile.write(text, to: path, mode: 0o600)
            }
            // It is not a key of the file, because older releases refuse keys that they do not know.
            if let file, case let link = "\(folder)/\(name).link" {
                unlink(link)
                symlink(TextFile.absolute(file), link)
            }
            return nil
        } catch { return "-c \(name) will not work: \(error)" }
    }
}
