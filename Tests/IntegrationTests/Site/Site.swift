import TestSupport

/// The MySQL servers and the nodes of a test, and the network between them. All stop, and their files are removed, when the last reference is
/// released.
///
///     let site = try await Site([("primary", []), ("replica", [])]).start(after: Site.shop)
///     try await site.replicas[0].replicate(fromAnyOf: site.cluster.nodes)
///     try await site.settle()
///
/// The steps of one subject, such as failover or the archive, are extensions in the folder of that subject.
final class Site: JudgedSite {
    /// Where the servers and nodes run.
    enum Layout: Equatable {
        /// All run on 127.0.0.1.
        case loopback
        /// The same, but the nodes reach each server over a ``Link`` of its own. Clients reach the servers directly.
        case linked
        /// Each node has a network namespace of its own, and the servers share another one.
        ///
        /// If it is relayed, each node reaches the other nodes over a ``Link``.
        case machines(isRelayed: Bool)
        /// Each host is a network namespace with a server and a node. Clients and kingbus-ctl run in another one.
        case hosts
    }

    /// The statements that create the table `shop.t`.
    static let shop = "CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY AUTO_INCREMENT, note LONGTEXT)"

    let layout: Layout
    /// The first one is the upstream with which the nodes start.
    let servers: [MySQLServer]
    let cluster: NodeCluster
    /// The account with which the nodes log in to the servers.
    let account: MySQLServer.Account
    /// One for each server in the layout `linked`, and one for each node if the nodes are relayed.
    let links: [Link]
    /// For the files of the test.
    let folder: TemporaryFolder
    let outages = Outages()
    /// The data directories of the nodes, by name; empty unless their power can be cut.
    let nodeDisks: [String: LoopDisk]
    private let namespaces: NamespaceNetwork?
    private let stalledDisk: StalledDisk?
    private let archivePlace: ArchivePlace?

    /// Starts the servers, and prepares the nodes without starting them.
    ///
    /// - Parameters:
    ///   - plans: the name of each server, and its options for mysqld.
    ///   - ownReleases: by name, for servers that do not have `release`.
    ///   - nodes: 1 to 3.
    ///   - isStandalone: whether the only node starts without a list of members and without a secret.
    ///   - flags: more flags for each node.
    ///   - ownFlags: more flags for the node of this name.
    ///   - environment: more variables for each node.
    ///   - stallsDisks: whether the test can stall the disks of the nodes with ``disk``.
    ///   - hasDisks: whether each server and each node has a ``LoopDisk``.
    ///   - place: where the nodes can keep an archive.
    init(
        _ plans: [(name: String, options: [String])], release: MySQLRelease = .default, ownReleases: [String: MySQLRelease] = [:],
        layout: Layout = .loopback, nodes: Int = 3,
        isStandalone: Bool = false, as account: MySQLServer.Account = MySQLServer.Account(), flags: [String] = [],
        ownFlags: (String) -> [String] = { _ in [] }, environment: [String: String?] = [:], stallsDisks: Bool = false,
        hasDisks: Bool = false, place: ArchivePlace? = nil
    ) async throws {
        var network: NamespaceNetwork?
        if layout != .loopback, layout != .linked {
            network = try await NamespaceNetwork(members: layout == .hosts ? max(nodes, plans.count) : nodes)
        }
        let machines = plans.indices.map { layout == .hosts ? network?.members[$0] : network?.outside }
        let servers = try await Self.start(plans, of: plans.map { ownReleases[$0.name] ?? release }, on: machines, hasDisks: hasDisks)
        var links = layout == .linked ? try servers.map { try Link(to: $0.port) } : []
        for machine in network?.members ?? [] where layout == .machines(isRelayed: true) {
            links.append(try await Link(in: machine.space, toPort: NodeProcess.portsOfMachine.peer))
        }
        let disk = stallsDisks ? try await StalledDisk() : nil
        let cluster = try NodeCluster(
            count: nodes, isStandalone: isStandalone, in: network, opensAdminPorts: layout == .hosts,
            upstreamPort: layout == .linked ? links[0].port : servers[0].port, of: machines[0]?.address ?? "127.0.0.1", as: account,
            flags: flags, ownFlags: ownFlags, environment: { name in environment.merging(disk?.environment(of: name) ?? [:]) { $1 } })
        var disks: [String: LoopDisk] = [:]
        for node in cluster.nodes where hasDisks { disks[node.name] = try await LoopDisk(in: node.folder, name: "data") }
        nodeDisks = disks
        self.cluster = cluster
        folder = try TemporaryFolder("site")
        self.layout = layout
        self.servers = servers
        self.account = account
        self.links = links
        namespaces = network
        stalledDisk = disk
        archivePlace = place
    }

