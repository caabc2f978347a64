import TestSupport
import Testing

extension IntegrationTests {
    @Suite("Joining and leaving, killed before each change", .serialized) struct InterruptedSetup {
        /// Each of them ends with `leave`, which shows that the first settings of the servers were kept through the interruption.
        @Test(arguments: ["apply", "servers-add", "leave"])
        func joinAndLeave(job: String) async throws {
            let site = try await Site.plain(nodes: 1)
            let urls = site.names.map { site.url(of: $0, user: "kingbus") }
            let password = try site.folder.writePrivate(InterruptedJob.password, to: "password")
            let settings = [try await site["db1"].settings(), try await site["db2"].settings()]
            try await InterruptedJob(name: job, node: site.node).run {
                try await site.cluster.startAll()
                for index in 0..<(["servers-add": 1, "leave": 2][job] ?? 0) {
                    try await site.insist("servers", "add", site.names[index], urls[index], "--password-file", password, "--yes")
                }
                if job != "apply" { try await site.settleServers() }
                return job == "apply" ? urls : [urls[1]]
            } judge: { place async throws in
                if job != "leave" {
                    try await site.waitToPrint("status") { $0.hasSuffix("healthy\n") }
                    #expect(try await site["db2"].sourcePort() == site.node.mysqlPort, place)
                    try await site.insist("leave", "--yes", "--replica-password-file", password)
                }
                await site.node.kill()
                try site.cluster.wipe(site.node.name)
                try await site.expectRowToReplicate()
                for (server, former) in zip(site.servers, settings) {
                    #expect(try await server.settings().symmetricDifference(former) == [], "\(place), \(server.name)")
                }
            }
        }
    }

    @Suite("attach and --clone, killed before each change", .serialized) struct InterruptedReplica {
        @Test func attach() async throws {
            let site = try await Site.plain(nodes: 1)
            let (replica, url) = (site["db2"], try await InterruptedJob.administrator(of: site["db2"]))
            try await site.cluster.startAll()
            try await InterruptedJob(name: "attach", node: site.node).run {
                try await replica.execute("STOP REPLICA; RESET REPLICA ALL; RESET PERSIST; SET GLOBAL replica_net_timeout = DEFAULT")
                try await replica.replicate(fromPort: site.primary.port, as: Site.plainReplicaUser)
                try await site.expectRowToReplicate()
                try await site.waitUntilCommitted()
                return [url]
            } judge: { place async throws in
                #expect(try await replica.sourcePort() == site.node.mysqlPort, place)
                try await site.expectRowToReplicate()
            }
        }

        @Test func clone() async throws {
            let site = try await Site.plain(nodes: 1)
            let (replica, password) = (site["db2"], try site.folder.writePrivate(InterruptedJob.password, to: "password"))
            try await site.cluster.startAll()
            for name in site.names {
                try await site.insist("servers", "add", name, site.url(of: name, user: "kingbus"), "--password-file", password, "--yes")
            }
            // MySQL ends after a copy, and leaves the start to its supervisor.
            let supervisor = Task {
                while true {
                    try await eventually("the server to end", within: .seconds(3600)) { !replica.isRunning }
                    try await replica.start()
                }
            }
            defer { supervisor.cancel() }
            try await InterruptedJob(name: "clone", node: site.node).run {
                try await replica.execute(
                    "SET GLOBAL super_read_only = OFF; INSERT INTO safe.t VALUES (-7, 7); SET GLOBAL super_read_only = ON")
                return [site.url(of: "db2", user: "kingbus")]
            } judge: { place async throws in
                try await site.expectRowToReplicate()
                try await site.expectEqualServers()
                let status = try await site.waitToPrint("status") { $0.hasSuffix("healthy\n") }
                #expect(!status.contains("maintenance"), place)
                #expect(try await replica.value("SELECT @@super_read_only") == "1", place)
            }
        }
    }
}

extension Site {
    fileprivate func expectRowToReplicate() async throws {
        try await primary.execute("INSERT INTO safe.t SELECT COUNT(*), 0 FROM safe.t")
        try await settleReplicas()
    }
}
