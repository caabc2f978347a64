import Foundation
import TestSupport
import Testing

/// The loss of a region, and its return.
extension RegionSite {
    /// Cuts the link, and waits until both servers of east have a commit that west lacks.
    func cutOffEast() async throws {
        try link.cut()
        journal.add("the link is cut")
        try await waitForCommit(from: east, at: "db1")
        try await self["db2"].waitToApply(try await self["db1"].executedGTIDSet())
    }

    /// Runs `failover --region-lost` in the region of a server, which must then be writable.
    ///
    /// - Returns: what the command has printed.
    @discardableResult
    func takeOver(at server: String, isForced: Bool = false) async throws -> String {
        let arguments = ["failover", "--to", server, "--region-lost", "--yes"] + (isForced ? ["--force"] : [])
        let result = try await control(arguments, from: region(of: server))
        try #require(result.status == .code(0), "\(result.text)\(result.errors)")
        try #require(try await self[server].value("SELECT @@read_only OR @@offline_mode") == "0")
        try await waitForCommit(from: region(of: server), at: server)
        return result.text + result.errors
    }

    /// Expects that `failover --region-lost` refuses, and names the option that it lacks.
    func expectRefusal(toTakeOverAt server: String, with options: [String], naming lacking: String) async throws {
        let result = try await control(["failover", "--to", server, "--region-lost"] + options, from: region(of: server))
        try #require(result.status != .code(0) && result.errors.contains(lacking), "\(result.text)\(result.errors)")
    }

    /// Waits until each node of a region has learnt that it was replaced.
    func waitUntilReplaced(_ region: Region) async throws {
        for node in region.nodes {
            try await waitForStatus("\(node) to be replaced", in: region, nodes: [node]) { $0.hasAlert("cluster_replaced") }
        }
    }

    /// Does the operator's part of a return: one `servers rejoin` for each server that is held. First, the command of the alert must print each
    /// reported commit that the primary lacks.
    ///
    /// - Returns: the names of the servers that were held.
    @discardableResult
    func readmit(_ servers: [MySQLServer], besides primary: String) async throws -> [String] {
        let (voting, executed) = (region(of: primary), try await self[primary].executedGTIDSet())
        var held: [String] = []
        for server in servers {
            var isReadOnly = false
            // Until then, the fence may kill a session.
            try await eventually("\(server.name) to be held, or to replicate") {
                let report: ServersReport = try await view("servers", "list", in: voting)
                let row = try await server.query("SELECT GTID_SUBSET('\(executed)', @@gtid_executed), @@super_read_only").first
                isReadOnly = row?.last == "1"
                guard report[server.name]?.standing == "held" else { return row?.first == "1" }
                held.append(server.name)
                return true
            }
            try #require(isReadOnly)
        }
        let lost = try await clients.missing(at: self[primary])
        journal.add("\(held) are held, and \(primary) lacks the reported commits \(lost.sorted())")
        if !lost.isEmpty {
            try await waitForStatus("a list of the commits \(lost.sorted())", in: voting) { lost.isSubset(of: try await listed(in: $0)) }
        }
        clients.abandon(lost)
        for name in held { try await succeed("servers", "rejoin", name, "--yes", from: voting) }
        return held
    }

    /// The numbers in the SQL that the commands of the alerts `transactions_abandoned` print.
    private func listed(in report: NodeReport) async throws -> Set<Int> {
        var numbers: Set<Int> = []
        for alert in report.alerts where alert.code == "transactions_abandoned" {
            guard let command = alert.hint.firstMatch(of: /(binlog-inspect .*?)\.\s/)?.1 else { continue }
            let key = alert.hint.contains("--key-file") ? " --key-file \(cluster.folder.path("shop/archive.key"))" : ""
            let (shell, arguments) = NetworkNamespace.command("/bin/sh", ["-c", "\(command)\(key)"], in: network.members[0].space)
            let environment: [String: String?] = [
                "PATH": try Repository.folder(of: "binlog-inspect"), "MYSQL_PWD": cluster.secret("shop/kingbus.password"),
            ]
            let result = try await Command.succeed(shell, arguments, environment: environment)
            numbers.formUnion(result.text.matches(of: /INSERT INTO `safe`.`t`[^;]*?\((\d+)\)/).compactMap { Int($0.1) })
        }
        return numbers
    }

    /// Readmits the servers of the standby region, and moves back there. No server may have needed a clone.
    ///
    /// - Returns: the names of the servers that were held.
    @discardableResult
    func moveBack(from primary: String, to home: String) async throws -> [String] {
        let held = try await readmit(region(of: home).servers, besides: primary)
        try await waitForRoles(primary: primary)
        try await move(to: home)
        for server in cluster.servers { try #require(try await server.query("SELECT state FROM performance_schema.clone_status") == []) }
        return held
    }
}
