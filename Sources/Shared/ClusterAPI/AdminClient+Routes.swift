import Common

/// Requests to the routes of ``API``. All of them throw if no node answers, or if a node refuses the request.
extension AdminClient {
    /// A successful answer that is not decoded yet. A tool can print its bytes, including the fields of a newer release.
    package struct Reply<Value>: Sendable {
        package let raw: Answer

        /// The address of the node that has answered.
        package var endpoint: String { raw.endpoint }
        /// False if the node knows no leader, so that the answer may be out of date.
        package var hasLeader: Bool { raw.hasLeader }

        /// - Throws: if this release does not understand the answer.
        package func decoded() throws(ToolError) -> Value where Value: Decodable { try raw.decoded(Value.self) }
    }

    /// Sends a request without parameters, and decodes the answer.
    package func call<Value: Decodable>(_ route: Route<NoParameters, Value>) async throws(ToolError) -> Value {
        try await request(route).decoded()
    }

    /// Sends a request, and decodes the answer.
    package func call<Body, Value: Decodable>(_ route: Route<Body, Value>, _ body: Body) async throws(ToolError) -> Value {
        try await request(route, body).decoded()
    }

    /// Asks the nodes in turn until one answers.
    @discardableResult
    package func request<Value>(_ route: Route<NoParameters, Value>) async throws(ToolError) -> Reply<Value> {
        try await request(route, NoParameters())
    }

    /// Asks the nodes in turn until one answers.
    @discardableResult
    package func request<Body, Value>(_ route: Route<Body, Value>, _ body: Body) async throws(ToolError) -> Reply<Value> {
        switch route.method {
        case .get: return Reply(raw: try await get(route.path))
        case .post: return Reply(raw: try await post(route.path, body))
        case .put: return Reply(raw: try await put(route.path, body))
        case .delete: return Reply(raw: try await delete(route.path, body))
        }
    }

    /// Reads from one node only.
    ///
    /// - Parameters:
    ///   - time: the longest time to wait for the answer, if it is shorter than usual.
    ///   - isRetried: whether to ask the node even if it was silent a moment ago.
    package func request<Value>(
        _ route: Route<NoParameters, Value>, from endpoint: String, within time: Duration? = nil, isRetried: Bool = false
    ) async throws(ToolError) -> Reply<Value> {
        assert(route.method == .get)
        guard let time else { return Reply(raw: try await get(route.path, from: endpoint)) }
        return Reply(raw: try await get(route.path, from: endpoint, within: time, isRetried: isRetried, headers: route.headers))
    }

    /// Reads from the nodes in turn, until an answer is good enough.
    ///
    /// - Returns: the first answer if none is.
    package func request<Value: Sendable>(
        _ route: Route<NoParameters, Value>, isCurrent: @escaping @Sendable (Reply<Value>) -> Bool
    ) async throws(ToolError) -> Reply<Value> {
        assert(route.method == .get)
        return Reply(raw: try await get(route.path) { isCurrent(Reply(raw: $0)) })
    }

    /// Reads from one node only, which may wait up to 30 seconds for news.
    package func requestNews<Value>(_ route: Route<NoParameters, Value>, from endpoint: String) async throws(ToolError) -> Reply<Value> {
        assert(route.method == .get)
        return Reply(raw: try await getNews(route.path, from: endpoint))
    }

    /// Posts to one node only.
    package func request<Body, Value>(_ route: Route<Body, Value>, _ body: Body, to endpoint: String) async throws(ToolError) -> Reply<
        Value
    > {
        assert(route.method == .post)
        return Reply(raw: try await post(route.path, body, to: endpoint))
    }

    /// Reads a path from one node. Code that compares nodes takes this instead of a client, so that a test can play the nodes.
    package typealias NodeReader = @Sendable (_ path: String, _ endpoint: String) async throws(ToolError) -> Answer

    /// For ``Route/read(from:with:)``.
    package var nodeReader: NodeReader {
        return { path, endpoint async throws(ToolError) in try await self.get(path, from: endpoint) }
    }
}

extension Route where Body == NoParameters, Value: Decodable {
    /// Reads this route from one node, and decodes the answer.
    package func read(from endpoint: String, with reader: AdminClient.NodeReader) async throws(ToolError) -> Value {
        assert(method == .get)
        return try await reader(path, endpoint).decoded(Value.self)
    }
}
