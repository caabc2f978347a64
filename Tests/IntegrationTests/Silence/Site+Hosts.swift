import Glibc
import TestSupport
import Testing

/// Three hosts, each with a server and a node: db1 with n1, and so on. A host has the name of its server.
extension Site {
    /// Starts all, and attaches the servers as the manual says. The cluster may replace its primary as often as its settings can allow.
    static func onHosts(options: [String] = [], nodeFlags: [String] = [], hasDisks: Bool = false) async throws -> Site {
        let site = try await forFailover(count: 3, layout: .hosts, options: options, nodeFlags: nodeFlags, hasDisks: hasDisks)
        let login = ["--replica-user", site.account.name, "--replica-password-file", site.folder.path("password")]
        for server in site.servers {
            // The user root can log in only on the server's own host.
            let command = ["attach", "mysql://root@127.0.0.1:\(server.port)", "--run"] + login
            try await Repetition.run("attach") { try await Control.succeed(command) { try await site.command($0, on: server.name) } }
        }
        try await site.insist("failover", "settings", "--max-per-hour", "60")
        return site
    }

    /// The site of the suite: healthy, with the primary db1 and an empty table. First, this ends the faults that the last test may have left.
    static func restored(leader: String) async throws -> Site {
        let site = try current
        for node in site.cluster.nodes {
            #expect(node.exitStatus == nil, "\(node.name) has ended by itself: \(node.errors.suffix(3000))")
            node.signal(SIGCONT)
        }
        for name in site.names { try await site.revive(name) }
        try await site.restartNodes()
        try await site.waitForHealth()
        try await site.change(to: "db1")
        try await eventually("an empty table") { try await site["db1"].query("DELETE FROM safe.t").isEmpty }
        try await site.lead(from: site.cluster[leader])
        return site
    }

    func node(beside name: String) -> NodeProcess { cluster.nodes[index(of: name)] }

    /// Runs kingbus-ctl, whatever its exit status.
    ///
    /// - Parameter host: where it runs; nil for the machine of the clients.
    func command(_ arguments: [String], on host: String? = nil) async throws -> CommandResult {
        try await cluster.tryControl(arguments, on: host.map { network.members[index(of: $0)] })
    }

    // MARK: - Waiting

    /// Waits until the status of each node is healthy.
    func waitForHealth() async throws {
        try await waitFor("all nodes to be healthy") {
            try await cluster.reports().filter { !$0.isHealthy }.map(\.complaints)
        } until: {
            $0.isEmpty
        }
    }

    /// Makes a node the leader, and waits until all are healthy.
    func lead(from node: NodeProcess) async throws {
        try await cluster.transferLeadership(to: node.name)
        try await waitForHealth()
    }

    /// Lets a replica read from this node.
    func connect(_ name: String, to node: NodeProcess) async throws {
        try await self[name].execute(
            "STOP REPLICA IO_THREAD; CHANGE REPLICATION SOURCE TO SOURCE_HOST = '\(node.address)'; START REPLICA IO_THREAD")
        let id = self[name].serverID
        try await eventually("\(name) to read from \(node.name)") {
            let state = try await self[name].value("SELECT service_state FROM performance_schema.replication_connection_status")
            return try await node.report().replicas.contains { $0.serverID == id } && state == "ON"
        }
    }

    // MARK: - Faults, which last while `body` runs

    func with(_ faults: [NetworkFault], at host: String, during body: () async throws -> Void) async throws {
        try await network.with(faults, at: index(of: host), during: body)
    }

    /// Makes a host silent, and then kills its programs, so that no other host learns of their end. Afterwards, it starts them again.
    func withoutPower(at host: String, during body: () async throws -> Void) async throws {
        try await with([.isolation], at: host) {
            try await cutPower(of: [self[host]], and: [node(beside: host)])
            try await body()
        }
        try node(beside: host).launch()
        try await self[host].start()
    }

    /// Stops the replication of a server and makes it writable, as a person does to change its schema.
    func withWritable(_ name: String, during body: () async throws -> Void) async throws {
        try await self[name].execute("STOP REPLICA; SET GLOBAL read_only = OFF")
        try await body()
        try await eventually("\(name) to replicate again") {
            // After a restart it was read-only, and may have become the primary.
            if try await currentPrimary() != name { try await self[name].execute("SET GLOBAL super_read_only = ON; START REPLICA") }
            return true
        }
    }
}

extension CommandResult: CustomStringConvertible {
    var description: String { "\(status) \((text + errors).split(separator: "\n").joined(separator: " | "))" }
}
