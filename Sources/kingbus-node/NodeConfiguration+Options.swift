import ClusterAPI
import Common
import FoundationEssentials
import Glibc
import Logging
import MySQLClient
import MySQLWire
import NodeBase
import Terminal

/// Reads the configuration from the command line, the environment and the configuration file.
extension NodeConfiguration {
    /// - Parameter onLogFormat: called as soon as the format of the log is known, so that the errors in other options can have it.
    /// - Throws: ``NodeError`` that names the option that is wrong.
    init(
        _ command: KingbusNode, environment: [String: String] = ProcessInfo.processInfo.environment,
        onLogFormat: (LogLineFormat) -> Void = { _ in }
    ) throws {
        hidePasswordsInArguments(CommandLine.unsafeArgv, count: Int(CommandLine.argc))
        if let format = command.logFormat ?? environment["KINGBUS_LOG_FORMAT"].flatMap(LogLineFormat.init(rawValue:)) { onLogFormat(format) }
        let sources = try OptionSources(
            environment: environment, path: command.config ?? environment["KINGBUS_CONFIG"], known: Self.options)
        let format = command.logFormat?.rawValue ?? sources.value("log-format") ?? "text"
        guard let logFormat = LogLineFormat(rawValue: format) else {
            throw NodeError("--log-format must be text or json, not \(format)", exitCode: 64)
        }
        onLogFormat(logFormat)
        optionWarnings = sources.warnings
        func text(_ flag: String?, _ option: String) -> String? { flag ?? sources.value(option) }
        func address(_ flag: String?, _ option: String, default fallback: HostPort) throws -> HostPort {
            guard let text = text(flag, option) else { return fallback }
            guard let address = HostPort(parsing: text) else {
                throw NodeError("--\(option) must be host:port, not \(text)", exitCode: 64)
            }
            return address
        }

        name = text(command.name, "name") ?? Self.hostName
        guard !name.isEmpty, name.utf8.count <= 255 else { throw NodeError("--name must have 1 to 255 bytes", exitCode: 64) }
        dataDirectory = text(command.dataDir, "data-dir") ?? "./kingbus-data"
        guard !dataDirectory.isEmpty else { throw NodeError("--data-dir is empty; name a folder, or leave the option out", exitCode: 64) }
        initialCluster = try text(command.initialCluster, "initial-cluster").map(InitialCluster.init(parsing:))
        join = try text(command.join, "join").map { list in
            try list.split(separator: ",", omittingEmptySubsequences: false).map { try Self.joinURL(String($0)) }.joined(separator: ",")
        }
        rejoins = try command.rejoin || sources.flag("rejoin")
        forcesNewCluster = try command.forceNewCluster || sources.flag("force-new-cluster")
        let named = initialCluster?[name]
        peerListen = try address(command.peerListen, "peer-listen", default: HostPort(host: "127.0.0.1", port: MemberAddition.defaultPort))
        peerAdvertise = try address(command.peerAdvertise, "peer-advertise", default: named ?? peerListen)
        mysqlListen = try address(command.mysqlListen, "mysql-listen", default: HostPort(host: "127.0.0.1", port: 3307))
        mysqlAdvertise = try address(command.mysqlAdvertise, "mysql-advertise", default: mysqlListen)
        adminListen = try address(command.adminListen, "admin-listen", default: HostPort(host: "127.0.0.1", port: 8707))
        adminAdvertise = try address(command.adminAdvertise, "admin-advertise", default: adminListen)

        var passwordInURL: String?
        upstreamURLs = try (command.upstream.isEmpty ? sources.values("upstream") : command.upstream).map { text in
            do throws(CodecError) {
                let url = try MySQLURL(parsing: text)
                if let password = url.password { passwordInURL = password }
                guard !url.user.isEmpty else { throw CodecError(.invalid, at: 0, "it has no user, as in mysql://user@host:3306") }
                return url.withoutPassword
            } catch {
                throw NodeError("--upstream cannot be used: \(error.reason)", exitCode: 64)
            }
        }
        if let file = text(command.upstreamPasswordFile, "upstream-password-file") {
            upstreamPassword = try Passwords.read(file: file, option: "upstream-password-file")
        } else if let password = passwordInURL {
            optionWarnings.append("other users of this machine can see a password in a URL; use --upstream-password-file")
            upstreamPassword = SecretBytes(Array(password.utf8))
        } else if let password = environment["KINGBUS_UPSTREAM_PASSWORD"] ?? environment["MYSQL_PWD"] {
            upstreamPassword = SecretBytes(Array(password.utf8))
        }
        if let user = text(command.replicaUser, "replica-user") {
            guard !user.isEmpty, user.utf8.count <= 96 else { throw NodeError("--replica-user must have 1 to 96 bytes", exitCode: 64) }
            let file = text(command.replicaPasswordFile, "replica-password-file")
            let password = try file.map { try Passwords.read(file: $0, option: "replica-password-file") } ?? SecretBytes([])
            if let objection = ReplicaPassword.objection(toByteCount: password.withBytes(\.count)) {
                optionWarnings.append("--replica-password-file: \(objection)")
            }
            if file == nil, environment["KINGBUS_REPLICA_PASSWORD"] != nil {
                optionWarnings.append(
                    "--replica-user has no password: only kingbus-ctl reads KINGBUS_REPLICA_PASSWORD; use --replica-password-file")
            }
            replicaUser = (user, password)
        } else if text(command.replicaPasswordFile, "replica-password-file") != nil {
            optionWarnings.append("--replica-password-file is ignored without --replica-user")
        }
        startSet = try text(command.startGtidSet, "start-gtid-set").map { text in
            do throws(CodecError) { return try GTIDSet(parsing: text.asTypedGTIDSet) } catch {
                throw NodeError("--start-gtid-set is not a GTID set: \(error)", exitCode: 64)
            }
        }
        serverID = command.serverId
        if serverID == nil, let value = sources.value("server-id") {
            guard let number = UInt32(value) else {
                throw NodeError("--server-id must be a number from 1 to 4294967295, not \(value)", exitCode: 64)
            }
            serverID = number
        }
        guard serverID != 0 else { throw NodeError("--server-id must be a number from 1 to 4294967295", exitCode: 64) }
        serverUUID = try text(command.serverUuid, "server-uuid").map { text in
            do throws(CodecError) { return try SourceID(parsing: text) } catch {
                throw NodeError("--server-uuid is not a UUID: \(error)", exitCode: 64)
            }
        }
        segmentSize = try text(command.segmentSize, "segment-size").map { try Quantities.bytes($0, option: "segment-size") }
        guard segmentSize ?? .max >= Self.minSegmentSize else { throw NodeError("--segment-size must be at least 1MiB", exitCode: 64) }
        retainBytes = try text(command.retainBytes, "retain-bytes").map { try Quantities.bytes($0, option: "retain-bytes") }
        retainAge = try text(command.retainAge, "retain-age").map { try Quantities.seconds($0, option: "retain-age") }
        minimumFree = try MinimumFree(parsing: text(command.minFree, "min-free") ?? "5%")
        electionTimeoutNanoseconds = try Quantities.nanoseconds(
            text(command.electionTimeout, "election-timeout") ?? "1000ms", option: "election-timeout")
        heartbeatNanoseconds = try Quantities.nanoseconds(
            text(command.heartbeatInterval, "heartbeat-interval") ?? "100ms", option: "heartbeat-interval")
        guard heartbeatNanoseconds >= 1_000_000, electionTimeoutNanoseconds >= 2 * heartbeatNanoseconds else {
            throw NodeError("--heartbeat-interval must be at least 1ms, and --election-timeout at least twice as long", exitCode: 64)
        }
        leaderPriority = command.leaderPriority ?? sources.value("leader-priority").map { Int($0) ?? -1 } ?? 50
        guard (0...100).contains(leaderPriority) else {
            throw NodeError("--leader-priority must be a whole number from 0 to 100", exitCode: 64)
        }
        failoverHook = try text(command.failoverHook, "failover-hook").map(Self.checkedHook)
        maxUserConnections = command.maxUserConnections ?? sources.value("max-user-connections").map { Int($0) ?? 0 }
        guard maxUserConnections ?? 1 >= 1 else {
            throw NodeError("--max-user-connections must be a whole number, at least 1", exitCode: 64)
        }
        secretFile = text(command.secretFile, "secret-file") ?? dataDirectory + "/secret"
        peerTLS = try Self.peerTLS(
            text(command.peerTlsCert, "peer-tls-cert"), text(command.peerTlsKey, "peer-tls-key"), text(command.peerTlsCa, "peer-tls-ca"))
        mysqlTLS = try Self.tls(text(command.mysqlTlsCert, "mysql-tls-cert"), text(command.mysqlTlsKey, "mysql-tls-key"), "mysql")
        mysqlAuthority = text(command.mysqlTlsCa, "mysql-tls-ca")
        mysqlRequiresTLS = try command.mysqlRequireTls || sources.flag("mysql-require-tls") || mysqlAuthority != nil
        adminTLS = try Self.tls(text(command.adminTlsCert, "admin-tls-cert"), text(command.adminTlsKey, "admin-tls-key"), "admin")
        adminAuthority = text(command.adminTlsCa, "admin-tls-ca")
        adminToken = try text(command.adminTokenFile, "admin-token-file").map { try Passwords.read(file: $0, option: "admin-token-file") }
        adminReadToken = try text(command.adminReadTokenFile, "admin-read-token-file").map {
            try Passwords.read(file: $0, option: "admin-read-token-file")
        }
        adminTokenFile = text(command.adminTokenFile, "admin-token-file")
        adminReadTokenFile = text(command.adminReadTokenFile, "admin-read-token-file")
        passwordFiles = [
            text(command.upstreamPasswordFile, "upstream-password-file"), text(command.replicaPasswordFile, "replica-password-file"),
        ].compactMap { $0 }
        isInsecure = try command.insecure || sources.flag("insecure")
        let level = text(command.logLevel, "log-level") ?? "info"
        guard let parsed = Logger.Level(rawValue: level.lowercased()) else {
            throw NodeError("--log-level must be trace, debug, info, notice, warning, error or critical, not \(level)", exitCode: 64)
        }
        logLevel = parsed
        try checkPorts()
        try checkInitialCluster()
        try checkJoin()
        try checkExposure()
    }

