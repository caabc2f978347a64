import ClusterAPI
import Common
import Hummingbird

/// The description of the API as OpenAPI 3.1, made from the routes themselves, so that it is always complete.
struct OpenAPIDocument {
    private var schemas = OpenAPISchemas()

    static func make(_ routes: [AdminRoute]) -> JSONValue {
        var document = OpenAPIDocument()
        var paths: [String: [String: JSONValue]] = [:]
        for route in routes {
            paths[route.path, default: [:]][route.method.rawValue.lowercased()] = document.operation(route)
        }
        return [
            "openapi": "3.1.0",
            "info": ["title": "Kingbus", "version": .string(kingbusVersion)],
            "paths": .object(paths.mapValues(JSONValue.object)),
            "components": [
                "schemas": .object(document.schemas.components),
                "securitySchemes": ["token": ["type": "http", "scheme": "bearer"]],
            ],
            "security": [["token": []], [:]],
        ]
    }

    private mutating func operation(_ route: AdminRoute) -> JSONValue {
        let content =
            switch route.answer {
            case .json(let type): json(schemas.schema(of: type))
            case .object: json(["type": "object"])
            case .text: JSONValue.object(["text/plain": ["schema": ["type": "string"]]])
            case .page: JSONValue.object(["text/html": ["schema": ["type": "string"]]])
            }
        var operation: [String: JSONValue] = [
            "summary": .string(route.summary),
            "responses": [
                "\(route.success.code)": ["description": "Success.", "content": content],
                "default": ["description": "The reason why the request failed.", "content": json(schemas.schema(of: ErrorAnswer.self))],
            ],
        ]
        let parameters =
            AdminPath(route.path).names.map { name -> JSONValue in
                // Everything else is a name, which can be any text.
                let schema: JSONValue =
                    name == "index" ? ["type": "integer", "minimum": .number(0)] : ["type": "string", "minLength": .number(1)]
                return ["name": .string(name), "in": "path", "required": true, "schema": schema]
            }
            + route.query.map { parameter -> JSONValue in
                [
                    "name": .string(parameter.name), "in": "query", "required": false, "description": .string(parameter.summary),
                    "schema": ["type": .string(parameter.type)],
                ]
            }
        if !parameters.isEmpty { operation["parameters"] = .list(parameters) }
        if let body = route.body { operation["requestBody"] = ["required": true, "content": json(schemas.schema(of: body))] }
        return .object(operation)
    }

    private func json(_ schema: JSONValue) -> JSONValue { ["application/json": ["schema": schema]] }
}

/// A JSON value, written as a literal.
enum JSONValue: Hashable, Sendable {
    case string(String)
    case number(Int)
    case bool(Bool)
    case list([JSONValue])
    case object([String: JSONValue])
}

extension JSONValue: Encodable {
    func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        switch self {
        case .string(let value): try container.encode(value)
        case .number(let value): try container.encode(value)
        case .bool(let value): try container.encode(value)
        case .list(let values): try container.encode(values)
        case .object(let members): try container.encode(members)
        }
    }
}

extension JSONValue: ExpressibleByStringLiteral, ExpressibleByBooleanLiteral, ExpressibleByArrayLiteral, ExpressibleByDictionaryLiteral {
    init(stringLiteral value: String) { self = .string(value) }
    init(booleanLiteral value: Bool) { self = .bool(value) }
    init(arrayLiteral values: JSONValue...) { self = .list(values) }
    init(dictionaryLiteral members: (String, JSONValue)...) { self = .object(Dictionary(members) { _, last in last }) }
}
