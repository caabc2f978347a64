import Foundation
import TestSupport
import Testing

/// Two regions, 80 ms apart. East has three nodes, db1 and db2, and west has db3 and one node or more. The first nodes of a region share their
/// hosts with its servers. Each region also has a host for its proxy, its client and its operator.
///
///     try await RegionSite.run { site in
///         try await site.move(to: "db3")
///         try await site.waitForCommit(from: site.east, at: "db3")
///     }
final class RegionSite: Sendable {
    struct Region: Sendable {
        let name: String
        /// Their addresses, which are also their names.
        let nodes: [String]
        let servers: [MySQLServer]
        /// The host of the proxy, the client and the operator.
        let application: NamespaceNetwork.Machine

        var proxy: String { "proxy-\(name)" }
    }

    /// What the cluster has when a test begins.
    enum Beginning {
        case regions
        /// All nodes and servers, without the key `regions`.
        case votersOnly
        /// `init` has got only the nodes of east, and nothing is applied.
        case eastOnly
    }

    let east: Region
    let west: Region
    let cluster: ShortWay
    let network: NamespaceNetwork
    let link: LongLink
    /// One in each region. The value of each commit is the name of its client's region.
    let clients: WritingClients
    let journal = Journal()

    /// Starts a site, and lets its clients write during `body`. Afterwards all servers must have each reported commit, and equal rows.
    ///
    /// If the test throws an error, the logs stay in `$TMPDIR/kingbus-regions`.
    ///
    /// - Parameter more: lines for the cluster configuration file.
    static func run(
        westNodes: Int = 1, from beginning: Beginning = .regions, more: String = "", _ body: (RegionSite) async throws -> Void
    ) async throws {
        let site = try await RegionSite(westNodes: westNodes, hasWest: beginning != .eastOnly)
        do {
            try await site.start(beginning, more: more)
            try await site.clients.write { try await body(site) }
            let judge = CommitJudge(site: site.cluster, clients: site.clients)
            try await judge.expectNothingLost(from: try await site.primary())
        } catch {
            say("the logs are in \(try site.saveLogs(after: error))")
            throw error
        }
    }

    private init(westNodes: Int, hasWest: Bool) async throws {
        let network = try await NamespaceNetwork(members: 4 + westNodes, far: 1 + westNodes)
        let (hosts, westApplication) = (network.members.dropLast(), network.members[3 + westNodes])
        let others = ["db1": hosts[0], "db2": hosts[1], "db3": hosts[3], "proxy-east": network.outside, "proxy-west": westApplication]
        let addresses = hosts.map(\.address)
        let cluster = try await ShortWay(
            in: try TemporaryFolder("regions"), servers: 3, at: (network.outside.space, addresses),
            machines: others.merging(zip(addresses, hosts)) { $1 }, members: hasWest ? hosts.count : 3)
        east = Region(name: "east", nodes: Array(addresses[..<3]), servers: Array(cluster.servers[..<2]), application: network.outside)
        west = Region(name: "west", nodes: Array(addresses[3...]), servers: [cluster.servers[2]], application: westApplication)
        let writers = [east, west].map { region in
            // A client that gives up notices the end of a cut before TCP has repeated its packets.
            Writer(
                target: .balancer(cluster.proxyPort), space: region.application.space, user: "app", timeout: .seconds(10),
                pause: .milliseconds(100), expects: { _ in true },
                transaction: { [name = region.name] in "SELECT '\(name)'; INSERT INTO safe.t VALUES (\($0))" })
        }
        clients = WritingClients(of: cluster, writers)
        link = try #require(network.link)
        (self.network, self.cluster) = (network, cluster)
    }

