import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// The data directory of one node has damaged, truncated or missing files, or is an old copy. The other nodes have intact data.
    @Suite("Damaged logs of three nodes", .serialized) struct ClusterRepair {
        private func start() async throws -> Site {
            let servers = try await Site([("primary", MySQLServer.quickOptions)], flags: ["--segment-size", "1MiB"])
                .start(after: "CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY AUTO_INCREMENT, note TEXT)")
            try await servers.fill(15)
            try await servers.settle(allowsAlerts: false)
            try #require(try servers.node.segmentFiles.count > 4)
            return servers
        }

        @Test("a flipped bit in an old file of a follower, and of the leader, is replaced once a reader has met it")
        func flippedBit() async throws {
            let servers = try await start()
            let leader = try await servers.cluster.waitForLeader()
            // A node that gives a copy checks its own file soon after, so each node gets its damage in another segment.
            for (node, place) in [(try #require(servers.cluster.others(than: leader.name).first), 2), (leader, 3)] {
                let path = try node.segmentFiles[place]
                // Otherwise the node could meet the damage before the reader does.
                let index = path.replacing("/segments/", with: "/index/").replacing(".binlog", with: ".index")
                try await eventually("\(node.name) to index \(path)") { FileManager.default.fileExists(atPath: index) }
                let intact = try TrafficEvent.all(in: path).count
                try FileManager.default.damage(path, flipping: 0x10)

                // The node ends the dump at the damaged place. So mysqlbinlog fails; a replica would connect again.
                let copies = try TemporaryFolder("copies")
                await #expect(throws: CommandFailed.self) {
                    try await Mysqlbinlog.copy(fromPort: node.mysqlPort, startingAt: "binlog.000001", to: copies.path)
                }

                try await eventually("\(node.name) to replace \(path)") { !node.errorLines(with: "was replaced").isEmpty }
                #expect(try TrafficEvent.all(in: path).count == intact)
                try await servers.settle(allowsAlerts: false)
                try await Mysqlbinlog.copy(fromPort: node.mysqlPort, startingAt: "binlog.000001", to: copies.path)
            }
            try await servers.fill(1)
            try await servers.expectAgreement()
        }

        @Test("old files that are cut, missing, or rotten at their beginning are replaced before the node takes part")
        func damagedStart() async throws {
            let servers = try await start()
            let leader = try await servers.cluster.waitForLeader()
            let node = try #require(servers.cluster.others(than: leader.name).first)
            try await node.stop()
            let files = try node.segmentFiles
            try FileManager.default.removeItem(atPath: files[0])
            let handle = try FileHandle(forUpdating: URL(filePath: files[1]))
            try handle.truncate(atOffset: 5000)
            try handle.write(contentsOf: [0])
            try handle.close()
            try Data([1, 2, 3]).write(to: URL(filePath: files[2]))
            try await servers.fill(1)

            // The other nodes are paused, so no member can send a copy. The node waits, and does not take part in the cluster.
            let others = servers.cluster.others(than: node.name)
            for other in others { servers.cluster.pause(other.name) }
            let process = try node.launch()
            try await eventually("\(node.name) to wait for a copy") {
                !node.errorLines(with: "no member can provide a copy of the segment yet").isEmpty
            }
            for other in others { servers.cluster.resume(other.name) }

            try await node.waitUntilReady(process)
            try await servers.expectAgreement()
        }

        @Test("an old copy of a data directory is refused with the way back, which works")
        func restoredCopy() async throws {
            let servers = try await start()
            let cluster = servers.cluster
            let leader = try await cluster.waitForLeader()
            let node = try #require(cluster.others(than: leader.name).first)
            try await node.stop()
            let copy = node.folder.path("copy")
            try FileManager.default.copyItem(atPath: node.dataDirectory, toPath: copy)
            try await node.start()
            try await servers.fill(1)
            try await servers.settle(allowsAlerts: false)
            // The members report their index to each other once a second.
            let kept = try await node.report().appliedIndex
            try await eventually("the others to have heard of entry \(kept)") {
                for other in cluster.others(than: node.name) where try await other.heardIndex(of: node.name) < kept { return false }
                return true
            }
            await node.kill()
            try cluster.wipe(node.name)
            try FileManager.default.moveItem(atPath: copy, toPath: node.dataDirectory)
            // The other nodes have stored the index, so they still know it after a restart.
            for other in cluster.others(than: node.name) {
                try await other.stop()
                try await other.start()
            }

            let (status, lines) = try await node.startInVain()

            #expect(status == .code(65))
            #expect(try await node.startInVain().status == .code(65))
            let last = try #require(lines.last)
            #expect(last.contains("is an outdated copy"), "\(lines)")
            let remedy = ["kingbus-ctl members remove \(node.name)", "kingbus-ctl members add \(node.name) 127.0.0.1:\(node.peerPort)"]
            for command in remedy { #expect(last.contains(command), "\(last)") }

            await node.kill()
            try cluster.wipe(node.name)
            let process = try node.launch()
            try await cluster.control("members", "remove", node.name, "--yes")
            // The node is starting.
            try await cluster.insist(["members", "add", node.name, "127.0.0.1:\(node.peerPort)"], after: ["node_unreachable"])
            try await node.waitUntilReady(process)
            try await servers.expectAgreement()
        }
    }
}

extension NodeProcess {
    /// The applied index that the member `name` has reported to this node.
    fileprivate func heardIndex(of name: String) async throws -> UInt64 {
        struct Report: Decodable {
            struct Member: Decodable {
                var name: String
                var applied_index: UInt64?
            }
            var members: [Member]
        }
        let report = try JSONDecoder().decode(Report.self, from: try await get("/v1/status").body)
        return report.members.first { $0.name == name }?.applied_index ?? 0
    }
}

extension Site {
    fileprivate func fill(_ rounds: Int) async throws {
        for _ in 0..<rounds {
            try await primary.execute(String(repeating: "INSERT INTO shop.t (note) VALUES (REPEAT('n', 20000));\n", count: 20))
        }
    }

    /// Expects the same files on all nodes, and that kingbus-ctl confirms this.
    fileprivate func expectAgreement() async throws {
        try await settle(allowsAlerts: false)
        try await cluster.expectEqualEntries()
        let agreement = try await cluster.control("verify")
        // The names before this text are not compared, because their order changes if a member was added again.
        #expect(agreement.contains(" agree up to entry"), "\(agreement)")
    }
}
