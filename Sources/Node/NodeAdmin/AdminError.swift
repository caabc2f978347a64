import ClusterAPI
import Hummingbird
import Logging
import Networking
import NodeBase

/// Why a request failed, as its sender reads it: `{"error":{"code","message","hint"}}`.
///
/// ```swift
/// throw AdminError(.conflict, code: .versionMismatch, message: "the upstream is at version 4, not 3", hint: "read it again")
/// ```
package struct AdminError: Error, Hashable, Sendable {
    var status: HTTPResponse.Status
    /// For programs. As a rule, it is the raw value of an ``APIErrorCode``.
    package var code: String
    /// For people: what is wrong, and where.
    package var message: String
    /// For people: what to do. Empty if the message says everything.
    package var hint: String
    /// Headers of the answer, for example `Allow`.
    var headers: HTTPFields

    package init(_ status: HTTPResponse.Status, code: APIErrorCode, message: String, hint: String = "", headers: HTTPFields = [:]) {
        self.init(status, relayedCode: code.rawValue, message: message, hint: hint)
        self.headers = headers
    }

    /// - Parameter code: from another node's answer or from a failure of the upstream. This release may not know it.
    package init(_ status: HTTPResponse.Status, relayedCode code: String, message: String, hint: String) {
        self.status = status
        self.code = code
        self.message = message
        self.hint = hint
        headers = [:]
    }

    /// Whether this is an error with the code.
    package func has(_ code: APIErrorCode) -> Bool { self.code == code.rawValue }

    package static let notFound = AdminError(
        .notFound, code: .notFound, message: "no such path", hint: "GET /v1/openapi.json lists every path")

    package static let internalError = AdminError(
        .internalServerError, code: .internalError, message: "the request failed: internal error", hint: "check the node's error log")

    /// ``internalError``, after its cause was logged.
    package static func unexpected(_ cause: any Error, _ logger: Logger) -> AdminError {
        logger.error("an admin request failed: \(ConnectionReason.describe(cause))")
        return .internalError
    }

    /// - Parameter allowed: the methods that the path has.
    static func methodNotAllowed(_ allowed: [HTTPRequest.Method]) -> AdminError {
        let list = allowed.map(\.rawValue).joined(separator: ", ")
        return AdminError(
            .methodNotAllowed, code: .methodNotAllowed, message: "this path supports only \(list)", headers: [.allow: list])
    }

    package static func badRequest(_ message: String, hint: String = "") -> AdminError {
        AdminError(.badRequest, code: .badRequest, message: message, hint: hint)
    }
}

/// Answers every error in the API's JSON, those of the framework too.
struct ErrorMiddleware: RouterMiddleware {
    func handle(
        _ request: Request, context: AdminContext, next: (Request, AdminContext) async throws -> Response
    ) async throws -> Response {
        do {
            return try await next(request, context)
        } catch {
            let answer = Response(.error(adminError(error, request, context)))
            // A client that sent HEAD would read a body as the next answer on the connection.
            return request.method == .head ? answer.createHeadResponse() : answer
        }
    }

    private func adminError(_ error: any Error, _ request: Request, _ context: AdminContext) -> AdminError {
        switch error {
        case let error as AdminError: return error
        case let error as HTTPError where error.status == .notFound: return .notFound
        default:
            context.logger.error(
                "admin request failed", metadata: ["path": "\(request.uri.path)", "error": "\(ConnectionReason.describe(error))"])
            return .internalError
        }
    }
}

extension AdminError {
    /// A password that a client has sent cannot be stored.
    package static func notEncrypted(_ error: NodeError) -> AdminError {
        AdminError(
            .internalServerError, code: .secret, message: error.description, hint: "Run kingbus-ctl status, and follow the alerts.")
    }
}
