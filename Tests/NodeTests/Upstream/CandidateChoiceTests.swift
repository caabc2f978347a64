import Common
import LogFormat
import NIOCore
import Testing

@testable import NodeUpstream

/// Which candidate the node connects to next, after events at given times.
@Suite struct CandidateChoiceTests {
    private static let away = UpstreamFailure.retry(.upstreamUnreachable, "a is away")
    private static let blocked = UpstreamFailure.blocked(.upstreamGTIDMode, "b has no GTIDs", hint: "")
    private static let barred = UpstreamFailure.barred(.upstreamErrant, "c was restored", hint: "")
    private static let refused = UpstreamFailure.refused(.upstreamSameServerUUID, "d has another replica like us", hint: "")

    private static func full(isBeforeGreeting: Bool) -> UpstreamFailure {
        var failure = UpstreamFailure.retry(.upstreamTooManyConnections, "e is full")
        failure.isBeforeGreeting = isBeforeGreeting
        return failure
    }

    private func at(_ milliseconds: Int64) -> NIODeadline { .uptimeNanoseconds(1_000_000_000) + .milliseconds(milliseconds) }

    enum Input {
        case ended(Int, UpstreamFailure, CandidateChoice.Progress)
        case served(Int)
        case left
        case takenBack(Int)
    }

    struct Row: CustomTestStringConvertible, Sendable {
        var testDescription: String
        var count: Int
        /// With the time in milliseconds.
        var inputs: [(Int64, Input)]
        var queriedAt: Int64
        /// Nil if the node waits.
        var candidate: Int?
    }

    /// The same twenty times, all at once.
    private static func often(_ inputs: Input...) -> [(Int64, Input)] { (0..<20).flatMap { _ in inputs.map { (0, $0) } } }

    private static let rows: [Row] = [
        Row(testDescription: "the first is first", count: 2, inputs: [], queriedAt: 0, candidate: 0),
        Row(
            testDescription: "one that is away is passed over", count: 2, inputs: [(0, .ended(0, away, .none))], queriedAt: 0, candidate: 1),
        Row(
            testDescription: "a lost connection is made again, and not to the next", count: 2,
            inputs: [(0, .served(0)), (0, .ended(0, away, .served))], queriedAt: 0, candidate: nil),
        Row(
            testDescription: "and soon", count: 2, inputs: [(0, .served(0)), (0, .ended(0, away, .served))], queriedAt: 100, candidate: 0),
        Row(
            testDescription: "a later one that was lost is connected to again, and not the first, which may be an old primary", count: 2,
            inputs: [(0, .ended(0, away, .none)), (0, .served(1)), (9000, .ended(1, away, .served))], queriedAt: 9100, candidate: 1),
        Row(
            testDescription: "and the first comes next if it does not answer", count: 2,
            inputs: [(0, .ended(0, away, .none)), (0, .served(1)), (9000, .ended(1, away, .served)), (9100, .ended(1, away, .none))],
            queriedAt: 9100, candidate: 0),
        Row(
            testDescription: "a connection that is lost before anything came is made again once", count: 2,
            inputs: [(0, .ended(0, away, .begun))], queriedAt: 100, candidate: 0),
        Row(
            testDescription: "and not twice", count: 2, inputs: [(0, .ended(0, away, .begun)), (100, .ended(0, away, .begun))],
            queriedAt: 100,
            candidate: 1),
        Row(
            testDescription: "with nobody left it waits", count: 2, inputs: [(0, .ended(0, away, .none)), (0, .ended(1, blocked, .none))],
            queriedAt: 50, candidate: nil),
        Row(
            testDescription: "and begins with the first again", count: 2,
            inputs: [(0, .ended(0, away, .none)), (0, .ended(1, blocked, .none))], queriedAt: 100, candidate: 0),
        Row(
            testDescription: "one that a person must see to is tried again by itself", count: 1,
            inputs: often(.ended(0, blocked, .none)), queriedAt: 5000, candidate: 0),
        Row(
            testDescription: "one that refuses is asked once a minute in the end", count: 1,
            inputs: often(.ended(0, refused, .none)), queriedAt: 59_000, candidate: nil),
        Row(
            testDescription: "also if it serves in between", count: 1,
            inputs: often(.served(0), .ended(0, refused, .served)), queriedAt: 59_000, candidate: nil
        ),
        Row(
            testDescription: "one that Kingbus has left itself keeps its turn", count: 2, inputs: [(0, .left)], queriedAt: 100, candidate: 0
        ),
        Row(
            testDescription: "one that is full is tried again before the next", count: 2,
            inputs: [(0, .ended(0, full(isBeforeGreeting: true), .none))], queriedAt: 250, candidate: 0),
        Row(
            testDescription: "but not forever", count: 2, inputs: often(.ended(0, full(isBeforeGreeting: true), .none)), queriedAt: 250,
            candidate: 1),
        Row(
            testDescription: "one that stays full is tried four times a second", count: 1,
            inputs: often(.ended(0, full(isBeforeGreeting: true), .none)), queriedAt: 250, candidate: 0),
        Row(
            testDescription: "unless each attempt is a failed login", count: 1,
            inputs: often(.ended(0, full(isBeforeGreeting: false), .none)), queriedAt: 4000, candidate: nil),
        Row(
            testDescription: "one that is taken back is next", count: 2,
            inputs: [(0, .ended(0, away, .none)), (0, .served(1)), (9000, .takenBack(0)), (9000, .left)], queriedAt: 9100, candidate: 0),
        Row(
            testDescription: "one that is taken back and does not serve is left alone for longer each time", count: 2,
            inputs: often(.takenBack(0), .ended(0, away, .none)), queriedAt: 59_000, candidate: 1),
    ]

