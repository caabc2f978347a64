import ClusterAPI
import Common
import FoundationEssentials
import Glibc
import Job
import LogFormat
import Terminal
import YAML

/// The clusters that `-c NAME` finds. Each has a file in the format of ``ConfigurationFile``: `~/.config/kingbus/clusters/NAME.yaml`, or on the
/// machine of one of its nodes `/etc/kingbus/NAME/ctl.yaml`.
package struct KnownClusters {
    /// Nil if there is no home directory.
    private let folder: String?
    private let installed: String
    private let workingDirectory: String

    /// - Parameter installed: the folder into which `kingbus-node install` writes.
    package init(_ environment: Environment = Environment(), installed: String = NodeBundle.folder, workingDirectory: String = ".") {
        (self.installed, self.workingDirectory) = (installed, workingDirectory)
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
    /// - Parameter name: the value of `-c`: a name, or a directory.
    /// - Throws: ``ToolError`` with the code `usage` if the cluster is not known, or if the name is ambiguous.
    package func access(to name: String) throws(ToolError) -> ClusterAccess {
        if name.contains("/") {
            let file = try ClusterFile(in: name, parseArchive: nil)
            var access = completed(file.access, of: file.name)
            access.name = file.name
            return access
        }
        let file = try path(of: name).map { (path) throws(ToolError) in try ConfigurationFile(reading: path, home: Environment()["HOME"]) }
        guard let file, let admin = file[.admin] else {
            throw ToolError(
                .usage, file: "--cluster", "the cluster \(name) is not registered on this host",
                hint: "kingbus-ctl apply FILE registers it" + (names.isEmpty ? "" : "; known clusters: \(Wording.list(names))"))
        }
        var access = ClusterAccess(
            endpoints: try AdminClient.endpoints(parsing: admin), tokenFile: file[.tokenFile], authority: file[.authority])
        access.replicaPasswordFile = replicaPasswordFile(of: name, in: file)
        try requireUnambiguous(name, nodes: access.endpoints)
        return access
    }

    /// Refuses a name if the working directory has a cluster of that name with other nodes. An operator in the directory of staging would
    /// otherwise change production. One common node shows that both are the same cluster, as in an older copy of its directory.
    ///
    /// - Parameter nodes: the admin addresses to which the name leads.
    package func requireUnambiguous(_ name: String, nodes: [String]) throws(ToolError) {
        let directory = "\(workingDirectory)/\(name)"
        for (place, paths) in [(directory, ClusterFile.paths(in: directory)), ("\(workingDirectory)/", ["\(directory).yaml"])] {
            let described = paths.compactMap(ClusterFile.nodes(in:)).flatMap(\.self)
            guard !described.isEmpty, Set(described).isDisjoint(with: nodes) else { continue }
            throw ToolError(
                .usage,
                "-c \(name) is ambiguous: it refers to \(Wording.list(nodes)), but \(place) describes a cluster at \(Wording.list(described))",
                hint: "use -c \(place) for the cluster in that directory; for the other cluster, run the command in another directory",
                apiCode: .otherCluster)
        }
    }

    /// Adds the files that this host has for the same nodes. A file of `export` does not have the paths of this host.
    package func completed(_ access: ClusterAccess, of name: String) -> ClusterAccess {
        guard let (known, nodes) = entry(of: name), access.endpoints.allSatisfy(nodes.contains) else { return access }
        var access = access
        (access.tokenFile, access.authority) = (access.tokenFile ?? known[.tokenFile], access.authority ?? known[.authority])
        access.passwordFile = access.passwordFile ?? known[.passwordFile]
        return access
    }

    /// Nil if the cluster is not known, or its file cannot be used.
    private func entry(of name: String) -> (file: ConfigurationFile, nodes: [String])? {
        guard let path = path(of: name), let file = try? ConfigurationFile(reading: path, home: Environment()["HOME"]),
            let nodes = try? file[.admin].map(AdminClient.endpoints(parsing:))
        else { return nil }
        return (file, nodes)
    }

    /// The file with the password of `repl`; nil if none is known.
    ///
    /// - Parameter file: the one at ``path(of:)``.
    package func replicaPasswordFile(of name: String, in file: ConfigurationFile) -> String? {
        // An operator, or a bundle before release 0.8.0, has put the password beside the other files of the bundle.
        let path = "\(installed)/\(name)/\(NodeBundle.File.replicaPassword.rawValue)"
        return file[.replicaPasswordFile] ?? (Glibc.access(path, R_OK) == 0 ? path : nil)
    }

    /// Where the file that describes a cluster may be: at the end of the link that ``add(_:_:file:hasConnected:)`` makes, or beside the other files of `init`.
    package func files(describing name: String, _ cluster: ClusterAccess) -> [String] {
        let link = folder.flatMap { try? FileManager.default.destinationOfSymbolicLink(atPath: "\($0)/\(name).link") }
        let beside = [cluster.passwordFile, cluster.tokenFile].compactMap { path in
            path.flatMap { path in path.lastIndex(of: "/").map { "\(path[...$0])\(name).yaml" } }
        }
        return [link].compactMap(\.self) + beside
    }

    /// Whether a name may lead to this cluster from now on.
    private func isAvailable(_ name: String, for cluster: ClusterAccess, hasConnected: Bool) -> Bool {
        guard let (known, nodes) = entry(of: name) else { return true }
        guard !Set(nodes).isDisjoint(with: cluster.endpoints) else { return false }
        // New keys for the same nodes may never be installed there.
        return hasConnected || Self.keys(in: known) == [cluster.tokenFile, cluster.authority].compactMap { $0.map(TextFile.absolute) }
    }

    /// Forgets a name whose keys were deleted with their directory. Call this before a new cluster gets its files: in the same place, they
    /// would look like the keys of the old nodes.
    package func forgetIfDeleted(_ name: String) {
        guard let folder, let known = entry(of: name)?.file, case let keys = Self.keys(in: known), !keys.isEmpty,
            keys.allSatisfy({ Self.directory(of: $0).map { Glibc.access($0, F_OK) != 0 && errno == ENOENT } == true })
        else { return }
        for suffix in ["yaml", "link"] { unlink("\(folder)/\(name).\(suffix)") }
    }

    /// With a slash at its end; nil if the path has none.
    private static func directory(of path: String) -> String? { path.lastIndex(of: "/").map { String(path[...$0]) } }

    /// The paths of the token and of the CA.
    private static func keys(in file: ConfigurationFile) -> [String] {
        [file[.tokenFile], file[.authority]].compactMap(\.self).filter { !$0.isEmpty }.map(TextFile.absolute)
    }

    /// Makes a cluster known. A name that leads to another cluster stays as it is.
    ///
    /// - Parameters:
    ///   - file: the one that describes the cluster.
    ///   - hasConnected: whether the nodes have just accepted this token and this CA. Only then do they replace other keys.
    /// - Returns: a sentence for the user if `-c` does not lead to these files afterwards.
    package func add(_ name: String, _ cluster: ClusterAccess, file: String? = nil, hasConnected: Bool = false) -> String? {
        guard let folder else { return nil }
        let path = "\(folder)/\(name).yaml"
        forgetIfDeleted(name)
        guard isAvailable(name, for: cluster, hasConnected: hasConnected) else {
            let directory = file.map(TextFile.absolute).flatMap(Self.directory(of:))
            return "-c \(name) keeps its nodes and keys, which are in \(self.path(of: name) ?? path); "
                + "select this directory with -c \(ShellText.word(directory ?? "./\(name)"))"
        }
        let files = [
            ("token-file", cluster.tokenFile), ("tls-ca", cluster.authority), ("password-file", cluster.passwordFile),
            ("replica-password-file", cluster.replicaPasswordFile),
        ]
        let lines = files.compactMap { key, file in file.map { "\(key): \(YAMLNode.quoted(TextFile.absolute($0)))\n" } }
        let text = "admin: \(cluster.endpoints.joined(separator: ","))\n" + lines.joined()
        do throws(ToolError) {
            // A file that cannot be read again would make every later command with this name fail.
            _ = try ConfigurationFile(parsing: text, path: path, home: nil)
            if try TextFile.read(path) != text {
                try TextFile.makeFolder(folder, mode: 0o700)
                try TextFile.write(text, to: path, mode: 0o600)
            }
            // It is not a key of the file, because the programs of release 0.8.0 would refuse an unknown key.
            if let file, case let link = "\(folder)/\(name).link" {
                unlink(link)
                symlink(TextFile.absolute(file), link)
            }
            return nil
        } catch { return "-c \(name) will not work: \(error)" }
    }
}
