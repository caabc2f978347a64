import ClusterAPI
import Common
import Job
import LogFormat

/// The registered MySQL servers as a part of a view of the whole cluster.
struct ServerTable {
    let servers: [ServerStatus]
    /// The alerts that the view shows, too. Problems that they report are not repeated.
    let alerts: [AlertAnswer]

    /// A heading, and a line for each server. The address is at the end, because it can be long, and a narrow window cuts the end of lines.
    var lines: [String] {
        guard !servers.isEmpty else { return [] }
        let columns = Self.optionalColumns(for: servers)
        var table = Table(["SERVER", "ROLE", "LAG", "MISSING"] + columns.map(\.title) + ["ADDRESS"])
        for server in servers {
            let cells = [server.name, Self.role(of: server), Self.lag(of: server), Self.missing(at: server)]
            table.add(cells + columns.map { $0.cell(server) ?? Wording.absent } + [server.address])
        }
        return table.lines
    }

    /// The zones if there are any, and each kind of link if one of them checks or shows a certificate. A weaker one then stands out.
    static func optionalColumns(for servers: [ServerStatus]) -> [(title: String, cell: (ServerStatus) -> String?)] {
        let links: [(title: String, cell: (ServerStatus) -> String?)] = [
            ("TLS", { LinkTLS(ofURL: $0.url)?.description }), ("REPLICATION TLS", { $0.replicationTLS }),
        ]
        let shown = links.filter { link in servers.compactMap(link.cell).contains { $0.hasPrefix("verify") || $0.hasSuffix("+cert") } }
        return (servers.contains { $0.zone != nil } ? [("ZONE", { $0.zone })] : []) + shown
    }

    /// `left (undoing)`: a former primary, and how far it has come on its way back.
    static func role(of server: ServerStatus) -> String {
        if server.isSuspect == true { return "\(server.shownRole) (suspect)" }
        guard server.role == .left else { return "\(server.role)" }
        if server.shownRole == .gone { return "gone (was the primary)" }
        return server.standing == .left ? "left" : "left (\(server.standing))"
    }

    static func lag(of server: ServerStatus) -> String { server.lagSeconds.map { "\($0) s" } ?? Wording.absent }

    static func missing(at server: ServerStatus) -> String {
        Wording.transactions(server.missingGTIDSet.flatMap { try? GTIDSet(parsing: $0) }?.count)
    }

    /// The problems of the servers, except those that an alert reports already.
    var problems: [String] {
        Self.lines(about: servers) { $0.problems(besides: alerts) }.map(Wording.brief)
    }

    /// A line for each problem. One that several servers have is listed once.
    static func lines(about servers: [ServerStatus], _ problems: (ServerStatus) -> [String]) -> [String] {
        let all = servers.flatMap { server in problems(server).map { (name: server.name, text: $0) } }
        return SharedText.groups(of: all) { ($0.name, $0.text) }.map { equal in
            "\(equal[0].name)\(SharedText.others(in: equal.map(\.name)).map { " (also \($0))" } ?? ""): \(equal[0].text)"
        }
    }
}

extension ServerStatus {
    /// The role for people. In the API, a former primary stays `left` even if no node reaches it.
    var shownRole: Role { role == .left && reachedBy.isEmpty ? .gone : role }
}