    @Test(arguments: rows) func `the next candidate follows from what happened`(row: Row) {
        var choice = CandidateChoice(count: row.count)
        for (time, input) in row.inputs {
            switch input {
            case .ended(let index, let failure, let progress): choice.recordFailure(index, failure, after: progress, at: at(time))
            case .served(let index): choice.recordServing(index, at: at(time))
            case .left: choice.recordOwnDisconnect(at: at(time))
            case .takenBack(let index): choice.failBack(index, at: at(time))
            }
        }
        switch choice.next(at: at(row.queriedAt)) {
        case .connect(let candidate): #expect(candidate == row.candidate)
        case .wait(let time):
            #expect(row.candidate == nil)
            #expect(time > at(row.queriedAt))
        }
    }

    @Test func `it is blocked only if no candidate is left that could come by itself, and names them all`() {
        var choice = CandidateChoice(count: 2)
        choice.recordFailure(0, Self.blocked, after: .none, at: at(0))
        #expect(!choice.isBlocked)
        choice.recordFailure(1, Self.away, after: .none, at: at(0))
        #expect(!choice.isBlocked)
        choice.recordFailure(1, Self.barred, after: .none, at: at(0))
        #expect(choice.isBlocked)
        #expect(choice.failures.map(\.code) == ["gtid_mode", "errant"])
        #expect(UpstreamFailure.joining(choice.failures)?.message == "b has no GTIDs; c was restored")
    }

    @Test func `a failure is news once`() {
        var choice = CandidateChoice(count: 1)
        var news = [Self.away, Self.away, Self.refused].map { choice.recordFailure(0, $0, after: .none, at: at(0)) }
        choice.recordServing(0, at: at(300))
        news.append(choice.recordFailure(0, Self.refused, after: .none, at: at(400)))
        #expect(news == [true, false, true, true])
    }

