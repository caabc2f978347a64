import ClusterAPI
import Common
import FoundationEssentials
import Glibc
import Logging
import NodeBase
import NodeFailover
import NodeStatus

/// Refuses a configuration with which the node cannot run.
extension NodeConfiguration {
    /// `--check-config`: prints the warnings on stderr, and the result on stdout.
    ///
    /// Warnings do not change the exit code, because the service runs this before each reload.
    ///
    /// - Throws: ``NodeError`` if the node could not start.
    func check() throws {
        let modes = try checkSecretModes(corrects: false)
        try checkFiles()
        let now = Int64(UnixTime.now.seconds)
        let ends = ((try? certificates()) ?? []).compactMap { $0.alert(at: now)?.message }
        let warnings = warnings(at: now) + accessWarnings + modes + ends
        for warning in warnings { LineLogHandler.report(warning, at: .warning) }
        let count = "\(warnings.count) warning\(warnings.count == 1 ? "" : "s")"
        print(warnings.isEmpty ? "the configuration is valid" : "the node can start, but the configuration has \(count)")
    }

    /// Refuses two ports with the same address.
    func checkPorts() throws(NodeError) {
        let ports = [("--peer-listen", peerListen), ("--mysql-listen", mysqlListen), ("--admin-listen", adminListen)]
        for (place, first) in ports.enumerated() {
            for second in ports[(place + 1)...] where first.1.collides(with: second.1) {
                throw NodeError("\(first.0) \(first.1) and \(second.0) \(second.1) need different ports", exitCode: 64)
            }
        }
    }

    /// Refuses a hook that cannot be run. Otherwise that would show only in a failover.
    static func checkedHook(_ path: String?, timeout: String?, isRequired: Bool) throws(NodeError) -> FailoverHook? {
        guard let seconds = QuantityText.seconds(timeout ?? "10s"), FailoverHook.timeoutRange.contains(seconds) else {
            throw NodeError("--failover-hook-timeout must be a duration from 1s to 5m, in whole seconds", exitCode: 64)
        }
        guard let path else {
            if isRequired { throw NodeError("--failover-hook-required requires --failover-hook", exitCode: 64) }
            return nil
        }
        guard access(path, X_OK) == 0, access(path + "/", F_OK) != 0 else {
            throw NodeError(
                "--failover-hook \(path) is not executable by this user; specify the path of a program, without arguments", exitCode: 64)
        }
        return FailoverHook(path: path, timeoutSeconds: seconds, isRequired: isRequired)
    }

    /// The folder in which the node would create its data directory.
    var dataDirectoryParent: String {
        let parts = dataDirectory.split(separator: "/").dropLast()
        return dataDirectory.hasPrefix("/") ? "/" + parts.joined(separator: "/") : (["."] + parts).joined(separator: "/")
    }

    private func checkDataDirectory() throws(NodeError) {
        // With a slash at its end, a path can only name a folder.
        func isMissing(_ folder: String) -> Bool { access(folder + "/", F_OK) != 0 && (errno == ENOENT || errno == ENOTDIR) }
        guard isMissing(dataDirectory) else { return }
        guard access(dataDirectory, F_OK) != 0 else { throw NodeError("--data-dir \(dataDirectory) is not a directory") }
        if isMissing(dataDirectoryParent) {
            throw NodeError("--data-dir \(dataDirectory) cannot be created: the directory \(dataDirectoryParent) does not exist")
        }
    }

    /// Reads the files that a start reads, and changes nothing.
    ///
    /// - Throws: ``NodeError`` for the first file that cannot be used.
    func checkFiles() throws {
        try checkDataDirectory()
        _ = try PortCredentials(self)
        let files = FileManager.default
        // A node that is alone creates the key if it is missing.
        if !isAlone || files.fileExists(atPath: secretFile) { _ = try Sealer(file: secretFile, makesKey: false) }
        if seeds, !files.fileExists(atPath: dataDirectory + "/identity") { try checkReplicaUser() }
    }
}

extension HostPort {
    /// Whether no process can listen on both addresses. Names are not looked up, so this does not find all such pairs.
    fileprivate func collides(with other: HostPort) -> Bool {
        // Port 0 means any free port.
        guard port == other.port, port != 0 else { return false }
        let areIPv4 = (host + other.host).allSatisfy { $0 == "." || $0.isNumber }
        return host.lowercased() == other.host.lowercased() || areIPv4 && (isWildcard || other.isWildcard)
    }
}
