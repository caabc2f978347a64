import TestSupport
import Testing

/// The suites that start servers are extensions of this one. Only a few suites run at the same time, and each runs its tests one after the other. So
/// the machine is about equally busy during each test, and the same deadlines fit all.
@Suite(.fewAtATime) enum IntegrationTests {}

/// Lets a suite begin when fewer than ``Turns/count`` others run. The quick run leaves it out.
struct TurnTrait: SuiteTrait, TestTrait, TestScoping {
    let isRecursive = true

    func prepare(for test: Test) async throws {
        try await ConditionTrait.enabled(if: runsAllTests, "scripts/test runs the tests with servers").prepare(for: test)
    }

    func scopeProvider(for test: Test, testCase: Test.Case?) -> TurnTrait? {
        // The suite that contains the others gets no turn. It would keep the turn until all others have ended.
        test.isSuite && test.name != "\(IntegrationTests.self)" ? self : nil
    }

    func provideScope(for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void) async throws {
        await Turns.shared.take(test.name)
        let result: Result<Void, any Error>
        do { result = .success(try await function()) } catch { result = .failure(error) }
        await Turns.shared.giveBack()
        try result.get()
    }
}

extension Trait where Self == TurnTrait {
    static var fewAtATime: Self { TurnTrait() }
}

/// Gives out turns: first to the suites that take longest, since one that began last would run alone at the end.
private actor Turns {
    /// Servers mostly wait, so this many suites keep two processors busy.
    static let count = 4
    static let shared = Turns()

    /// The longest first.
    private static let longest = (isLongRun ? longestOfLongRun : []) + longestOfNormalRun
    private static let longestOfLongRun: [Any.Type] = [
        IntegrationTests.LongFailover.self, IntegrationTests.ClusterFaults.self,
        IntegrationTests.RandomFlashback.self,
        IntegrationTests.LongRestore.self, IntegrationTests.KilledNodes.self, IntegrationTests.SemiSync.self,
        IntegrationTests.LiveRepair.self, IntegrationTests.AlteredFlashback.self,
    ]
    /// Nodes need processor time even while they wait, so five sites at once hardly advance. Suites without nodes run beside the two lives.
    private static let longestOfNormalRun: [Any.Type] = [
        IntegrationTests.SiteYear.self, IntegrationTests.FlashbackApply.self, InspectSQLTests.self, InspectServerTests.self,
        IntegrationTests.Flashback.self, IntegrationTests.RandomFlashback.self, IntegrationTests.FlashbackValues.self,
        IntegrationTests.AlteredFlashback.self, IntegrationTests.RepairOfApplications.self, IntegrationTests.Fencing.self,
        IntegrationTests.ThreeNodes.self, IntegrationTests.Restore.self, IntegrationTests.Failover.self,
        IntegrationTests.RestoreHabits.self, IntegrationTests.OlderReleases.self, IntegrationTests.ClusterFaults.self,
        IntegrationTests.Clients.self, IntegrationTests.Traffic.self, IntegrationTests.Retention.self,
        IntegrationTests.UpstreamCandidates.self, IntegrationTests.NetworkFaults.self, IntegrationTests.FullDisks.self,
    ]

    private var free = count
    private var waiting: [(rank: Int, continuation: CheckedContinuation<Void, Never>)] = []

    /// - Parameter suite: the name of its type.
    func take(_ suite: String) async {
        // Nearly all suites ask for a turn when the tests begin. This pause lets all of them ask before the first one gets a turn.
        Task {
            try? await Task.sleep(for: .milliseconds(500))
            giveOut()
        }
        let rank = Self.longest.firstIndex { "\($0)" == suite } ?? Self.longest.count
        await withCheckedContinuation { waiting.append((rank, $0)) }
    }

    func giveBack() {
        free += 1
        giveOut()
    }

    private func giveOut() {
        while free > 0, let next = waiting.indices.min(by: { waiting[$0].rank < waiting[$1].rank }) {
            free -= 1
            waiting.remove(at: next).continuation.resume()
        }
    }
}