    @Test func `while a later candidate serves, what is wrong with an earlier one is told, but not what is wrong with those behind it`() {
        var choice = CandidateChoice(count: 3)
        choice.recordFailure(0, Self.blocked, after: .none, at: at(0))
        choice.recordFailure(2, Self.blocked, after: .none, at: at(0))
        choice.recordServing(1, at: at(0))
        #expect(choice.warnings(whileServing: 1) == [Self.blocked])
        #expect(choice.candidateToProbe(before: 1, at: at(99)) == nil)
        #expect(choice.candidateToProbe(before: 1, at: at(100)) == 0)
        #expect(choice.candidateToProbe(before: 0, at: at(100)) == nil)
    }

    @Test func `an earlier candidate that follows this cluster is as it should be while a later one serves`() {
        var choice = CandidateChoice(count: 2)
        choice.recordFailure(0, .blocked(.upstreamFollows, "a replicates from this cluster", hint: ""), after: .none, at: at(0))
        choice.recordServing(1, at: at(0))
        #expect(choice.warnings(whileServing: 1).isEmpty)
        #expect(choice.failures.map(\.message) == ["a replicates from this cluster"])
    }

    @Test func `an earlier candidate that is behind the server from which it replicates is as it should be, too`() {
        var behind = UpstreamFailure.blocked(.upstreamErrant, "a lacks transactions", hint: "")
        var choice = CandidateChoice(count: 2)
        choice.recordFailure(0, behind, after: .none, at: at(0))
        choice.recordServing(1, at: at(0))
        #expect(choice.warnings(whileServing: 1) == [behind])
        behind.isCatchingUp = true
        choice.recordFailure(0, behind, after: .none, at: at(5000))
        #expect(choice.warnings(whileServing: 1).isEmpty)
    }

    @Test func `the next leader begins with the candidate that the last one used`() {
        #expect(CandidateChoice(count: 2, last: 1).next(at: at(0)) == .connect(1))
        #expect(CandidateChoice(count: 2, last: 2).next(at: at(0)) == .connect(0))
    }

    /// - Parameter isSound: whether it could be used, and may be an old primary.
    @Test(arguments: [false, true]) func `an earlier candidate that a person must see to is looked at less and less often`(isSound: Bool) {
        var choice = CandidateChoice(count: 2)
        choice.recordFailure(0, Self.blocked, after: .none, at: at(0))
        choice.recordServing(1, at: at(0))
        var probes: [Int64] = []
        for second: Int64 in 1...200 where choice.candidateToProbe(before: 1, at: at(second * 1000)) == 0 {
            probes.append(second)
            if !isSound { choice.recordFailure(0, Self.blocked, after: .none, at: at(second * 1000)) }
            choice.recordPassedOver(0, isUsable: isSound, at: at(second * 1000))
        }
        #expect(probes == [1, 6, 16, 36, 76, 136, 196])
        #expect(choice.warnings(whileServing: 1).isEmpty == isSound)
        // Another result may mean that a person is working on the server, so the node looks at it again soon.
        choice.recordFailure(0, Self.away, after: .none, at: at(250_000))
        choice.recordFailure(0, Self.blocked, after: .none, at: at(255_000))
        choice.recordPassedOver(0, isUsable: false, at: at(255_000))
        #expect(choice.candidateToProbe(before: 1, at: at(260_000)) == 0)
    }

    @Test func `a refusal that comes again and again while the server serves stays on show until it has not come for a while`() {
        var choice = CandidateChoice(count: 1)
        choice.recordServing(0, at: at(0))
        choice.recordFailure(0, Self.refused, after: .served, at: at(0))
        choice.recordServing(0, at: at(100))
        #expect(choice.warnings(whileServing: 0).isEmpty)
        choice.recordFailure(0, Self.refused, after: .served, at: at(200))
        choice.recordServing(0, at: at(400))
        #expect(choice.warnings(whileServing: 0) == [Self.refused])
        choice.recordServing(0, at: at(200) + CandidateChoice.refusalMemory)
        #expect(choice.warnings(whileServing: 0).isEmpty)
    }
}