    /// - Returns: the URL without a slash at the end.
    private static func joinURL(_ text: String) throws -> String {
        var rest = text[...]
        if let scheme = ["http://", "https://"].first(where: rest.hasPrefix) { rest = rest.dropFirst(scheme.count) }
        if rest.hasSuffix("/") { rest = rest.dropLast() }
        guard rest.startIndex != text.startIndex, let address = HostPort(parsing: rest, defaultPort: 8707) else {
            throw NodeError("--join must be http://host:8707 or https://host:8707, not \(text)", exitCode: 64)
        }
        return text.prefix(upTo: rest.startIndex) + "\(address)"
    }

    private func checkJoin() throws {
        guard let join else {
            if rejoins { throw NodeError("--rejoin needs --join, with the admin addresses of the other nodes", exitCode: 64) }
            return
        }
        guard !peerAdvertise.isWildcard else {
            throw NodeError(
                "--join \(join) gives the cluster this node's address, but nobody can connect to \(peerAdvertise): name an address of this machine with --peer-advertise",
                exitCode: 64)
        }
        let addresses = join.split(separator: ",").compactMap { $0.split(separator: "/").last }
        if peerListen.isLoopback, addresses.contains(where: { HostPort(parsing: $0, defaultPort: 0)?.isLoopback == false }) {
            throw NodeError(
                "--peer-listen \(peerListen) is reachable from this machine only, but the cluster of --join \(join) must connect to it",
                exitCode: 64)
        }
    }

