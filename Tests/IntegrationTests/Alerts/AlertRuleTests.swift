import Glibc
import TestSupport
import Testing

extension IntegrationTests {
    /// Each rule of `packaging/prometheus` fires on the metrics of nodes that are in the state for which it was written, and not before.
    ///
    /// Each test waits until the servers have settled after the one before.
    @Suite("Alert rules", .serialized, .site { try await Site.forAlerts() }) struct AlertRules {
        @Test("nodes that end one after the other are reported, then a cluster without a leader, and then one of which no node answers")
        func nodesEnd() async throws {
            let servers = try Site.current
            let cluster = servers.cluster
            try await servers.settleAlerts()
            // The first failure must not cause an election.
            if try await cluster.waitForLeader().name == "n3" { try await cluster.control("leader", "transfer", "n1") }
            let healthy = try await servers.settleAlerts()
            await cluster["n3"].kill()
            var one: [String: String] = [:]
            // On a busy machine there may be an election for another reason.
            try await eventually("alerts without one for a lost leader") {
                one = try await servers.wait(for: ["KingbusNodeDown", "KingbusReplicaGone", "KingbusNeedsAttention"], since: healthy)
                return one["KingbusNoLeader"] == nil
            }
            #expect(one["KingbusNodeDown"]?.contains("The node n3 is unreachable.") == true)
            #expect(one["KingbusNeedsAttention"]?.contains("Kingbus reports member_unreachable.") == true)

            await cluster["n2"].kill()
            try await servers.wait(for: ["KingbusNoLeader", "KingbusNotReading"], since: healthy)
            await cluster["n1"].kill()
            try await servers.wait(for: ["KingbusNoLeader"], since: healthy)
        }

        @Test("of two clusters in one job, the one without a leader is reported, and a new primary is not a lost replica")
        func twoClusters() async throws {
            func scrape(_ samples: [String: Double]) -> Scrape { Scrape(samples: samples) }
            func series(_ name: String, _ cluster: String, _ more: String = "") -> String {
                "\(name){job=\"kingbus\",instance=\"\(cluster)1\"\(name == "up" ? "" : ",cluster=\"\(cluster)\"")\(more)}"
            }
            let reader = series("kingbus_replica_connections", "shop", #",user="u",server_uuid="s""#)
            let shop = [
                series("up", "shop"): 1.0, series("kingbus_leader", "shop"): 1, series("kingbus_primary_epoch", "shop"): 1, reader: 1,
                series("kingbus_server_info", "shop", #",server="db2",server_uuid="s""#): 1,
            ]
            let both = shop.merging([series("up", "blog"): 1, series("kingbus_leader", "blog"): 1]) { $1 }
            for blog in [[series("up", "blog"): 1.0, series("kingbus_leader", "blog"): 0], [series("up", "blog"): 0]] {
                let fired = try await Promtool.alerts(after: [.held(scrape(both)), .held(scrape(shop.merging(blog) { $1 }))])
                #expect(
                    fired["KingbusNoLeader"]?.contains("blog: The cluster has no leader") == true
                        && fired["KingbusNoLeader"]?.contains("shop") == false
                )
            }
            // Prometheus renames the label if the targets have it, too.
            let renamed = both.merging([series("kingbus_leader", "blog"): 0]) { $1 }.map { name, value in
                (name.replacing(",cluster=", with: ",cluster=\"prod\",exported_cluster="), value)
            }
            let leaderless = try await Promtool.alerts(after: [.held(scrape(Dictionary(uniqueKeysWithValues: renamed)))])
            #expect(leaderless["KingbusNoLeader"]?.contains("blog: The cluster has no leader") == true)
            let changes = [
                reader: 0.0, series("kingbus_primary_epoch", "shop"): 2, series("kingbus_alerts", "shop", #",code="primary_stuck""#): 1,
            ]
            let fired = try await Promtool.alerts(after: [.held(scrape(both)), .held(scrape(both.merging(changes) { $1 }), minutes: 15)])
            #expect(fired.keys.sorted() == ["KingbusCannotWrite", "KingbusPrimaryReplaced"])
        }

        @Test("an upstream that is stopped is reported")
        func upstreamStops() async throws {
            let servers = try Site.current
            let healthy = try await servers.settleAlerts()
            try await servers.cluster.control("upstream", "stop", "--yes")
            try await servers.wait(for: ["KingbusNotReading"], since: healthy)
            try await servers.cluster.control("upstream", "start")
        }

        @Test("a drill that fails is reported, and one that passes is not")
        func drillFails() async throws {
            let servers = try Site.current
            let healthy = try await servers.settleAlerts()
            let node = try await servers.cluster.waitForLeader()
            try await node.change("PUT", "/v1/drill", #"{"passed":false,"backup":"b","reason":"a row differs"}"#)
            try await servers.wait(for: ["KingbusNotRecoverable", "KingbusNeedsAttention"], since: healthy)
            let gtids = try await node.report().executedGTIDSet
            let sets = #""backup_gtid_set":"\#(gtids)","restored_gtid_set":"\#(gtids)""#
            try await node.change("PUT", "/v1/drill", #"{"passed":true,"backup":"b","backup_time":1,"seconds":1,\#(sets)}"#)
            try await servers.settleAlerts()
            #expect(try await Promtool.problems(ofMetrics: try await node.metrics()) == "")
            try await node.change("DELETE", "/v1/drill")
        }

        @Test("disks of a majority that stand still are reported as slow, with the commits, and with the events that wait for them")
        func disksAreSlow() async throws {
            let servers = try Site.current
            try await servers.settleAlerts()
            let followers = servers.cluster.others(than: try await servers.cluster.waitForLeader().name)
            let slow: Set = ["KingbusSlowDisk", "KingbusSlowCommits"]
            var before = await Scrape(of: servers.cluster.nodes)
            // A busy machine may be slow by itself.
            try await eventually("quick commits") {
                before = await Scrape(of: servers.cluster.nodes)
                try await servers.write(rows: 1, secondsAgo: 0)
                let after = await Scrape(of: servers.cluster.nodes)
                return try await slow.isDisjoint(with: Promtool.alerts(after: [.repeated(before, after)]).keys)
            }

            before = await Scrape(of: servers.cluster.nodes)
            for node in followers { try servers.disk.begin(node.name) }
            try await servers.write(rows: 1, secondsAgo: 0)
            // The waiting row gets older between the two scrapes, so the lag grows until the rule fires.
            let first = await Scrape(of: servers.cluster.nodes)
            try await eventually("the events that wait to be reported") {
                let second = await Scrape(of: servers.cluster.nodes)
                return try await Promtool.alerts(after: [.repeated(first, second, minutes: 120)])["KingbusBehindPrimary"] != nil
            }
            // This is the length of the fault, not a wait for a result: the rule calls a commit slow if it takes more than half a second.
            try await Task.sleep(for: .milliseconds(600))
            for node in followers { try servers.disk.end(node.name) }
            let executed = try await servers.primary.executedGTIDSet()
            for node in servers.cluster.nodes { try await node.waitToReport("the commit") { $0.executedGTIDSet == executed } }
            let after = await Scrape(of: servers.cluster.nodes)
            let fired = try await Promtool.alerts(after: [.repeated(before, after)])
            #expect(slow.isSubset(of: fired.keys), "\(fired)")
        }

        @Test("a replica that receives slowly is reported, and a consumer only when the log that is kept for it nearly reaches its limit")
        func readersAreBehind() async throws {
            let servers = try Site.current
            let cluster = servers.cluster
            try await cluster.control("consumers", "add", "late")
            let healthy = try await servers.settleAlerts()
            servers["replica"].signal(SIGSTOP)
            // More than the buffers of a connection hold.
            try await servers.write(rows: 24, secondsAgo: 600)
            let behind = try await servers.wait(for: ["KingbusReplicaBehind"], since: healthy)
            #expect(behind["KingbusConsumerBehind"] == nil)

            let scrape = await Scrape(of: cluster.nodes)
            let size = try #require(scrape.samples.first { $0.key.hasPrefix("kingbus_consumer_behind_bytes{") })
            try await cluster.control("consumers", "add", "late", "--hold-bytes", "\(Int(size.value * 1.05))")
            #expect(try await Promtool.alerts(after: [.held(await Scrape(of: cluster.nodes))])["KingbusConsumerBehind"] == nil)
            try await cluster.control("retention", "set", "--retain-bytes", "1MiB", "--yes")
            try await servers.wait(for: ["KingbusConsumerBehind"], since: healthy)

            servers["replica"].signal(SIGCONT)
            try await cluster.control("consumers", "remove", "late", "--yes")
            try await cluster.control("retention", "set", "--retain-bytes", "none")
        }

        @Test("five changes of the leader within an hour are reported, and four are not")
        func leaderChanges() async throws {
            let servers = try Site.current
            let cluster = servers.cluster
            let healthy = try await servers.settleAlerts()
            var hour = [Promtool.Stretch.held(healthy, minutes: 60)]
            var changes = 0.0
            // On a busy machine a change may cause another one.
            for _ in 1...20 where changes < 5 {
                let former = try await cluster.waitForLeader().name
                let next = cluster.others(than: former)[0]
                try await cluster.transferLeadership(to: next.name)
                try await next.waitToReport("that it leads") { $0.leader == next.name }
                let now = await Scrape(of: cluster.nodes)
                hour.append(.held(now, minutes: 5))
                changes = cluster.nodes.map { now.leaderChanges(at: $0.name) - healthy.leaderChanges(at: $0.name) }.max() ?? 0
                let fires = try await Promtool.alerts(after: hour)["KingbusLeaderChanges"] != nil
                #expect(fires == (changes > 4), "after \(changes) changes")
            }
            #expect(changes > 4)
        }

        @Test("nodes with different releases are reported after a day")
        func releases() async throws {
            let servers = try Site.current
            let healthy = try await servers.settleAlerts()
            let mixed = healthy.with(release: "0.0.1", at: "n2")
            #expect(try await Promtool.alerts(after: [.held(mixed, minutes: 1500)]).keys.sorted() == ["KingbusMixedReleases"])
        }

        @Test("a member that the leader hears, but cannot connect to, is reported")
        func memberIsOneWay() async throws {
            let servers = try Site.current
            let cluster = servers.cluster
            let healthy = try await servers.settleAlerts()
            let leader = try await cluster.waitForLeader()
            let port = FreePort.next()
            let link = try Link(to: port)
            let flags = ["--join", leader.adminURL, "--secret-file", cluster.secretFile, "--peer-advertise", "127.0.0.1:\(link.port)"]
            let member = try NodeProcess("n4", upstreamPort: nil, as: .init(), peerPort: port, flags: flags)
            try await member.start()
            link.stop()
            try await leader.waitToReport("the member") { $0.alerts.contains { $0.code == "member_one_way" } }
            try await servers.wait(for: ["KingbusNeedsAttention"], since: healthy)
            try await cluster.control("members", "remove", member.name, "--yes")
            await member.kill()
        }
    }
}