    private func start(_ beginning: Beginning, more: String) async throws {
        let nodes = beginning == .eastOnly ? east.nodes : cluster.hosts
        try cluster.describe(nodes: nodes)
        for node in nodes { try await cluster.startNode(node) }
        try await cluster.waitForFeatureLevel()
        guard beginning != .eastOnly else { return }
        try await apply((beginning == .regions ? regionsLine : "") + more)
        for region in [east, west] { try await startProxy(in: region) }
        if beginning == .regions { try await waitForRoles(primary: "db1") } else { try await cluster.waitUntilHealthy() }
    }

    private func saveLogs(after error: any Error) throws -> String {
        journal.add("the test has failed: \(error)")
        let name = (Test.current?.id.nameComponents.suffix(2) ?? []).joined(separator: "-").prefix { $0 != "(" }
        let folder = FileManager.default.temporaryDirectory.appending(path: "kingbus-regions/\(name)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        var logs = ["journal": journal.text]
        for name in cluster.hosts + [east.proxy, west.proxy] { logs[name] = cluster.folder.text("\(name).log") }
        for server in cluster.servers { logs[server.name] = server.errorLog }
        for (name, text) in logs { try text.write(to: folder.appending(path: "\(name).log"), atomically: false, encoding: .utf8) }
        return folder.path(percentEncoded: false)
    }

    // MARK: - Its parts

    subscript(name: String) -> MySQLServer {
        guard let server = cluster.servers.first(where: { $0.name == name }) else { preconditionFailure("there is no server \(name)") }
        return server
    }

    func region(of server: String) -> Region { west.servers.contains { $0.name == server } ? west : east }

    func other(than region: Region) -> Region { region.name == east.name ? west : east }

    func primary() async throws -> MySQLServer { self[try #require(try await cluster.currentPrimary())] }

    func startProxy(in region: Region) async throws { try await cluster.startProxy(region.proxy, on: region.name, for: cluster.hosts) }

    /// Kills the nodes, the servers and the proxy of a region.
    func kill(_ region: Region) async {
        journal.add("\(region.name) dies")
        for name in region.nodes + [region.proxy] { await cluster.kill(name) }
        for server in region.servers { await server.kill() }
    }

    /// Starts its servers and its nodes, but not its proxy.
    func boot(_ region: Region) async throws {
        journal.add("\(region.name) boots")
        for server in region.servers where !server.isRunning { try await server.start() }
        for node in region.nodes { try await cluster.startNode(node) }
    }

    // MARK: - Commands

    /// The key `regions` of the cluster configuration file.
    var regionsLine: String {
        let lists = [east, west].map { "\($0.name): [\(($0.nodes + $0.servers.map(\.name)).joined(separator: ", "))]" }
        return "regions: {\(lists.joined(separator: ", "))}\n"
    }

    /// Applies a file with all nodes and servers, and with these lines.
    func apply(_ lines: String) async throws {
        try cluster.describe(nodes: cluster.hosts, more: lines)
        journal.add("apply: " + (try await cluster.succeed("apply", "shop/shop.yaml", "--yes")))
    }

    /// Runs kingbus-ctl as the operator of a region.
    func control(_ arguments: [String], from region: Region) async throws -> CommandResult {
        let began = ContinuousClock.now
        let result = try await cluster.control(["-c", "shop"] + arguments, from: region.application.space)
        let time = began.duration(to: .now).milliseconds
        let printed = result.text + result.errors.replacing(/kingbus-ctl: GET .*\n/, with: "")
        journal.add(
            "\(region.name) $ \(arguments.joined(separator: " ")): \(result.status) after \(time) ms\n\(printed)")
        return result
    }

    /// The same for a command that must succeed.
    ///
    /// - Returns: all that it has printed.
    @discardableResult
    func succeed(_ arguments: String..., from region: Region) async throws -> String {
        let result = try await Repetition.run(Control.name(arguments)) {
            try await Control.succeed(arguments) { try await control($0, from: region) }
        }
        return result.text + result.errors
    }

    /// Makes a server the primary with `switchover`, and waits until the site has settled.
    ///
    /// - Returns: what the command has printed.
    @discardableResult
    func move(to server: String) async throws -> String {
        let printed = try await succeed("switchover", "--to", server, from: region(of: server))
        try await waitForRoles(primary: server)
        for region in [east, west] { try await waitForCommit(from: region, at: server) }
        return printed
    }

    // MARK: - Waiting

    /// The JSON of a command that only shows something, from these nodes of a region; by default from all of its nodes.
    func view<Answer: Decodable>(_ command: String..., in region: Region, nodes: [String]? = nil) async throws -> Answer {
        let admin = (nodes ?? region.nodes).map { "https://\($0):8707" }.joined(separator: ",")
        let result = try await cluster.control(
            ["-c", "shop"] + command + ["-o", "json", "--admin", admin], from: region.application.space)
        return try JSONDecoder().decode(Answer.self, from: result.output)
    }

    /// The body that a node sends to a client in its region that has the read token.
    func get(_ path: String, from node: String, headers: [String] = []) async throws -> String {
        let all = headers + ["Authorization: Bearer \(cluster.secret("shop/read-token"))"]
        let options = ["-fsS", "--noproxy", "*", "-m", "10", "--cacert", cluster.folder.path("shop/ca.pem")] + all.flatMap { ["-H", $0] }
        let (program, arguments) = NetworkNamespace.command(
            "/usr/bin/curl", options + ["https://\(node):8707\(path)"], in: (east.nodes.contains(node) ? east : west).application.space)
        return try await Command.succeed(program, arguments).text
    }

    /// Waits until the status in a region is as wanted.
    @discardableResult
    func waitForStatus(_ what: String, in region: Region, nodes: [String]? = nil, until isWanted: (NodeReport) async throws -> Bool)
        async throws -> NodeReport
    {
        var last: NodeReport?
        do {
            try await eventually(what) {
                let report: NodeReport = try await view("status", in: region, nodes: nodes)
                last = report
                return try await isWanted(report)
            }
        } catch { throw CommandFailed(description: "\(error); the status in \(region.name): \(String(describing: last))") }
        journal.add("seen: \(what)")
        return try #require(last)
    }

    /// Waits until exactly the nodes of the primary's region vote, the others are learners, and each replica reads from its own region. The
    /// only alerts must then be those about a region with a single node or a single server.
    func waitForRoles(primary: String) async throws {
        let voting = region(of: primary)
        let (standby, alerts) = (other(than: voting), voting.nodes.count == 1 ? ["region_alone"] : [])
        try await waitForStatus("the votes in \(voting.name), and no trouble", in: voting) { report in
            report.voters == voting.nodes && report.members.count == cluster.hosts.count && report.members.allSatisfy(\.reachable)
                && report.regions?.voting == voting.name && report.regions?.standby == standby.name && report.upstream.semiSync
                && report.alerts.map(\.code).filter { $0 != "no_candidate" || voting.servers.count > 1 } == alerts
        }
        try #require(try await self.primary().name == primary)
        for replica in cluster.servers where replica.name != primary {
            try await eventually("\(replica.name) to read from its region") {
                let connected = "SELECT service_state FROM performance_schema.replication_connection_status"
                guard try await replica.value(connected) == "ON" else { return false }
                let source = try await replica.value("SELECT host FROM performance_schema.replication_connection_configuration")
                return region(of: replica.name).nodes.contains(source)
            }
        }
    }

    /// Waits until a server reports a commit that the client of a region sends from now on.
    func waitForCommit(from region: Region, at server: String) async throws {
        let began = ContinuousClock.now
        try await eventually("a commit from \(region.name) at \(server)") {
            clients.commits(after: began).contains { $0.value == region.name && $0.server == server }
        }
        journal.add("\(server) commits for \(region.name)")
    }
}

extension NodeReport {
    /// The names of the members that vote, sorted.
    var voters: [String] { members.filter { $0.role != "learner" }.map(\.name).sorted() }

    func hasAlert(_ code: String) -> Bool { alerts.contains { $0.code == code } }
}