    private func checkInitialCluster() throws {
        guard let initialCluster else { return }
        guard let own = initialCluster[name] else {
            // The node can only join.
            if join != nil { return }
            throw NodeError("--initial-cluster \(initialCluster) does not contain this node, whose --name is '\(name)'", exitCode: 64)
        }
        guard own == peerAdvertise else {
            throw NodeError("--peer-advertise is \(peerAdvertise), but --initial-cluster says \(own) for '\(name)'", exitCode: 64)
        }
        if peerListen.isLoopback, let other = initialCluster.entries.first(where: { !$0.address.isLoopback }) {
            throw NodeError(
                "--peer-listen \(peerListen) is reachable from this machine only, but '\(other.name)' at \(other.address) must connect to it",
                exitCode: 64)
        }
    }

    /// Refuses ports that other machines could use without any protection, unless `--insecure` allows them.
    private func checkExposure() throws {
        guard !isInsecure else { return }
        if !peerListen.isLoopback, peerTLS == nil {
            throw NodeError(
                "--peer-listen \(peerListen) is reachable from other machines and needs --peer-tls-cert, --peer-tls-key and --peer-tls-ca (or --insecure)",
                exitCode: 64)
        }
        if !mysqlListen.isLoopback, let user = replicaUser, user.password.isEmpty {
            throw NodeError(
                "--mysql-listen \(mysqlListen) is reachable from other machines, and --replica-user \(user.name) needs a password: --replica-password-file (or --insecure)",
                exitCode: 64)
        }
        if !adminListen.isLoopback, adminTLS == nil || adminToken == nil {
            throw NodeError(
                "--admin-listen \(adminListen) is reachable from other machines and needs --admin-tls-cert, --admin-tls-key and --admin-token-file (or --insecure)",
                exitCode: 64)
        }
    }

