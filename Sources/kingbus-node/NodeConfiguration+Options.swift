import ClusterAPI
import Common
import FoundationEssentials
import Glibc
import LogFormat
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
        if let format = command.logFormat ?? environment["KINGBUS_LOG_FORMAT"].flatMap(LogLineFormat.init(rawValue:)) {
            onLogFormat(format)
        }
        let sources = try OptionSources(
            environment: environment, path: command.config ?? environment["KINGBUS_CONFIG"], known: KingbusNode.settableOptions)
        let format = command.logFormat?.rawValue ?? sources.value("log-format") ?? "text"
        guard let logFormat = LogLineFormat(rawValue: format) else {
            throw NodeError("--log-format must be text or json, not \(format)", exitCode: 64)
        }
        onLogFormat(logFormat)
        optionWarnings = sources.warnings
        let options = try command.completed(from: sources)
        func address(_ text: String?, _ option: String, default fallback: HostPort) throws -> HostPort {
            guard let text else { return fallback }
            guard let address = HostPort(parsing: text) else {
                throw NodeError("--\(option) must be host:port, not \(text)", exitCode: 64)
            }
            return address
        }

        name = options.name ?? Self.hostName
        guard !name.isEmpty, name.utf8.count <= 255 else { throw NodeError("--name must have 1 to 255 bytes", exitCode: 64) }
        clusterName = options.clusterName
        guard clusterName.map(ClusterSettings.isName) != false else {
            throw NodeError("--cluster-name must have \(ClusterSettings.nameRule)", exitCode: 64)
        }
        dataDirectory = options.dataDir ?? "./kingbus-data"
        guard !dataDirectory.isEmpty else { throw NodeError("--data-dir is empty; specify a directory, or omit the option", exitCode: 64) }
        initialCluster = try options.initialCluster.map(InitialCluster.init(parsing:))
        join = try options.join.map { list in
            try list.split(separator: ",", omittingEmptySubsequences: false).map { try Self.joinURL(String($0)) }.joined(separator: ",")
        }
        rejoins = options.rejoin
        forcesNewCluster = options.forceNewCluster
        let named = initialCluster?[name]
        peerListen = try address(options.peerListen, "peer-listen", default: HostPort(host: "127.0.0.1", port: MemberAddition.defaultPort))
        peerAdvertise = try address(options.peerAdvertise, "peer-advertise", default: named ?? peerListen)
        mysqlListen = try address(options.mysqlListen, "mysql-listen", default: HostPort(host: "127.0.0.1", port: 3307))
        mysqlAdvertise = try address(options.mysqlAdvertise, "mysql-advertise", default: mysqlListen)
        adminListen = try address(options.adminListen, "admin-listen", default: HostPort(host: "127.0.0.1", port: 8707))
        adminAdvertise = try address(options.adminAdvertise, "admin-advertise", default: adminListen)

        var passwordInURL: String?
        upstreamURLs = try options.upstream.map { text in
            do throws(CodecError) {
                let url = try MySQLURL(parsing: text)
                if let password = url.password { passwordInURL = password }
                guard !url.user.isEmpty else { throw CodecError(.invalid, at: 0, "the URL has no user; use mysql://user@host:3306") }
                return url.withoutPassword
            } catch {
                throw NodeError("invalid --upstream: \(error.reason)", exitCode: 64)
            }
        }
        if let file = options.upstreamPasswordFile {
            upstreamPassword = try Passwords.read(file: file, option: "upstream-password-file")
        } else if let password = passwordInURL {
            optionWarnings.append("a password in a URL is visible to other users on this host; use --upstream-password-file")
            upstreamPassword = SecretBytes(Array(password.utf8))
        } else if let password = environment["KINGBUS_UPSTREAM_PASSWORD"] ?? environment["MYSQL_PWD"] {
            upstreamPassword = SecretBytes(Array(password.utf8))
        }
        if let user = options.replicaUser {
            guard !user.isEmpty, user.utf8.count <= 96 else { throw NodeError("--replica-user must have 1 to 96 bytes", exitCode: 64) }
            let file = options.replicaPasswordFile
            let password = try file.map { try Passwords.read(file: $0, option: "replica-password-file") } ?? SecretBytes([])
            if let objection = ReplicaPassword.objection(toByteCount: password.withBytes(\.count)) {
                optionWarnings.append("--replica-password-file: \(objection)")
            }
            if file == nil, environment["KINGBUS_REPLICA_PASSWORD"] != nil {
                optionWarnings.append(
                    "--replica-user has no password: only kingbus-ctl reads KINGBUS_REPLICA_PASSWORD; use --replica-password-file")
            }
            replicaUser = (user, password)
        } else if options.replicaPasswordFile != nil {
            optionWarnings.append("--replica-password-file is ignored without --replica-user")
        }
        startSet = try options.startGtidSet.map { text in
            do throws(CodecError) { return try GTIDSet(parsing: text.asTypedGTIDSet) } catch {
                throw NodeError("--start-gtid-set is not a GTID set: \(error)", exitCode: 64)
            }
        }
        if let value = options.serverId {
            guard let number = UInt32(value) else {
                throw NodeError("--server-id must be a number from 1 to 4294967295, not \(value)", exitCode: 64)
            }
            serverID = number
        }
        guard serverID != 0 else { throw NodeError("--server-id must be a number from 1 to 4294967295", exitCode: 64) }
        serverUUID = try options.serverUuid.map { text in
            do throws(CodecError) { return try SourceID(parsing: text) } catch {
                throw NodeError("--server-uuid is not a UUID: \(error)", exitCode: 64)
            }
        }
        segmentSize = try options.segmentSize.map { try Quantities.bytes($0, option: "segment-size") }
        guard segmentSize ?? .max >= ClusterSettings.minSegmentSize else {
            throw NodeError("--segment-size must be at least 1MiB", exitCode: 64)
        }
        retainBytes = try options.retainBytes.map { $0 == "none" ? .unlimited : .at(try Quantities.bytes($0, option: "retain-bytes")) }
        retainAge = try options.retainAge.map { try Quantities.seconds($0, option: "retain-age") }
        minimumFree = try MinimumFree(parsing: options.minFree ?? "5%")
        electionTimeoutNanoseconds = try Quantities.nanoseconds(options.electionTimeout ?? "1000ms", option: "election-timeout")
        heartbeatNanoseconds = try Quantities.nanoseconds(options.heartbeatInterval ?? "100ms", option: "heartbeat-interval")
        guard heartbeatNanoseconds >= 1_000_000, electionTimeoutNanoseconds >= 2 * heartbeatNanoseconds else {
            throw NodeError("--heartbeat-interval must be at least 1ms, and --election-timeout at least twice as long", exitCode: 64)
        }
        leaderPriority = options.leaderPriority.map { Int($0) ?? -1 } ?? 50
        guard (0...100).contains(leaderPriority) else {
            throw NodeError("--leader-priority must be a whole number from 0 to 100", exitCode: 64)
        }
        zone = options.zone.flatMap { $0.isEmpty ? nil : $0 }
        guard zone.map(RegisteredServer.isName) != false else {
            throw NodeError("--zone must have \(RegisteredServer.nameRule)", exitCode: 64)
        }
        failoverHook = try Self.checkedHook(
            options.failoverHook, timeout: options.failoverHookTimeout, isRequired: options.failoverHookRequired)
        maxUserConnections = options.maxUserConnections.map { Int($0) ?? 0 }
        guard maxUserConnections ?? 1 >= 1 else {
            throw NodeError("--max-user-connections must be a whole number, at least 1", exitCode: 64)
        }
        secretFile = options.secretFile ?? dataDirectory + "/secret"
        peerTLS = try Self.peerTLS(options.peerTlsCert, options.peerTlsKey, options.peerTlsCa)
        mysqlTLS = try Self.tls(options.mysqlTlsCert, options.mysqlTlsKey, "mysql")
        mysqlAuthority = options.mysqlTlsCa
        mysqlRequiresTLS = options.mysqlRequireTls || mysqlAuthority != nil
        mysqlRequiresUser = options.mysqlRequireUser
        adminTLS = try Self.tls(options.adminTlsCert, options.adminTlsKey, "admin")
        adminAuthority = options.adminTlsCa
        adminToken = try options.adminTokenFile.map { try Passwords.read(file: $0, option: "admin-token-file") }
        adminReadToken = try options.adminReadTokenFile.map { try Passwords.read(file: $0, option: "admin-read-token-file") }
        adminTokenFile = options.adminTokenFile
        adminReadTokenFile = options.adminReadTokenFile
        passwordFiles = [options.upstreamPasswordFile, options.replicaPasswordFile].compactMap { $0 }
        isInsecure = options.insecure
        let level = options.logLevel ?? "info"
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
            if rejoins { throw NodeError("--rejoin requires --join with the admin addresses of the other nodes", exitCode: 64) }
            return
        }
        guard !peerAdvertise.isWildcard else {
            throw NodeError(
                "--join \(join) would advertise \(peerAdvertise), which other nodes cannot connect to; "
                    + "specify an address of this host with --peer-advertise",
                exitCode: 64)
        }
        let addresses = join.split(separator: ",").compactMap { $0.split(separator: "/").last }
        if peerListen.isLoopback, addresses.contains(where: { HostPort(parsing: $0, defaultPort: 0)?.isLoopback == false }) {
            throw NodeError(
                "--peer-listen \(peerListen) is reachable only from this host, but the cluster at --join \(join) must connect to it",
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
            throw NodeError("--peer-advertise is \(peerAdvertise), but --initial-cluster lists \(own) for '\(name)'", exitCode: 64)
        }
        if peerListen.isLoopback, let other = initialCluster.entries.first(where: { !$0.address.isLoopback }) {
            throw NodeError(
                "--peer-listen \(peerListen) is reachable only from this host, but '\(other.name)' at \(other.address) must connect to it",
                exitCode: 64)
        }
    }

    /// Refuses ports that other machines could use without any protection, unless `--insecure` allows them.
    private func checkExposure() throws {
        guard !isInsecure else { return }
        if !peerListen.isLoopback, peerTLS == nil {
            throw NodeError(
                "--peer-listen \(peerListen) is reachable from other hosts, "
                    + "and requires --peer-tls-cert, --peer-tls-key and --peer-tls-ca (or --insecure)",
                exitCode: 64)
        }
        if !mysqlListen.isLoopback, let user = replicaUser, user.password.isEmpty {
            throw NodeError(
                "--mysql-listen \(mysqlListen) is reachable from other hosts, "
                    + "so --replica-user \(user.name) requires a password in --replica-password-file (or --insecure)",
                exitCode: 64)
        }
        if !adminListen.isLoopback, adminTLS == nil || adminToken == nil {
            throw NodeError(
                "--admin-listen \(adminListen) is reachable from other hosts, "
                    + "and requires --admin-tls-cert, --admin-tls-key and --admin-token-file (or --insecure)",
                exitCode: 64)
        }
    }

    private static func tls(_ certificate: String?, _ key: String?, _ port: String) throws -> TLSFiles? {
        switch (certificate, key) {
        case (nil, nil): return nil
        case (let certificate?, let key?): return TLSFiles(certificate: certificate, key: key)
        default: throw NodeError("--\(port)-tls-cert and --\(port)-tls-key must be specified together", exitCode: 64)
        }
    }

    private static func peerTLS(_ certificate: String?, _ key: String?, _ authority: String?) throws -> PeerTLSFiles? {
        switch (certificate, key, authority) {
        case (nil, nil, nil): return nil
        case (let certificate?, let key?, let authority?): return PeerTLSFiles(certificate: certificate, key: key, authority: authority)
        default: throw NodeError("--peer-tls-cert, --peer-tls-key and --peer-tls-ca must be specified together", exitCode: 64)
        }
    }

    private static var hostName: String {
        var buffer = [CChar](repeating: 0, count: 256)
        guard gethostname(&buffer, buffer.count - 1) == 0 else { return "kingbus" }
        return String(decoding: buffer.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    }
}
