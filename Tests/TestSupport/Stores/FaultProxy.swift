import Glibc
import Synchronization

/// Stands between a client and an ``S3Server``, and spoils the requests that a test selects.
///
///     let proxy = try FaultProxy(to: server)
///     proxy.add(.slowDown, times: 2) { $0.method == "PUT" }
package final class FaultProxy: Sendable {
    package enum Fault: Sendable {
        /// 503 SlowDown; the server does not get the request.
        case slowDown
        /// The status 200 with an error in the body; the server does not get the request.
        case errorInSuccess
        /// The second half of the answer's body is missing, and its length is given accordingly.
        case cutAnswer
        /// The byte in the middle of the answer's body is wrong.
        case flippedAnswer
        /// The byte in the middle of the request's body is wrong.
        case flippedRequest
        /// The server gets the request, and the connection is closed without an answer.
        case lostAnswer
        /// Neither does the server get the request, nor the client an answer.
        case hang
        case delay(milliseconds: UInt32)
        /// This answer; the server does not get the request.
        case answer(HTTPMessage)
    }

    private struct Rule {
        var fault: Fault
        var times: Int
        var applies: @Sendable (HTTPMessage) -> Bool
    }

    private final class State: Sendable {
        let rules = Mutex<[Rule]>([])
        let requests = Mutex<[HTTPMessage]>([])
        let faultCount = Atomic(0)
    }

    private let state = State()
    private let mock: MockHTTPServer

    package init(to server: S3Server) throws {
        mock = try MockHTTPServer { [state] request in
            state.requests.withLock { $0.append(HTTPMessage(request.firstLine, headers: request.headers)) }
            let fault = state.rules.withLock { rules -> Fault? in
                guard let index = rules.firstIndex(where: { $0.times > 0 && $0.applies(request) }) else { return nil }
                rules[index].times -= 1
                state.faultCount.add(1, ordering: .relaxed)
                return rules[index].fault
            }
            return Self.reply(to: request, with: fault, port: server.port)
        }
    }

    package var endpoint: String { mock.endpoint }
    /// All requests so far, without their bodies.
    package var requests: [HTTPMessage] { state.requests.withLock { $0 } }
    /// How many requests have got a fault.
    package var faultCount: Int { state.faultCount.load(ordering: .relaxed) }
    package var connectionCount: Int { mock.connectionCount }

    /// Applies a fault to the next requests that `applies` selects. If several faults apply, the one that was added first is used.
    package func add(_ fault: Fault, times: Int = .max, to applies: @escaping @Sendable (HTTPMessage) -> Bool = { _ in true }) {
        state.rules.withLock { $0.append(Rule(fault: fault, times: times, applies: applies)) }
    }

    /// Removes all faults, and closes the connections, so that requests that hang end.
    package func heal() {
        state.rules.withLock { $0 = [] }
        mock.closeConnections()
    }

    private static func reply(to request: HTTPMessage, with fault: Fault?, port: Int) -> MockHTTPServer.Reply {
        var (request, attempts) = (request, 60)
        switch fault {
        case .slowDown: return .answer(.s3Error(503, "SlowDown", "too many requests"))
        case .errorInSuccess: return .answer(.s3Error(200, "InternalError", "try again"))
        case .answer(let answer): return .answer(answer)
        case .hang: return .silence
        case .delay(let milliseconds): usleep(milliseconds * 1000)
        case .flippedRequest:
            flip(&request.body)
            attempts = 1
        case .cutAnswer, .flippedAnswer, .lostAnswer, nil: break
        }
        guard var answer = forward(request, to: port, attempts: attempts) else { return .close }
        switch fault {
        case .cutAnswer: answer.body.removeLast(answer.body.count / 2)
        case .flippedAnswer: flip(&answer.body)
        case .lostAnswer: return .close
        default: break
        }
        return .answer(answer)
    }

    /// An overloaded server has temporary failures of its own. The client does not see them, so that a test can count its requests.
    private static func forward(_ request: HTTPMessage, to port: Int, attempts: Int) -> HTTPMessage? {
        for _ in 1..<attempts {
            if let answer = request.send(toPort: port), !answer.firstLine.hasPrefix("HTTP/1.1 5") { return answer }
            usleep(500_000)
        }
        return request.send(toPort: port)
    }

    private static func flip(_ bytes: inout [UInt8]) {
        if !bytes.isEmpty { bytes[bytes.count / 2] ^= 0x40 }
    }
}
