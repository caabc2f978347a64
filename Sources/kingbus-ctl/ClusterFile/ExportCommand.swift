import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Job
import LogFormat
import MySQLWire
import Terminal
import YAML

struct ExportCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "export",
        abstract: "Print the configuration file of a running cluster, or an HAProxy configuration.",
        discussion: """
            The configuration file is the input for kingbus-ctl apply, and contains no secrets. The cluster keeps its current passwords \
            and keys unless the file specifies different ones.

            EXAMPLES
              kingbus-ctl -c shop export > shop.yaml
              kingbus-ctl export shop > shop.yaml && kingbus-ctl apply shop.yaml
              kingbus-ctl -c shop export --haproxy > kingbus.cfg
              kingbus-ctl -c crm export --haproxy --prefix crm --ports 3406,3416,8701 > crm.cfg
            """
    )

    @OptionGroup var connection: ConnectionOptions

    @Argument(help: "For an unnamed cluster: the name that apply will assign.")
    var name: String?

    @Flag(help: "Print an HAProxy configuration that routes write connections to the primary and read connections to the replicas.")
    var haproxy = false

    @Option(
        help: ArgumentHelp(
            "With --haproxy: a prefix for the section names, so that one HAProxy can serve several clusters.", valueName: "name"))
    var prefix: String?

    @Option(
        help: ArgumentHelp(
            "With --haproxy: the ports for writes, reads and internal health checks. (default: 3306,3316,8700)", valueName: "list")
    )
    var ports: HAProxyConfiguration.Ports?

    func validate() throws {
        guard haproxy || prefix == nil && ports == nil else { throw ValidationError("--prefix and --ports need --haproxy") }
        guard prefix.map(HAProxyConfiguration.isPrefix) != false else {
            throw ValidationError("--prefix accepts only letters, digits and _")
        }
        // HAProxy lets two sections listen at one port without a warning, and would send writers to either cluster.
        guard prefix == nil || ports != nil else {
            throw ValidationError("--prefix needs --ports, because each cluster needs its own ports for writes, reads and health checks")
        }
        guard !haproxy || name == nil else { throw ValidationError("--haproxy takes no name; select the cluster with -c NAME") }
        guard name.map(ClusterSettings.isName) != false else {
            throw ValidationError("a cluster name must have \(ClusterSettings.nameRule)")
        }
    }

    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        let status = try await client.call(API.status)
        let text = try await haproxy ? haproxyConfiguration(client, status) : clusterFile(client, status)
        try print(result: ["file": text]) { text }
        return .success
    }

    private func haproxyConfiguration(_ client: AdminClient, _ status: StatusAnswer) async throws(ToolError) -> String {
        let configuration = try HAProxyConfiguration(
            endpoints: client.endpoints, hasOwnAuthority: try ClusterAccess(connection).authority != nil,
            servers: try await client.call(API.servers).servers.map { ($0.name, $0.address) }, prefix: prefix,
            ports: ports ?? HAProxyConfiguration.Ports())
        if client.endpoints.count < status.members.count {
            warn("HAProxy will poll only \(client.endpoints.count) of \(status.members.count) nodes; specify all nodes with --admin")
        }
        let names = configuration.serversWithoutDomain
        if !names.isEmpty { report("HAProxy does not use DNS search domains; reload it if the address of \(Wording.list(names)) changes") }
        return configuration.text
    }

    private func clusterFile(_ client: AdminClient, _ status: StatusAnswer) async throws(ToolError) -> String {
        guard let name = status.clusterName ?? name else {
            throw ToolError(.usage, "the cluster has no name", hint: "specify one: kingbus-ctl export NAME")
        }
        guard self.name ?? name == name else { throw ToolError(.failure, "the cluster is already named \(name)") }
        let access = try ClusterAccess(connection)
        let files = [("token-file", access.tokenFile), ("tls-ca", access.authority), ("password-file", access.passwordFile)]
        var lines = ["cluster: \(name)", "nodes: [\(client.endpoints.map(YAMLNode.quoted).joined(separator: ", "))]"]
        // apply finds the files of a cluster that is known by its name, and the file is for other machines, too.
        if access.name.flatMap(KnownClusters().path(of:)) == nil || connection.tokenFile ?? connection.tlsCa != nil {
            lines += files.compactMap { key, path in path.map { "\(key): \(YAMLNode.quoted(TextFile.absolute($0)))" } }
        }
        lines += Self.lines(status.tlsSettings)
        lines += Self.lines(try await client.call(API.retention))
        if status.encryptionMode != .auto { lines.append("encryption: \(status.encryptionMode)") }
        let servers = try await client.call(API.servers)
        lines += Self.lines(servers, status.tlsSettings) + Self.lines(status.regionSettings) + Self.lines(servers.rowPolicy)
        lines += Self.lines(try await client.call(API.archive))
        let users = try await client.call(API.users).users
        if !users.isEmpty { lines += ["users:"] + users.map { "  \(YAMLNode.quoted($0.name)): {definitions: \($0.definitions == true)}" } }
        return lines.map { $0 + "\n" }.joined()
    }

    /// Exactly, in the largest unit that gives a whole number.
    private static func size(_ bytes: UInt64?) -> String {
        guard let bytes else { return "none" }
        let units: [(name: String, bytes: UInt64)] = [
            ("TiB", 1 << 40), ("GiB", 1 << 30), ("MiB", 1 << 20), ("GB", 1_000_000_000), ("MB", 1_000_000),
        ]
        return units.first { bytes > 0 && bytes % $0.bytes == 0 }.map { "\(bytes / $0.bytes)\($0.name)" } ?? "\(bytes)"
    }

    /// `m` could be taken for months.
    private static func age(_ seconds: UInt64?) -> String { seconds.map { Wording.age($0).replacing("m", with: "min") } ?? "none" }

    private static func lines(_ retention: RetentionAnswer) -> [String] {
        [
            "retain-bytes: \(size(retention.retainBytes))", "retain-age: \(age(retention.retainAge))",
            "segment-size: \(size(retention.segmentSize))",
        ]
    }

    private static func lines(_ answer: ServersAnswer, _ tls: TLSSettings) -> [String] {
        guard !answer.servers.isEmpty else { return [] }
        let settings = answer.settings
        let servers = answer.servers.map { server in
            let plain = try? MySQLURL(parsing: String(server.url.prefix { $0 != "?" }))
            let isImplied = tls.servers != nil && plain?.completed(by: tls.servers).withoutPassword == server.url
            let url = YAMLNode.quoted((isImplied ? plain?.withoutPassword : nil) ?? server.url)
            let more =
                (server.priority == RegisteredServer.defaultPriority ? "" : ", priority: \(server.priority)")
                + (server.zone.map { ", zone: \(YAMLNode.quoted($0))" } ?? "")
            return "  \(YAMLNode.quoted(server.name)): \(more.isEmpty ? url : "{url: \(url)\(more)}")"
        }
        let lag: [String] = settings.targetLag.map { ["target-lag: \(age($0))"] } ?? []
        let detection: [String] = settings.explicitDetectAfter.map { ["  detect-after: \(age($0))"] } ?? []
        let head: [String] = ["servers:"] + servers + ["failover:", "  mode: \(answer.automatic ? "auto" : "manual")"]
        return head + detection + [
            "  stuck-after: \(age(settings.stuckAfter))", "  max-per-hour: \(settings.maxPerHour)",
            "  enable-events: \(settings.enableEvents)",
            "  cross-zones: \(settings.crossZones)", "  refused-after: \(settings.refusalTime?.text ?? "none")",
        ] + lag
    }

    static func lines(_ regions: Regions) -> [String] {
        let lists = regions.names.sorted { $0.key < $1.key }.map { region, names in
            "  \(YAMLNode.quoted(region)): [\(names.sorted().map(YAMLNode.quoted).joined(separator: ", "))]"
        }
        return lists.isEmpty ? [] : ["regions:"] + lists
    }

    static func lines(_ policy: RowRecord.Policy) -> [String] {
        guard policy != RowRecord.Policy() else { return [] }
        guard !policy.skip.isEmpty else { return ["compare-rows: \(policy.shareText)"] }
        return ["compare-rows: {share: \(policy.shareText), skip: [\(policy.skip.map(YAMLNode.quoted).joined(separator: ", "))]}"]
    }

    private static func lines(_ tls: TLSSettings) -> [String] {
        func lines(_ link: LinkTLS?, indent: String) -> [String] {
            let values = [("mode", link?.mode.rawValue), ("ca", link?.authority), ("cert", link?.certificate), ("key", link?.key)]
            return values.compactMap { name, value in value.map { "\(indent)ssl-\(name): \(YAMLNode.quoted($0))" } }
        }
        guard tls != TLSSettings() else { return [] }
        let replicas = tls.replicas == tls.servers || tls.replicas == nil ? [] : ["  replicas:"] + lines(tls.replicas, indent: "    ")
        let readers: [String] = tls.isRequired ? ["  readers: required"] : tls.isOptional ? ["  readers: optional"] : []
        return ["tls:"] + lines(tls.servers, indent: "  ") + replicas + readers
    }

    private static func lines(_ archive: ArchiveAnswer) -> [String] {
        guard let url = archive.url else { return [] }
        let plain: [String] = archive.noEncryption == true ? ["  no-encryption: true"] : []
        return [
            "archive:", "  url: \(YAMLNode.quoted(url))", "  interval: \(age(archive.interval))",
            "  retain-bytes: \(size(archive.retainBytes))",
            "  retain-age: \(age(archive.retainAge))", "  when-full: \(archive.whenFull ?? .wait)",
            "  check-rate: \(size(archive.checkRate ?? 0))",
        ] + plain
    }
}