    deinit {
        // An open connection keeps its link alive.
        for link in links { link.stop() }
    }

    /// Starts all servers at the same time.
    private static func start(
        _ plans: [(name: String, options: [String])], of releases: [MySQLRelease], on machines: [NamespaceNetwork.Machine?], hasDisks: Bool
    ) async throws -> [MySQLServer] {
        try await withThrowingTaskGroup(of: MySQLServer.self) { group in
            for (plan, (release, machine)) in zip(plans, zip(releases, machines)) {
                let options = plan.options + (machine == nil ? [] : ["--bind-address=*"])
                group.addTask {
                    try await MySQLServer.start(plan.name, release: release, options: options, in: machine?.space, hasDisk: hasDisks)
                }
            }
            var started: [String: MySQLServer] = [:]
            for try await server in group { started[server.name] = server }
            return plans.compactMap { started[$0.name] }
        }
    }

    /// Creates the account of the nodes at the primary, and runs statements there. The account is not in the binlog.
    func prepare(with sql: String? = nil) async throws {
        try await primary.create(account, at: namespaces == nil ? "127.0.0.1" : "%")
        if let sql { try await primary.execute(sql) }
    }

    /// Prepares the primary, starts the nodes, and waits until they are ready.
    func start(after sql: String? = nil) async throws -> Site {
        try await prepare(with: sql)
        try await cluster.startAll()
        return self
    }

    /// Kills all nodes and servers now. This also ends the sessions that still wait.
    func stop() async {
        await cluster.kill(cluster.nodes.map(\.name))
        for server in servers { await server.kill() }
        for link in links { link.stop() }
    }

    // MARK: - Its parts

    var names: [String] { servers.map(\.name) }
    /// The first server. A failover does not change it; see ``currentPrimary()``.
    var primary: MySQLServer { servers[0] }
    /// All servers but the first.
    var replicas: [MySQLServer] { Array(servers.dropFirst()) }
    /// The first node.
    var node: NodeProcess { cluster.nodes[0] }
    var network: NamespaceNetwork { part(namespaces, "network namespaces") }
    var clientSpace: NetworkNamespace? { namespaces?.outside.space }
    var disk: StalledDisk { part(stalledDisk, "disks that stall") }
    var place: ArchivePlace { part(archivePlace, "place for an archive") }

    subscript(name: String) -> MySQLServer { servers[index(of: name)] }

    /// The place of a server in ``servers``. In the layout `hosts`, it is also the place of its node and of its machine.
    func index(of name: String) -> Int { part(names.firstIndex(of: name), "server \(name)") }

    func link(to name: String) -> Link { part(layout == .linked ? links[index(of: name)] : nil, "links to its servers") }

    /// The address at which the nodes reach a server.
    func url(of name: String, user: String) -> String {
        let host = layout == .hosts ? network.members[index(of: name)].address : namespaces?.outside.address ?? "127.0.0.1"
        return "mysql://\(user)@\(host):\(layout == .linked ? link(to: name).port : self[name].port)"
    }

    func address(of name: String) -> String { layout == .hosts ? network.members[index(of: name)].address : "127.0.0.1" }

    /// Runs statements as a client of an application does. Unlike ``MySQLServer/query(_:as:within:)``, it meets the faults of a host's network.
    ///
    /// - Parameter user: one without a password.
    func query(_ sql: String, at name: String, as user: String, within deadline: Duration) async throws -> [[String]] {
        try await MySQLServer.run(
            sql, as: user, at: self[name].port, of: address(of: name), from: clientSpace, within: deadline)
    }

    /// Runs statements as a client of a load balancer does. The balancer runs on the machine of the clients.
    ///
    /// - Returns: the name of the server that has answered, and the rows.
    func query(
        _ sql: String, through port: Int, as user: String, within deadline: Duration
    ) async throws -> (server: String, rows: [[String]]) {
        let rows = try await MySQLServer.run("SELECT @@port; \(sql)", as: user, at: port, from: clientSpace, within: deadline)
        return (try name(ofPort: rows.first?.first), Array(rows.dropFirst()))
    }

    private func part<Part>(_ part: Part?, _ name: String) -> Part {
        guard let part else { preconditionFailure("this site has no \(name)") }
        return part
    }
}
