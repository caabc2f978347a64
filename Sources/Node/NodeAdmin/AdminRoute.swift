import ClusterAPI
import HTTPTypes
import Hummingbird
import HummingbirdCore
import NIOCore

/// A request as an operation gets it.
struct AdminRequest: Sendable {
    /// The path's parameters, by the names in its template.
    var parameters: [String: String] = [:]
    /// The query parameters that the route has, by name.
    var query: [String: String] = [:]
    /// Empty if the method is GET.
    var body = ByteBuffer()
    /// Whether its token allows changes.
    var mayChange = true
    /// Empty unless the method is GET.
    var headers = HTTPFields()

    /// A parameter that the path's template has.
    subscript(parameter: String) -> String { parameters[parameter] ?? "" }
}

/// One method of one path: how it is carried out, and how it is described.
struct AdminRoute: Sendable {
    /// The body of a successful answer.
    enum Answer: Sendable {
        case json(any (Decodable & Sendable).Type)
        /// Any JSON object.
        case object
        case text
        /// A web page.
        case page
    }

    /// A parameter after the question mark, which may be left out.
    struct QueryParameter: Hashable, Sendable {
        var name: String
        var summary: String
        var type = "string"
    }

    let method: HTTPRequest.Method
    /// Parameters are in braces, as in `/v1/members/{name}`.
    let path: String
    let summary: String
    /// Nil if there are no parameters besides those in the path and the query.
    let body: (any RequestParameters.Type)?
    /// If this is empty, the route ignores all query parameters of a request. Otherwise, it refuses unknown ones.
    let query: [QueryParameter]
    /// The status of a successful answer.
    let success: HTTPResponse.Status
    /// Whether a follower passes a change on to the leader.
    var isForLeader: Bool = true
    let answer: Answer
    let respond: @Sendable (AdminRequest) async throws(AdminError) -> AdminAnswer

    /// The same change, which each node carries out itself.
    var local: AdminRoute {
        var route = self
        route.isForLeader = false
        return route
    }

    /// A route whose operation makes the whole answer.
    init<Body, Value>(
        _ route: Route<Body, Value>, _ summary: String, query: [QueryParameter] = [], success: HTTPResponse.Status = .ok, answer: Answer,
        respond: @escaping @Sendable (AdminRequest) async throws(AdminError) -> AdminAnswer
    ) {
        switch route.method {
        case .get: method = .get
        case .post: method = .post
        case .put: method = .put
        case .delete: method = .delete
        }
        path = route.path
        body = Body.self == NoParameters.self ? nil : Body.self
        self.summary = summary
        self.query = query
        self.success = success
        self.answer = answer
        self.respond = respond
    }

    /// A route that answers in plain text.
    static func text(
        _ route: Route<NoParameters, PlainText>, _ summary: String, query: [QueryParameter] = [],
        respond: @escaping @Sendable (AdminRequest) async throws(AdminError) -> AdminAnswer
    ) -> AdminRoute {
        AdminRoute(route, summary, query: query, answer: .text, respond: respond)
    }

    /// A route that answers in JSON. Its operation reads the request itself.
    static func json<Body, Value: Codable & Sendable>(
        _ route: Route<Body, Value>, _ summary: String, query: [QueryParameter] = [], success: HTTPResponse.Status = .ok,
        perform: @escaping @Sendable (AdminRequest) async throws(AdminError) -> Value
    ) -> AdminRoute {
        AdminRoute(route, summary, query: query, success: success, answer: .json(Value.self)) { (request) async throws(AdminError) in
            try .json(try await perform(request), status: success)
        }
    }

    /// A request that changes nothing.
    static func read<Value: Codable & Sendable>(
        _ route: Route<NoParameters, Value>, _ summary: String,
        _ perform: @escaping @Sendable () async throws(AdminError) -> Value
    ) -> AdminRoute {
        json(route, summary) { (_) async throws(AdminError) in
            try await perform()
        }
    }

    /// A change without parameters.
    static func change<Value: Codable & Sendable>(
        _ route: Route<NoParameters, Value>, _ summary: String,
        _ perform: @escaping @Sendable () async throws(AdminError) -> Value
    ) -> AdminRoute {
        json(route, summary) { (request) async throws(AdminError) in
            try JSONBody.requireNoParameters(request.body)
            return try await perform()
        }
    }

    /// A change of the thing that the path's `{name}` identifies.
    static func change<Value: Codable & Sendable>(
        _ route: ItemRoute<NoParameters, Value>, _ summary: String,
        name perform: @escaping @Sendable (String) async throws(AdminError) -> Value
    ) -> AdminRoute {
        json(route.template, summary) { (request) async throws(AdminError) in
            try JSONBody.requireNoParameters(request.body)
            return try await perform(request["name"])
        }
    }

    /// A change whose parameters are in the request's body.
    static func change<Body, Value: Codable & Sendable>(
        _ route: Route<Body, Value>, _ summary: String,
        body perform: @escaping @Sendable (Body) async throws(AdminError) -> Value
    ) -> AdminRoute {
        json(route, summary) { (request) async throws(AdminError) in
            try await perform(try JSONBody.decode(Body.self, from: request.body))
        }
    }

    /// A change of the thing that the path's `{name}` identifies, with parameters in the body.
    static func change<Body, Value: Codable & Sendable>(
        _ route: ItemRoute<Body, Value>, _ summary: String,
        nameAndBody perform: @escaping @Sendable (String, Body) async throws(AdminError) -> Value
    ) -> AdminRoute {
        json(route.template, summary) { (request) async throws(AdminError) in
            try await perform(request["name"], try JSONBody.decode(Body.self, from: request.body))
        }
    }

    /// Reads the query parameters of a request.
    ///
    /// - Throws: 400 if there is one that the route does not have. A request with a misspelt limit would otherwise have no limit.
    func readQuery(_ uri: URI) throws(AdminError) -> [String: String] {
        guard !query.isEmpty else { return [:] }
        var found: [String: String] = [:]
        for (name, value) in uri.queryParameters where !name.isEmpty {
            guard query.contains(where: { $0.name == name }) else {
                throw .badRequest(
                    "the query parameter \"\(name.prefix(64))\" is unknown",
                    hint: "valid parameters: \(query.map { "\"\($0.name)\"" }.joined(separator: ", "))")
            }
            found[String(name)] = String(value)
        }
        return found
    }
}
