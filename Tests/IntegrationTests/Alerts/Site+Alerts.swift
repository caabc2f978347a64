import Glibc
import TestSupport

extension Site {
    /// A primary, three nodes whose disks a test can stall, and a replica that reads only from n3.
    static func forAlerts() async throws -> Site {
        let quick = MySQLServer.quickOptions
        // The tests must also pass if the disk of this machine is nearly full.
        let flags = ["--segment-size", "1MiB", "--min-free", "1MiB"]
        let site = try await Site([("primary", quick), ("replica", quick + ["--report-host=reports"])], flags: flags, stallsDisks: true)
            .start(after: shop)
        try await site["replica"].replicate(fromPort: site.cluster["n3"].mysqlPort)
        return site
    }

    /// Lets all nodes run, and waits until the replica has everything and no rule fires.
    @discardableResult
    func settleAlerts() async throws -> Scrape {
        self["replica"].signal(SIGCONT)
        try await cluster.startAll()
        try await self["replica"].waitToApply(try await primary.executedGTIDSet())
        var scrape = await Scrape(of: cluster.nodes)
        try await waitFor("no rule to fire") {
            scrape = await Scrape(of: cluster.nodes)
            return try await Promtool.alerts(after: [.held(scrape)])
        } until: {
            $0.isEmpty
        }
        return scrape
    }

    /// Waits until rules fire because of what has happened since an earlier scrape.
    ///
    /// - Returns: the alerts of all rules that fire.
    @discardableResult
    func wait(for rules: Set<String>, since healthy: Scrape) async throws -> [String: String] {
        try await Self.wait(for: rules, at: cluster.nodes, since: healthy)
    }

    @discardableResult
    static func wait(for rules: Set<String>, at nodes: [NodeProcess], since healthy: Scrape) async throws -> [String: String] {
        var fired: [String: String] = [:]
        do {
            try await eventually("\(rules.sorted()) to fire") {
                fired = try await Promtool.alerts(after: [.held(healthy), .held(await Scrape(of: nodes))])
                return rules.isSubset(of: fired.keys)
            }
        } catch { throw CommandFailed(description: "\(error); these do: \(fired.values.joined(separator: "\n"))") }
        return fired
    }

    /// Writes rows of a million bytes each, with timestamps that are `secondsAgo` seconds in the past.
    func write(rows: Int, secondsAgo: Int) async throws {
        let row = "INSERT INTO shop.t (note) VALUES (REPEAT('n', 1000000));"
        try await primary.execute("SET timestamp = UNIX_TIMESTAMP() - \(secondsAgo);" + String(repeating: row, count: rows))
    }
}
