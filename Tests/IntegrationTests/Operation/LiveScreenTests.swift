import Foundation
import TestSupport
import Testing

private typealias Terminal = PasswordPromptTests.Terminal

/// Starts `kingbus-ctl top`.
///
/// - Parameter space: the network to run in.
private func top(_ address: String, on terminal: Terminal, in space: NetworkNamespace? = nil) throws -> ChildProcess {
    let (executable, arguments) = NetworkNamespace.command(try Repository.program("kingbus-ctl"), ["top", "--admin", address], in: space)
    return try ChildProcess(
        executable, arguments, environment: ["TERM": "xterm"], standardInput: terminal.path, standardOutput: terminal.path)
}

extension PasswordPromptTests.Terminal {
    /// Waits until something is shown, and expects that to take two seconds at most. Top draws four times a second.
    fileprivate func expect(_ text: Regex<Substring>, since start: ContinuousClock.Instant) async throws {
        var shown = ""
        repeat {
            shown += output()
            guard ContinuousClock.now - start < .seconds(60) else {
                throw TimedOut("the terminal to show it; it shows \(shown)", .seconds(60))
            }
            try await Task.sleep(for: .milliseconds(10))
        } while !shown.contains(text)
        #expect(ContinuousClock.now - start < .milliseconds(2250).ifQuiet)
    }
}

extension IntegrationTests {
    /// `kingbus-ctl top` in a terminal.
    @Suite("The live view", .serialized) struct LiveView {
        @Test("the terminal is as before, whether a key or a signal ends the view")
        func ends() async throws {
            let node = try await NodeProcess.start(upstreamPort: nil)
            for signal in [nil, SIGINT, SIGTERM, SIGHUP] {
                let terminal = try Terminal()
                let process = try top(node.adminURL, on: terminal)
                var shown = ""
                try await eventually("the view") {
                    shown += terminal.output()
                    return shown.contains("MEMBER") && !terminal.echoes
                }
                if let signal { process.signal(signal) } else { terminal.type("q") }
                #expect(try await process.exit(within: .seconds(60)) == signal.map(ExitStatus.signal) ?? .code(0))
                #expect(terminal.echoes)
                #expect(terminal.output().hasSuffix("\u{1b}[?1049l"))
            }
        }

        @Test("a node that is killed is unreachable within two seconds")
        func killed() async throws {
            let node = try await NodeProcess.start(upstreamPort: nil)
            let terminal = try Terminal()
            let process = try top(node.adminURL, on: terminal)
            try await eventually("the node to be shown") { terminal.output().contains(" reachable") }
            await node.kill()
            try await terminal.expect(/unreachable/, since: .now)
            terminal.type("q")
            #expect(try await process.exit(within: .seconds(60)) == .code(0))
        }

        @Test("a node that the network no longer reaches is unreachable within two seconds", .needsNamespaces)
        func cutOff() async throws {
            let network = try await NamespaceNetwork(members: 1)
            let node = try NodeProcess("n1", on: network.members[0], opensAdminPort: true, upstreamPort: nil, as: .init(), flags: [])
            try node.launch()
            let terminal = try Terminal()
            let process = try top(node.adminURL, on: terminal, in: network.outside.space)
            try await eventually("the node to be shown") { terminal.output().contains(" reachable") }
            try await network.apply([.isolation], to: 0)
            try await terminal.expect(/unreachable/, since: .now)
            terminal.type("q")
            #expect(try await process.exit(within: .seconds(60)) == .code(0))
            await node.kill()
        }
    }
}

/// The status that the live page requests once a second, and the problems that the page marks.
private struct LiveStatus: Decodable {
    struct Member: Decodable {
        var name: String
        var reachable: Bool
        var silence: Double?
        var stall: Double?

        /// The limits are those of the page's script.
        var isSilent: Bool { !reachable || silence ?? 0 >= 1.5 }
        var hasStalledDisk: Bool { stall ?? 0 >= 0.5 }

        enum CodingKeys: String, CodingKey {
            case name, reachable
            case silence = "silent_seconds"
            case stall = "disk_stalled_seconds"
        }
    }

    struct Replica: Decodable {
        var lag: Double?
        /// The timestamps of events have only whole seconds.
        var isBehind: Bool { lag ?? 0 >= 2 }

