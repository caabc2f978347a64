import ClusterAPI
import Common
import HTTPTypes
import Hummingbird
import NodeBase

/// Serves the routes at their paths. Every other path and method gets an error in JSON.
package enum AdminRouter {
    private static let methods: [HTTPRequest.Method] = [.get, .head, .post, .put, .patch, .delete, .options, .trace, .connect]

    static func responder(_ table: AdminRoutes, access: AccessMiddleware) -> some HTTPResponder<AdminContext> {
        let router = Router(context: AdminContext.self, options: .autoGenerateHeadEndpoints)
        router.add(middleware: ErrorMiddleware())
        router.add(middleware: access)
        for (path, routes) in Dictionary(grouping: table.all, by: \.path) {
            let path = RouterPath(path)
            for route in routes {
                router.on(path, method: route.method) { request, context in
                    Response(try await respond(to: request, context, by: route, of: table))
                }
            }
            var allowed = routes.map(\.method).sorted { $0.rawValue < $1.rawValue }
            if allowed.contains(.get) { allowed.append(.head) }
            for method in methods where !allowed.contains(method) {
                router.on(path, method: method) { [allowed] _, _ -> Response in throw AdminError.methodNotAllowed(allowed) }
            }
        }
        return router.buildResponder()
    }

    private static func respond(
        to request: Request, _ context: AdminContext, by route: AdminRoute, of table: AdminRoutes
    ) async throws(AdminError) -> AdminAnswer {
        let (path, leader) = (request.uri.path, table.leader)
        if let name = HTTPField.Name(AdminClient.clusterHeader), let wanted = request.headers[name], path.hasPrefix("/v1/") {
            try table.cluster.clusterAnswer().check(wanted: wanted)
        }
        guard let parameters = AdminPath(route.path).parameters(in: path) else { throw .notFound }
        guard route.method != .get else {
            let query = try route.readQuery(request.uri)
            var answer = try await route.respond(
                AdminRequest(parameters: parameters, query: query, mayChange: context.token != .read, headers: request.headers))
            if !leader.hasLeader, let name = HTTPField.Name(AdminClient.noLeaderHeader) { answer.headers[name] = "1" }
            return answer
        }
        guard path.utf8.count <= AdminLimits.maxPathBytes else {
            throw AdminError(.uriTooLong, code: .pathTooLong, message: "the path is longer than \(AdminLimits.maxPathBytes) bytes")
        }
        let body = try await JSONBody.collect(from: request)
        let origin = ChangeOrigin(request, context)
        let change = ForwardedChange(method: route.method, path: path, body: body, origin: origin)
        if route.isForLeader, let answer = try await leader.forward(change) { return answer }
        return try await origin.perform { () async throws(AdminError) in
            try await route.respond(AdminRequest(parameters: parameters, body: body))
        }
    }

    /// Answers the bytes of a ``ForwardedChange`` with those of a ``ForwardedAnswer``.
    package static func answer(_ request: [UInt8], by routes: AdminRoutes) async -> [UInt8] {
        let answer: AdminAnswer
        do throws(CodecError) {
            answer = await perform(try ForwardedChange(decoding: request), by: routes)
        } catch {
            answer = .error(
                .badRequest("invalid request from a node: \(error.reason)", hint: "run the same release of kingbus-node on all members")
            )
        }
        return ForwardedAnswer.encode(answer)
    }

    /// Carries out a change that another node has passed on. That node has checked the token. The change is not passed on again.
    static func perform(_ change: ForwardedChange, by routes: AdminRoutes) async -> AdminAnswer {
        do throws(AdminError) {
            guard change.body.readableBytes <= AdminLimits.maxBodyBytes else { throw JSONBody.tooLarge }
            for route in routes.all where route.method == change.method && route.method != .get {
                guard let parameters = AdminPath(route.path).parameters(in: change.path) else { continue }
                let origin = change.origin ?? ChangeOrigin(request: "\(change.method.rawValue) \(change.path)")
                return try await origin.perform { () async throws(AdminError) in
                    try await route.respond(AdminRequest(parameters: parameters, body: change.body))
                }
            }
            throw .notFound
        } catch {
            return .error(error)
        }
    }
}

/// A path of the API, as `/v1/members/{name}`.
package struct AdminPath: Hashable, Sendable {
    /// The texts between the slashes. A parameter is in braces.
    private let parts: [Substring]

    package init(_ template: String) { parts = template.split(separator: "/") }

    /// The names of the parameters, in the order of the path.
    var names: [String] { parts.filter { $0.first == "{" }.map { String($0.dropFirst().dropLast()) } }

    /// The parameters of a request's path by their names, with percent signs decoded; nil if it is another path.
    package func parameters(in path: String) -> [String: String]? {
        let found = path.split(separator: "/")
        guard found.count == parts.count else { return nil }
        var parameters: [String: String] = [:]
        for (part, text) in zip(parts, found) {
            guard part.first == "{" else {
                guard part == text else { return nil }
                continue
            }
            guard let value = PercentCoding.decoded(text) else { return nil }
            parameters[String(part.dropFirst().dropLast())] = value
        }
        return parameters
    }
}
