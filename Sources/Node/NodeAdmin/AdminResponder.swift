import HTTPTypes
import ClusterAPI
import Hummingbird
import NodeBase

/// Passes requests on to the node's operations, and answers them itself until the node runs.
///
/// An early request waits a few seconds if the node is about to run, because scripts send requests right after they have started a node.
struct AdminResponder: HTTPResponder {
    private static let timeout = Duration.seconds(4)
    private static let pause = Duration.milliseconds(20)

    /// Nil until the node runs.
    let operations: Reloadable<(any HTTPResponder<AdminContext>)?>
    let phase: Reloadable<StartPhase>
    let access: AccessMiddleware

    func respond(to request: Request, context: AdminContext) async throws -> Response {
        if let operations = operations.value { return try await operations.respond(to: request, context: context) }
        return try await ErrorMiddleware().handle(request, context: context) { request, context in
            try await access.handle(request, context: context, next: answer)
        }
    }

    private func answer(_ request: Request, _ context: AdminContext) async throws -> Response {
        switch request.uri.path {
        // The page itself shows that the node is starting.
        case API.page.path, API.health.path:
            let answer = Response(request.uri.path == API.page.path ? LivePage.answer : .text("ok\n"))
            return request.method == .head ? answer.createHeadResponse() : answer
        case API.readiness.path: throw AdminError(.serviceUnavailable, code: .notReady, message: phase.value.message)
        default: break
        }
        let end = ContinuousClock.now + Self.timeout
        while operations.value == nil, phase.value.isShort, .now < end { try await Task.sleep(for: Self.pause) }
        guard let operations = operations.value else {
            let phase = phase.value
            var headers = HTTPFields()
            if phase.isEmpty, let name = HTTPField.Name(AdminClient.emptyHeader) { headers[name] = "1" }
            // This code tells clients to ask another node.
            throw AdminError(
                .serviceUnavailable, code: .noLeader, message: phase.fullMessage, hint: "Try again in a moment.", headers: headers)
        }
        return try await operations.respond(to: request, context: context)
    }
}