        enum CodingKeys: String, CodingKey { case lag = "lag_seconds" }
    }

    var members: [Member]
    var replicas: [Replica]

    init(_ json: Data) throws { self = try JSONDecoder().decode(Self.self, from: json) }

    static func of(_ node: NodeProcess) async throws -> LiveStatus {
        try LiveStatus(try await node.get("/v1/status", withinSeconds: 1).body)
    }

    func member(_ name: String) throws -> Member { try #require(members.first { $0.name == name }) }
}

extension IntegrationTests.AlertRules {
    @Test("top and the answers for the live page show a killed node and a disk that stands still within two seconds, and the alerts follow")
    func nodesOnPage() async throws {
        let servers = try Site.current
        try await servers.settleAlerts()
        let leader = try await servers.cluster.waitForLeader()
        let others = servers.cluster.others(than: leader.name)

        await others[0].kill()
        var start = ContinuousClock.now
        try await eventually("the node to be silent") { try await LiveStatus.of(leader).member(others[0].name).isSilent }
        #expect(ContinuousClock.now - start < .seconds(2).ifQuiet)
        try await others[0].start()
        try await servers.settleAlerts()

        let terminal = try Terminal()
        let process = try top(leader.adminURL, on: terminal)
        try await eventually("the nodes to be shown") { terminal.output().contains(" reachable") }
        try servers.disk.begin(others[1].name)
        start = .now
        try await servers.write(rows: 1, secondsAgo: 0)
        try await eventually("the disk to be marked") { try await LiveStatus.of(leader).member(others[1].name).hasStalledDisk }
        #expect(ContinuousClock.now - start < .seconds(2).ifQuiet)
        try await terminal.expect(/disk stalled for/, since: start)
        terminal.type("q")
        #expect(try await process.exit(within: .seconds(60)) == .code(0))
        try await leader.waitToReport("the disk") { $0.alerts.contains { $0.code == "disk_stalled" } }
        try servers.disk.end(others[1].name)
    }

    @Test("a replica that falls behind is shown within two seconds, by top and in the answers for the live page")
    func replicaOnScreen() async throws {
        let servers = try Site.current
        try await servers.settleAlerts()
        let leader = try await servers.cluster.waitForLeader()
        let terminal = try Terminal()
        let process = try top(leader.adminURL, on: terminal)
        try await eventually("the replica to be shown") { terminal.output().contains(" waiting ") }

        servers["replica"].signal(SIGSTOP)
        try await servers.write(rows: 24, secondsAgo: 60)
        let start = ContinuousClock.now
        try await eventually("the replica to be behind") { try await LiveStatus.of(leader).replicas.contains(where: \.isBehind) }
        #expect(ContinuousClock.now - start < .seconds(2).ifQuiet)
        try await terminal.expect(/streaming +[1-9][0-9]* transactions/, since: start)
        servers["replica"].signal(SIGCONT)
        terminal.type("q")
        #expect(try await process.exit(within: .seconds(60)) == .code(0))
    }
}

extension IntegrationTests.NetworkFaults {
    @Test("top and the answers for the live page show a node that is cut off from the others within two seconds")
    func partitionOnPage() async throws {
        let site = try await Site.repaired()
        let leader = try await site.leaderIndex()
        let other = (leader + 1) % site.cluster.nodes.count
        let terminal = try Terminal()
        let process = try top(site.cluster.nodes[leader].adminURL, on: terminal, in: site.cluster.nodes[leader].machine?.space)
        try await eventually("the nodes to be shown") { terminal.output().contains(" reachable") }
        try await site.network.apply([.partition], to: other)
        let start = ContinuousClock.now
        try await eventually("the node to be silent") {
            try await LiveStatus(site.cluster.nodes[leader].get("/v1/status").body).member(site.cluster.nodes[other].name).isSilent
        }
        #expect(ContinuousClock.now - start < .seconds(2).ifQuiet)
        try await terminal.expect(/no report for/, since: start)
        terminal.type("q")
        #expect(try await process.exit(within: .seconds(60)) == .code(0))
        try await site.network.apply([], to: other)
        try await site.settleNodes()
    }
}
