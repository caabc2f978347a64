import Common

/// The HTTP methods that the API uses.
package enum RouteMethod: Sendable {
    case get, post, put, delete
}

/// One method of one path, with the types of the request's body and of a successful answer. ``API`` has all routes.
package struct Route<Body: RequestParameters, Value>: Sendable {
    package let method: RouteMethod
    /// Percent-encoded, and with the query if there is one.
    package let path: String
    /// Sent only by a request to one node with a time limit.
    let headers: [String: String]

    init(_ method: RouteMethod, _ path: String, headers: [String: String] = [:]) {
        self.method = method
        self.path = path
        self.headers = headers
    }

    /// The route with one more query parameter, unless its value is nil.
    func adding(_ name: String, _ value: String?) -> Route {
        guard let value else { return self }
        return Route(method, "\(path)\(path.contains("?") ? "&" : "?")\(name)=\(PercentCoding.encoded(value))", headers: headers)
    }

    /// The route with one more header, unless its value is nil.
    func adding(header name: String, _ value: String?) -> Route {
        guard let value else { return self }
        return Route(method, path, headers: headers.merging([name: PercentCoding.encoded(value)]) { $1 })
    }
}

/// A route whose path names one item, such as a server. A client must fill that in: `API.removeServer("db2")`.
package struct ItemRoute<Body: RequestParameters, Value>: Sendable {
    /// For the node. The path has its parameter in braces, as in `/v1/servers/{name}`.
    package let template: Route<Body, Value>

    init(_ method: RouteMethod, _ path: String) { template = Route(method, path) }

    /// - Parameter item: any text. It is percent-encoded here.
    package func callAsFunction(_ item: String) -> Route<Body, Value> {
        let parts: [String] = template.path.split(separator: "/").map { $0.first == "{" ? PercentCoding.encoded(item) : String($0) }
        return Route(template.method, "/" + parts.joined(separator: "/"))
    }
}

/// Stands for an answer in plain text.
package enum PlainText {}

/// Stands for an answer in HTML.
package enum WebPage {}

/// Stands for an answer in JSON whose keys are not declared.
package enum AnyJSONObject {}
