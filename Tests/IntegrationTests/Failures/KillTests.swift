import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// `kill -9` under traffic. No transaction may be lost or repeated, and nobody may have to intervene.
    @Suite("Killed nodes", .serialized) struct KilledNodes {
        @Test(
            "a node killed at random moments, also inside big transactions, loses nothing, repeats nothing and leaves files that stock tools read"
        )
        func killedUnderTraffic() async throws {
            let plan = KillPlan.make()
            print("kill -9: KINGBUS_SEED=\(plan.seed), \(plan.moments.count) kills, big transactions of \(plan.bigBytes >> 20) MiB")
            let site = try await Site(
                [("primary", ["--binlog-expire-logs-seconds=0"]), ("replica", ["--super-read-only=ON"])], nodes: 1, isStandalone: true,
                flags: ["--segment-size", "16MiB"]
            ).start()
            let (primary, replica, node) = (site.primary, site.replicas[0], site.node)
            try await replica.replicate(fromPort: node.mysqlPort)
            let client = try await site.mixedClient(seed: plan.seed)
            let began = ContinuousClock.now

            let killsInside = try await client.write {
                let inside = try await carryOut(plan, on: node, primary, replica)
                try await site.cluster.waitUntilAllAreReady()
                try await primary.execute("INSERT INTO kills.keyless VALUES (0, 'after all kills')")
                return inside
            }

            let stopped = ContinuousClock.now
            let written = client.reported.count * Site.mixedBatchRows
            #expect(written >= plan.moments.count * (isLongRun ? 100 : 10), "the kills have met too little traffic")
            let executed = try await primary.executedGTIDSet()
            try await replica.waitToApply(executed, within: .seconds(300))
            let caughtUp = ContinuousClock.now
            try #require(try await replica.replicationProblems() == [])
            let checksums = try await primary.tableChecksums("kills")
            #expect(checksums.count == 3)
            #expect(try await replica.executedGTIDSet() == executed)
            #expect(try await replica.tableChecksums("kills") == checksums)
            #expect(try await node.report().executedGTIDSet == executed)
            #expect(try await node.stop() == .code(0))

            let segments = try node.segmentFiles
            try await Mysqlbinlog.decode(segments, options: ["--verify-binlog-checksum"], output: "/dev/null")
            let rebuilt = try await MySQLServer.start("rebuilt", options: MySQLServer.quickOptions)
            try await Mysqlbinlog.replay(segments, into: rebuilt)
            #expect(try await rebuilt.tableChecksums("kills") == checksums)
            #expect(try await rebuilt.executedGTIDSet() == executed)

            let aborted = node.errors.split(separator: "\n").count { $0.contains("only partly received from the upstream") }
            #expect(killsInside == 0 || aborted > 0, "no kill hit a transaction that was half in the log")
            let transactions = executed.split(separator: "-").last.map(String.init) ?? executed
            let rows = try await primary.query("SELECT COUNT(*) FROM kills.numbered UNION ALL SELECT COUNT(*) FROM kills.big").flatMap {
                $0
            }
            print(
                """
                kill -9: \(plan.moments.count) kills in \(stopped - began), \(killsInside) of them inside a big transaction, \
                \(aborted) transactions aborted in the log; \(transactions) transactions, \(rows.joined(separator: " numbered and ")) big rows, \
                \(segments.count) segments of \(try node.segmentBytes >> 20) MiB; the replica was there \(caughtUp - stopped) after the last commit
                """)
        }

        /// Kills the node as planned and starts it again each time; returns how many kills were inside a big transaction.
        ///
        /// Does not kill the node while the replica receives a big XA transaction. Because of MySQL's bug 87385, that would stop the replica, as it
        /// would with a MySQL source. On a busy machine the transaction can be complete before a kill, so the replica receives nothing meanwhile.
        private func carryOut(_ plan: KillPlan, on node: NodeProcess, _ primary: MySQLServer, _ replica: MySQLServer) async throws -> Int {
            var committing: Task<Void, any Error>?
            var current: BigTransaction?
            var inside = 0
            func finishXA() async throws {
                guard current?.isXA == true else { return }
                try await committing?.value
                try await replica.execute("START REPLICA IO_THREAD")
                try await replica.waitToApply(try await primary.executedGTIDSet(), within: .seconds(300))
                current = nil
            }
            for moment in plan.moments {
                var wholeBytes: UInt64?
                switch moment {
                case .after(let life):
                    try await finishXA()
                    try await Task.sleep(for: life)
                case .inside(let transaction, let bytes):
                    if current?.number != transaction.number {
                        try await finishXA()
                        if transaction.isXA { try await replica.execute("STOP REPLICA IO_THREAD") }
                    }
                    let before = try node.segmentBytes
                    if current?.number != transaction.number {
                        current = transaction
                        committing = Task { try await primary.execute(transaction.sql, within: .seconds(600)) }
                    }
                    try await node.waitToStore(bytes: before + bytes)
                    wholeBytes = before + UInt64(plan.bigBytes)
                }
                await node.kill()
                // On a busy machine the whole transaction may have been stored before the kill.
                if let wholeBytes, try node.segmentBytes < wholeBytes { inside += 1 }
                try node.launch()
                if current?.isXA != true { try #require(try await replica.replicationProblems() == []) }
            }
            try await finishXA()
            try await committing?.value
            return inside
        }
    }
}