    private static func tls(_ certificate: String?, _ key: String?, _ port: String) throws -> TLSFiles? {
        switch (certificate, key) {
        case (nil, nil): return nil
        case (let certificate?, let key?): return TLSFiles(certificate: certificate, key: key)
        default: throw NodeError("--\(port)-tls-cert and --\(port)-tls-key must be given together", exitCode: 64)
        }
    }

    private static func peerTLS(_ certificate: String?, _ key: String?, _ authority: String?) throws -> PeerTLSFiles? {
        switch (certificate, key, authority) {
        case (nil, nil, nil): return nil
        case (let certificate?, let key?, let authority?): return PeerTLSFiles(certificate: certificate, key: key, authority: authority)
        default: throw NodeError("--peer-tls-cert, --peer-tls-key and --peer-tls-ca must be given together", exitCode: 64)
        }
    }

    private static var hostName: String {
        var buffer = [CChar](repeating: 0, count: 256)
        guard gethostname(&buffer, buffer.count - 1) == 0 else { return "kingbus" }
        return String(decoding: buffer.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    }

    /// The options that the configuration file may contain.
    static let options: Set<String> = [
        "name", "data-dir", "peer-listen", "peer-advertise", "mysql-listen", "mysql-advertise", "admin-listen", "admin-advertise",
        "initial-cluster", "join", "rejoin", "force-new-cluster", "peer-tls-cert", "peer-tls-key", "peer-tls-ca", "upstream",
        "upstream-password-file", "replica-user",
        "replica-password-file", "start-gtid-set", "server-id", "server-uuid", "segment-size", "retain-bytes", "retain-age",
        "min-free", "election-timeout", "heartbeat-interval", "leader-priority", "secret-file", "mysql-tls-cert", "mysql-tls-key",
        "mysql-tls-ca", "mysql-require-tls", "max-user-connections", "failover-hook",
        "admin-tls-cert", "admin-tls-key", "admin-tls-ca", "admin-token-file", "admin-read-token-file", "insecure", "log-level",
        "log-format",
    ]
}
