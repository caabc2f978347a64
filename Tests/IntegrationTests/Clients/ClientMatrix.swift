import Foundation
import TestSupport
import Testing

/// All kinds of clients that read a MySQL binlog, connected to a cluster. One event after the other happens to the cluster.
struct ClientMatrix {
    /// What happens to the upstream, or to the node from which the clients read.
    enum Event: String, CaseIterable {
        case none = "connected"
        case checksum = "checksum changed"
        case upstreamRestart = "upstream restarted"
        case rotation = "file rotated"
        case leaderKill = "leader killed"
        case nodeRestart = "node restarted"
        case cutOff = "node cut off"

        /// Whether the clients lose their connections.
        var takesNode: Bool { self == .leaderKill || self == .nodeRestart || self == .cutOff }
    }

    private enum Cell {
        case ok
        case waited
        case ended
        case absent
        case failed(String)

        var text: String {
            switch self {
            case .ok: "ok"
            case .waited: "ok, waits"
            case .ended: "ok, ends"
            case .absent: "not installed"
            case .failed: "FAILED"
            }
        }

        var problem: String? { if case .failed(let problem) = self { problem } else { nil } }
    }

    private static let legend = """
        ok          had all rows, while the node from which it had read was still away
        ok, waits   has one address, as it would of a MySQL server: had all rows when that node was back
        ok, ends    ends with its connection, as it does at a MySQL server: had all rows when it was started again
        """

    private let site: Site
    private let clients: [any MatrixClient]
    private var cells: [[Event: Cell]]
    private var rows: MatrixRows
    /// Problems that belong to no cell.
    private var faults: [String] = []

    /// The node from which all clients read while it is available.
    private var home: NodeProcess { site.cluster.nodes[0] }
    /// The node from which clients read while `home` is not available.
    private var other: NodeProcess { site.cluster.nodes[1] }

    /// Starts the servers and all clients.
    init() async throws {
        let site = try await Site.onMachines()
        self.site = site
        let replicas = try await isLongRun ? ReplicaClient.all(of: site) : ReplicaClient.some(of: site)
        let tools = try await MysqlbinlogClient.all(of: site) + LoginClient.all(of: site)
        clients = replicas + tools + (isLongRun ? try await InstalledClients.all(of: site) : [])
        cells = clients.map { _ in [:] }
        rows = try await MatrixRows(on: site.primary)
        try await waitForRows(at: home)
        for client in clients { try await client.start(at: home) }
    }

