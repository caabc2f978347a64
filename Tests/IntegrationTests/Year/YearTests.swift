import Foundation
import Testing

extension IntegrationTests {
    /// Random habits, settings, jobs and faults on real servers of each release.
    ///
    /// Each seed gives a site its ``Habit``s, server settings and ``Tuning``s, and a life: `apply`, episodes, and `leave`. An episode has a
    /// job of one of two operators, one or two faults, or both. The operator knows no plan, and runs the commands of alerts in a shell. The
    /// application uses the proxy, and these rules must hold for it:
    ///
    /// 1. Nothing is lost. Each confirmed commit is on every server, no row that was read vanishes, and all servers have equal rows. Only
    ///    ``Excuses`` let the operator repeat the commits of a held server.
    /// 2. If no commit ends for 10 seconds while a quorum of the nodes runs, an alert names the cause.
    /// 3. Commits survive a fault that comes as soon as `healthy` is printed.
    /// 4. After a repair or a restore that exits with code 0, each row is as before the incident, and keeps the application's later
    ///    changes.
    /// 5. If a quorum of the nodes and one sound server remain, writes return by themselves or by the command in a hint. A failover must
    ///    not demand `--force` unless a confirmed commit is at risk.
    /// 6. A visitor's request fails only between the start of a fault and the next `healthy`. A changed server setting, an operator's
    ///    mistake, a switchover, a bypass and a restart of the proxy count as faults. A ``Workload`` does not.
    /// 7. The row comparison reports no table whose rows are equal.
    @Suite("A site's year", .needsNamespaces) struct SiteYear {
        /// Those of the normal run, whose lives are short.
        private static let ordinarySeeds: [UInt64] = [11, 19]

        @Test("nothing is lost, no request fails without a fault, each pause has a name, healthy is true, and so is the exit code 0")
        func lives() async throws {
            let installed = try await LifePlan.installedReleases()
            let seeds = randomSeeds(longRunCount: 20, ordinary: Self.ordinarySeeds)
            let parts = ProcessInfo.processInfo.environment["KINGBUS_PARTS"]?.split(separator: ",").compactMap { Int($0) }
            let plans = seeds.map { LifePlan(seed: $0, installed: installed, episodes: seeds == Self.ordinarySeeds ? 3 : 5) }
                .map { $0.keeping(parts ?? $0.parts) }
            await Lives.run(plans, shortens: parts == nil)
            let counts = Habit.allCases.map { habit in "\(habit) \(plans.count { $0.has(habit) })" }
            let jobs = LifeJob.allCases.map { job in "\(job) \(plans.flatMap(\.episodes).count { $0.job == job })" }
            print("habits: \(counts.joined(separator: ", "))\njobs: \(jobs.joined(separator: ", "))")
        }
    }
}

/// Runs plans, prints a line for each, and records each violation as an issue. The logs of a failed life stay in the temporary folder.
enum Lives {
    /// The most lives that are spent on shortening one that has failed.
    private static let shortenings = ProcessInfo.processInfo.environment["KINGBUS_SHORTEN"].flatMap { Int($0) } ?? 8

    static func run(_ plans: [LifePlan], shortens: Bool) async {
        await withTaskGroup(of: Void.self) { group in
            for (index, plan) in plans.enumerated() {
                if index >= parallelPlans { await group.next() }
                group.addTask { await run(plan, shortens: shortens) }
            }
        }
    }

    static func run(_ plan: LifePlan, shortens: Bool) async {
        let folder = FileManager.default.temporaryDirectory.appending(path: "kingbus-year/\(plan.name.replacing(" ", with: "-"))")
        let (began, logs) = (ContinuousClock.now, folder.path(percentEncoded: false))
        if plan.cutsPower, await !LoopDisk.isPermitted() { return leaveOut(plan.name, because: "its power cut needs loop devices") }
        if plan.has(.regions), !LongLink.isPermitted { return leaveOut(plan.name, because: "its regions need /dev/net/tun") }
        say("\(plan.name): \(plan)")
        let outcome = await Life.live(plan, logs: logs)
        let result = outcome.violations.isEmpty ? "ok" : "FAILED \(outcome.violations.map { "\($0)".prefix(700) })"
        say(
            "\(plan.name) (\(began.duration(to: .now).components.seconds) s, \(outcome.commits) commits, \(outcome.passes) passes): \(result); hints followed: \(outcome.followed)"
        )
        for alarm in outcome.trueAlarms { say("\(plan.name): a true alarm: \(alarm)") }
        for violation in outcome.violations { Issue.record("\(plan.name): \(violation); the logs are in \(logs)") }
        guard shortens, shortenings > 0, let kind = outcome.violations.first?.kind else { return }
        let parts = await plan.partsNeeded(tries: shortenings) { await Life.live($0, logs: logs + "-short").violations.first?.kind == kind }
        say("\(plan.name) also fails with KINGBUS_PARTS=\(parts.map(String.init).joined(separator: ",")): \(plan.keeping(parts))")
    }
}

@Suite("Plans of lives") struct LifePlanTests {
    private static func plan(_ seed: UInt64) -> LifePlan { LifePlan(seed: seed, installed: LifePlan.releases, episodes: 5) }

    @Test("sixty seeds have each habit and each job")
    func variety() {
        let plans = (1...60).map(Self.plan)
        #expect(Set(plans.flatMap(\.habits)) == Set(Habit.allCases))
        #expect(Set(plans.flatMap(\.episodes).compactMap(\.job)) == Set(LifeJob.allCases))
    }

    @Test("each combination of a tuning, a workload and a fault that has caused an outage is in a tenth of the lives or more")
    func combinations() {
        let plans = (1...500).map(Self.plan)
        func share(_ matches: (LifePlan, LifePlan.Episode) -> Bool) -> Double {
            Double(plans.count { plan in plan.episodes.contains { matches(plan, $0) } }) / Double(plans.count)
        }
        func endsPrimary(_ episode: LifePlan.Episode, by faults: LifeFault...) -> Bool {
            episode.events.count == 1 && faults.contains(episode.events[0].fault) && episode.events[0].milliseconds == nil
        }
        #expect(share { $0.detectionTime > .seconds(8) && !$0.hasManualFailover && endsPrimary($1, by: .shutDown(0)) } >= 0.1)
        #expect(share { $0.hasManualFailover && endsPrimary($1, by: .shutDown(0)) } >= 0.1)
        #expect(share { $0.tunings.contains(.targetLag("10s")) && $0.maxConnections == 151 && $1.workloads.contains(.batch) } >= 0.1)
        #expect(
            share { $0.servers == 2 && $1.workloads.contains([.report, .backup]) && endsPrimary($1, by: .kill(0), .shutDown(0)) } >= 0.1)
    }

    @Test("a failed plan is shortened to the parts that it needs")
    func shortening() async throws {
        let plan = Self.plan(1)
        let (habit, job) = (try #require(plan.habits.first), try #require(plan.episodes.compactMap(\.job).last))
        let parts = await plan.partsNeeded(tries: 100) { $0.has(habit) && $0.episodes.contains { $0.job == job } }
        let short = plan.keeping(parts)
        #expect(parts.count == 2 && short.habits == [habit] && short.episodes.map(\.job) == [job])
    }
}
