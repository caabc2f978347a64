import ClusterAPI
import Common
import HTTPTypes
import NodeAdmin
import NodeBase
import Synchronization

/// Carries out requests that wait for the archive's store or for a MySQL server. One that hangs delays no other kind of request.
///
/// Such work may take longer than clients and followers wait for an answer. The client then gets an error such as `archive_working` and repeats its
/// request, which waits for the same work.
final class SlowRequests<Request: Hashable & Sendable, Answer: Sendable>: Sendable {
    /// The most threads.
    static var maxRunning: Int { 8 }

    private enum Progress {
        case running
        case done(Result<Answer, AdminError>, at: ContinuousClock.Instant)

        var isRunning: Bool { if case .running = self { true } else { false } }
    }

    private let requests = Mutex<[Request: Progress]>([:])
    private let answerTime: Duration
    private let resultLifetime: Duration

    /// - Parameters:
    ///   - answerTime: the longest time until a request is answered. A follower waits six seconds for the leader.
    ///   - resultLifetime: how long a result waits for its client. A later request is a new one.
    init(answerTime: Duration = .seconds(2), resultLifetime: Duration = .seconds(5)) {
        (self.answerTime, self.resultLifetime) = (answerTime, resultLifetime)
    }

    /// - Parameter work: may block. It is not called if the same request is being carried out already.
    /// - Throws: what `work` throws; 409 if it has not ended yet; 429 if too many requests are being carried out.
    func perform(_ request: Request, _ work: @escaping @Sendable () throws(AdminError) -> Answer) async throws(AdminError) -> Answer {
        if try begin(request) {
            WorkerThread { [self, origin = ChangeOrigin.current] in
                let result = ChangeOrigin.$current.withValue(origin) { Result(catching: work) }
                requests.withLock { $0[request] = .done(result, at: .now) }
            }.detach()
        }
        return try await result(of: request, code: .archiveWorking, "the leader is still waiting for the archive storage")
    }

    /// Like ``perform(_:_:)``, for changes at MySQL servers. Only one runs at a time: a second one would end the session of the first, perhaps
    /// while that sets a replica back.
    func performAlone(_ request: Request, _ work: @escaping @Sendable () async throws(AdminError) -> Answer) async throws(AdminError)
        -> Answer
    {
        if try begin(request, isAlone: true) {
            // It goes on if the client is gone.
            Task {
                let result: Result<Answer, AdminError>
                do throws(AdminError) { result = .success(try await work()) } catch { result = .failure(error) }
                requests.withLock { $0[request] = .done(result, at: .now) }
            }
        }
        return try await result(of: request, code: .handoverWorking, "the leader is still reconfiguring a MySQL server")
    }

    /// Whether a request is being carried out.
    var isWorking: Bool { requests.withLock { $0.values.contains(where: \.isRunning) } }

    private func result(of request: Request, code: APIErrorCode, _ message: String) async throws(AdminError) -> Answer {
        let deadline = ContinuousClock.now + answerTime
        while .now < deadline, !Task.isCancelled {
            if let result = takeResult(of: request) { return try result.get() }
            try? await Task.sleep(for: .milliseconds(10))
        }
        throw AdminError(.conflict, code: code, message: message, hint: "Send the same request again to get its result.")
    }

    /// Returns whether the work for the request is to begin now.
    private func begin(_ request: Request, isAlone: Bool = false) throws(AdminError) -> Bool {
        try requests.withLock { requests throws(AdminError) in
            requests = requests.filter { if case .done(_, let end) = $0.value { .now - end < resultLifetime } else { true } }
            guard requests[request] == nil, !isAlone || !requests.values.contains(where: \.isRunning) else { return false }
            // This request may undo what their results report.
            if isAlone { requests = [:] }
            guard requests.count < Self.maxRunning else {
                throw AdminError(
                    .tooManyRequests, code: .tooManyRequests,
                    message: "\(requests.count) other requests are waiting for the archive storage",
                    hint: "Try again in a minute.")
            }
            requests[request] = .running
            return true
        }
    }

    private func takeResult(of request: Request) -> Result<Answer, AdminError>? {
        requests.withLock { requests in
            guard case .done(let result, _) = requests[request] else { return nil }
            requests[request] = nil
            return result
        }
    }
}