    /// Lets something happen, writes rows, and waits until every client has them.
    mutating func pass(_ event: Event) async throws {
        let primary = site.primary
        if event.takesNode { await gatherReplicas() }
        switch event {
        case .none:
            break
        case .checksum:
            try await primary.execute("SET GLOBAL binlog_checksum = NONE")
            try await rows.write(on: primary)
            try await primary.execute("SET GLOBAL binlog_checksum = CRC32")
        case .upstreamRestart:
            // This kills the server, because a normal shutdown waits eight seconds for the clients that read its binlog. With the options of the
            // tests, a killed server can lose commits. This setting prevents that.
            try await primary.execute("SET GLOBAL innodb_flush_log_at_trx_commit = 1")
            try await rows.write(on: primary)
            await primary.kill()
            try await primary.start()
        case .rotation:
            try await primary.execute("FLUSH BINARY LOGS")
        case .leaderKill:
            try await Repetition.run("POST /v1/leader/transfer", after: ["member_unreachable", "not_caught_up"]) {
                try await home.change("POST", "/v1/leader/transfer", #"{"to": "\#(home.name)"}"#)
            }
            await home.kill()
            try await receiveElsewhere(event)
            try home.launch()
        case .nodeRestart:
            try await home.stop()
            try home.launch()
        case .cutOff:
            let connections = Set(try await home.report().replicas.map(\.id))
            try await site.network.apply([.partition], to: 0)
            try await receiveElsewhere(event)
            do {
                try await eventually("\(home.name), which was cut off, to end the connections of all that read from it") {
                    try await connections.isDisjoint(with: home.report().replicas.map(\.id))
                }
            } catch { faults.append("\(error)") }
            try await site.network.apply([], to: 0)
        }
        if event.takesNode { try await site.settleNodes() }
        try await rows.write(on: primary)
        try await waitForRows(at: home)
        await receive(event, from: home) { _ in true }
    }

    /// Lets all replicas read from `home`, also those that have changed to another node.
    private func gatherReplicas() async {
        await withTaskGroup(of: Void.self) { group in
            for case let replica as ReplicaClient in clients {
                // If a replica cannot do this, its next cell shows the reason.
                group.addTask { [home] in try? await replica.failBack(to: home) }
            }
        }
    }

    /// Writes a row while `home` is not available, and waits until the clients that can read from other nodes have it.
    private mutating func receiveElsewhere(_ event: Event) async throws {
        try await rows.write(on: site.primary)
        try await waitForRows(at: other)
        await receive(event, from: other) { $0.takesOtherNodes }
    }

    private func waitForRows(at node: NodeProcess) async throws {
        try await node.waitToReport("all rows") { $0.executedGTIDSet == rows.executed }
    }

    /// Whether a client is tested after an event. A login can only have another result if the node has new keys, as after a restart. The long run
    /// tests logins after all events.
    private static func matters(_ client: any MatrixClient, _ event: Event) -> Bool {
        isLongRun || !(client is LoginClient) || event == .none || event == .nodeRestart
    }

    /// Waits until the chosen clients have all rows, and records the result of each in its cell.
    private mutating func receive(_ event: Event, from node: NodeProcess, _ isChosen: (any MatrixClient) -> Bool) async {
        let chosen = clients.indices.filter {
            isChosen(clients[$0]) && Self.matters(clients[$0], event) && cells[$0][event]?.problem == nil
        }
        let found = await withTaskGroup(of: (Int, Cell).self, returning: [(Int, Cell)].self) { group in
            for number in chosen {
                // A client that has failed before gets a shorter deadline.
                let deadline = cells[number].values.contains { $0.problem != nil } ? Duration.seconds(5) : .seconds(120)
                group.addTask { [client = clients[number], rows] in
                    (number, await Self.cell(of: client, event, rows, from: node, within: deadline))
                }
            }
            return await group.reduce(into: []) { $0.append($1) }
        }
        for (number, cell) in found { cells[number][event] = cell }
    }

    private static func cell(
        of client: any MatrixClient, _ event: Event, _ rows: MatrixRows, from node: NodeProcess, within deadline: Duration
    ) async -> Cell {
        if client is AbsentClient { return .absent }
        do {
            let wasStartedAgain = try await client.receive(rows, from: node, within: deadline)
            if wasStartedAgain { return event.takesNode ? .ended : .failed("it lost its connection") }
            return event.takesNode && !client.takesOtherNodes ? .waited : .ok
        } catch { return .failed("\(error)") }
    }

    /// Expects the primary's rows on every replica that has no failed cell.
    func expectEqualTables() async throws {
        let checksums = try await site.primary.tableChecksums("clients")
        #expect(checksums.count == 1)
        for (client, cells) in zip(clients, cells) where cells.values.allSatisfy({ $0.problem == nil }) {
            guard let replica = client as? ReplicaClient else { continue }
            #expect(try await replica.server.tableChecksums("clients") == checksums, "\(replica.name)")
        }
    }

    /// One line for each client, and an explanation of the words in the cells.
    var table: String {
        let names = (clients.map(\.name.count).max() ?? 0) + 2
        let header = Event.allCases.map { $0.rawValue.padded(to: 20) }.joined()
        let lines = zip(clients, cells).map { client, cells in
            client.name.padded(to: names) + Event.allCases.map { (cells[$0]?.text ?? "not asked").padded(to: 20) }.joined()
        }
        return (["".padded(to: names) + header] + lines + [Self.legend]).joined(separator: "\n")
    }

    /// All problems. The text for a failed cell names its client and event.
    var problems: [String] {
        faults
            + zip(clients, cells).flatMap { client, cells in
                Event.allCases.compactMap { event in cells[event]?.problem.map { "\(client.name), \(event.rawValue): \($0)" } }
            }
    }
}

extension String {
    fileprivate func padded(to length: Int) -> String { padding(toLength: length, withPad: " ", startingAt: 0) }
}
