import Common
import MySQLWire
import Synchronization

@testable import ClusterAPI
@testable import Job
@testable import MySQLClient

/// Answers a job from a recorded run. It opens no socket.
///
/// The job must send the recorded settings and changes, in their order. Between two of these, it may ask its questions in any order, and
/// any number of times. A question gets its recorded answers in turn, and then stays at the last one.
final class Player: NodeStandIn {
    struct Outcome {
        /// Nil if the job has reported success.
        var error: (any Error)?
        /// Whether the connections were cut before the job had sent all that it wanted.
        var isCut = false
        /// Whether the job has sent the change before which the recorded run was killed.
        var hasReachedEnd = false
        /// The first request that does not fit the recording.
        var mismatch: String?
        /// The first recorded setting or change that the job has not sent.
        var omitted: Request?
    }

    private struct State {
        /// The number of the settings and changes that were sent.
        var stepCount = 0
        /// How often each question was asked since the last of these.
        var asked: [Request: Int] = [:]
        /// How many more requests are answered after the last change.
        var remainingCount = Int.max
        var outcome = Outcome()
    }

    /// A job that asks so often waits for something that the recording does not have.
    private static let maxRepetitions = 1000

    private let run: RecordedRun
    private let steps: [Exchange]
    /// The questions before each step, and after the last one.
    private let questions: [[Request: [Answer]]]
    /// The number of the steps up to the last change.
    private let changingStepCount: Int
    private let state = Mutex(State())

    init(_ run: RecordedRun) {
        self.run = run
        steps = run.exchanges.filter { $0.request.kind != .question }
        questions = run.exchanges.split(omittingEmptySubsequences: false) { $0.request.kind != .question }.map {
            Dictionary(grouping: $0, by: \.request).mapValues { $0.map(\.answer) }
        }
        changingStepCount = steps.lastIndex { $0.request.kind == .change }.map { $0 + 1 } ?? 0
    }

    /// Runs the job from its beginning.
    ///
    /// - Parameter requests: all connections are cut after so many requests have followed the last recorded change.
    func play(cutAfter requests: Int = .max) async -> Outcome {
        state.withLock { $0 = State(remainingCount: requests) }
        let provider: ServerStandIns.Provider = { url, _, _ in
            let answer = self.answer(to: Request(login: url))
            guard case .greeting(let version, let id) = answer else { return .failure(answer.error(at: url)) }
            return .success(Connection(serverVersion: version, connectionID: id, url: url, player: self))
        }
        // The cut cancels this task, because a job waits for a lost server for minutes.
        let job = Task {
            try await Deadline.frozenTime.withValue(.now) {
                try await ServerStandIns.provider.withValue(provider) {
                    try await NodeStandIns.current.withValue(self) { try await run.command.run() }
                }
            }
        }
        let result = await job.result
        return state.withLock { state in
            var outcome = state.outcome
            if case .failure(let error) = result { outcome.error = error }
            outcome.omitted = steps.dropFirst(state.stepCount).first?.request
            return outcome
        }
    }

    func response(to method: String, _ url: String, body: [UInt8]?, send: () async throws -> NodeResponse) async throws -> NodeResponse {
        guard case .http(let status, let hasLeader, let body) = answer(to: Request(method, url, body: body)) else {
            throw CancellationError()
        }
        return NodeResponse(status: status, hasLeader: hasLeader, isEmpty: false, body: body.recordedBytes)
    }

    private func answer(to request: Request) -> Answer {
        if let answer = state.withLock({ next(request, &$0) }) { return answer }
        withUnsafeCurrentTask { $0?.cancel() }
        return .lost(code: nil, reason: "the connection was cut")
    }

    private func next(_ request: Request, _ state: inout State) -> Answer? {
        guard !state.outcome.isCut, state.outcome.mismatch == nil else { return nil }
        if state.stepCount >= changingStepCount {
            guard state.remainingCount > 0 else {
                state.outcome.isCut = true
                return nil
            }
            state.remainingCount -= 1
        }
        if request.kind == .question, let answer = answer(toQuestion: request, &state) { return answer }
        let step = steps.dropFirst(state.stepCount).first
        if let step, step.request == request {
            (state.stepCount, state.asked) = (state.stepCount + 1, [:])
            return step.answer
        }
        let expected = step?.request ?? run.unsent
        if expected == request {
            (state.outcome.isCut, state.outcome.hasReachedEnd) = (true, true)
        } else {
            state.outcome.mismatch = "the job sends \(request)\nthe next recorded step is \(expected?.description ?? "its end")"
        }
        return nil
    }

    private func answer(toQuestion request: Request, _ state: inout State) -> Answer? {
        let count = state.asked[request, default: 0]
        state.asked[request] = count + 1
        guard count < Self.maxRepetitions else { return nil }
        if let answers = questions[state.stepCount][request] { return answers[min(count, answers.count - 1)] }
        // A job asks some questions again only if it has waited for seconds.
        return questions[..<state.stepCount].last { $0[request] != nil }?[request]?.last
    }

    private final class Connection: ServerStandIn {
        let serverVersion: String
        let connectionID: UInt32
        private let url: MySQLURL
        private let player: Player

        init(serverVersion: String, connectionID: UInt32, url: MySQLURL, player: Player) {
            (self.serverVersion, self.connectionID, self.url, self.player) = (serverVersion, connectionID, url, player)
        }

        func answer(to statement: [UInt8]) throws(ClientError) -> MySQLConnection.Answer {
            let answer = player.answer(to: Request(statement: statement, at: url))
            guard let result = answer.ofServer else { throw answer.error(at: url) }
            return result
        }

        func dump(_ command: ClientCommand) throws(ClientError) -> [UInt8] {
            let answer = player.answer(to: Request(command, at: url))
            guard case .packets(let bytes) = answer else { throw answer.error(at: url) }
            return Array(bytes)
        }
    }
}
