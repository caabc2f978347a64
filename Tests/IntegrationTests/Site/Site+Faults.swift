import Glibc
import Synchronization

/// The servers that run, but are cut off or on a silent host.
final class Outages: Sendable {
    fileprivate let names = Mutex<Set<String>>([])
}

/// Faults of servers, hosts and nodes, and their end.
extension Site {
    /// Cuts the link between the nodes and a server. Its clients still reach it.
    func cutOff(_ name: String) {
        outages.names.withLock { _ = $0.insert(name) }
        link(to: name).cut()
    }

    /// Drops all packets from and to the host of a server. No connection is closed, and the server and the node of the host continue to run.
    func silenceHost(of name: String) async throws {
        precondition(layout == .hosts, "only a host can go silent")
        outages.names.withLock { _ = $0.insert(name) }
        try await network.apply([.isolation], to: index(of: name))
    }

    func isRunning(_ name: String) -> Bool { self[name].pid.map { kill($0, 0) == 0 } ?? false }

    func isDown(_ name: String) -> Bool { !isRunning(name) || outages.names.withLock { $0.contains(name) } }

    /// Lets a frozen server continue, and ends the faults of its link or of its host's network.
    func reconnect(_ name: String) async throws {
        self[name].signal(SIGCONT)
        if layout == .linked { link(to: name).repair() }
        if layout == .hosts { try await network.apply([], to: index(of: name)) }
        outages.names.withLock { _ = $0.remove(name) }
    }

    /// Ends whatever keeps a server from answering the nodes.
    func revive(_ name: String) async throws {
        try await reconnect(name)
        if !isRunning(name) { try await self[name].start() }
    }

    /// Ends servers and nodes at the same moment. Those with a ``LoopDisk`` lose all that they have not synced.
    func cutPower(of servers: [MySQLServer], and nodes: [NodeProcess] = []) async throws {
        for server in servers { server.signal(SIGSTOP) }
        for node in nodes { node.signal(SIGSTOP) }
        let disks = servers.compactMap(\.disk) + nodes.compactMap { nodeDisks[$0.name] }
        for disk in disks { try disk.cutPower() }
        for server in servers { await server.kill() }
        for node in nodes { await node.kill() }
        for disk in disks { try await disk.restorePower() }
    }

    /// Starts nodes again that have ended.
    func restartNodes() async throws {
        for node in cluster.nodes where !node.isRunning {
            await node.kill()
            try await node.start()
        }
    }

    /// Kills the leader, waits for the next one, and starts the killed node again.
    func replaceLeader() async throws {
        try await cluster.waitForLeader(otherThan: try await cluster.killLeader())
        try await restartNodes()
    }
}
