import Foundation
import Synchronization
import Testing

extension IntegrationTests {
    /// Random faults of hosts that close no connection, with locks and operators at the same time.
    @Suite("Random silence", .enabled(if: isLongRun), .needsNamespaces, .needsHAProxy) struct RandomSilence {
        /// A site is replaced before it reaches the 60 automatic changes that an hour allows.
        private static let lastEpoch: UInt64 = 50

        private final class Seeds: Sendable {
            let left = Mutex(randomSeeds(longRunCount: 30)[...])
        }

        @Test(
            "only the primary reports commits, no row that was reported or read is lost, and writes come back or an alert names the cause")
        func random() async throws {
            let seeds = Seeds()
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0..<parallelPlans { group.addTask { try await Self.work(through: seeds) } }
                try await group.waitForAll()
            }
        }

        /// Runs plans at one site, as long as it ends healthy.
        private static func work(through seeds: Seeds) async throws {
            var last: SilenceStage?
            while let seed = seeds.left.withLock({ $0.popFirst() }) {
                let stage = if let last { last } else { try await SilenceStage() }
                let isHealthy = try await run(SilencePlan(seed: seed), on: stage)
                last = isHealthy && stage.watch.epoch < lastEpoch ? stage : nil
                if last == nil { await stage.site.stop() }
            }
            await last?.site.stop()
        }

        /// Prints a line for the plan, and records a broken rule as an issue.
        ///
        /// - Returns: whether the site is healthy again.
        private static func run(_ plan: SilencePlan, on stage: SilenceStage) async throws -> Bool {
            let (site, began) = (stage.site, ContinuousClock.now)
            func print(_ result: String) {
                let line = "seed \(plan.seed) (\(began.duration(to: .now).components.seconds) s): \(result) | \(plan)\n"
                FileHandle.standardOutput.write(Data(line.utf8))
            }
            _ = site.journal.takeLines()
            do {
                print("ok, \(try await SilenceRun(plan, on: stage).run())")
                return try await stage.held().isEmpty
            } catch {
                print("FAILED, \("\(error)".prefix(1000))")
                let folder = FileManager.default.temporaryDirectory.appending(path: "kingbus-silence/\(plan.seed)").path(
                    percentEncoded: false)
                if let servers = try? await site.get("/v1/servers").body { site.note(String(decoding: servers, as: UTF8.self)) }
                try site.saveLogs(in: folder)
                try stage.balancer.log.write(toFile: "\(folder)/haproxy.log", atomically: false, encoding: .utf8)
                let story = site.journal.takeLines().joined(separator: "\n")
                Issue.record("seed \(plan.seed): \(error)\n\(story)\n\(site.cluster.logs)\nall logs are in \(folder)")
                return false
            }
        }
    }
}
