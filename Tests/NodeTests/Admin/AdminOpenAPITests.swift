import ClusterAPI
import Common
import Foundation
import Hummingbird
import TestSupport
import Testing

@testable import NodeAdmin
@testable import NodeBase

@Suite struct AdminOpenAPITests {
    private typealias Object = [String: Any]

    private func document() async throws -> Object {
        let text = try await AdminFixture().ask(.get, "/v1/openapi.json").text
        return try #require(try JSONSerialization.jsonObject(with: Data(text.utf8)) as? Object)
    }

    @Test(.enabled(if: runsAllTests))
    func `the description names exactly the paths that are served`() async throws {
        let paths = try #require(try await document()["paths"] as? [String: Object])
        let operations = paths.flatMap { path, methods in methods.keys.map { "\($0) \(path)" } }
        #expect(
            operations.sorted()
                == [
                    "delete /v1/consumers", "delete /v1/consumers/{name}", "delete /v1/members/{name}", "delete /v1/servers",
                    "delete /v1/servers/{name}", "delete /v1/users", "delete /v1/users/{name}", "get /", "get /healthz", "get /metrics",
                    "get /readyz", "get /v1/samples", "get /v1/locate",
                    "get /v1/consumers", "get /v1/entries/{index}", "get /v1/members", "get /v1/openapi.json", "get /v1/primary",
                    "get /v1/replicas", "get /v1/retention", "get /v1/segments", "get /v1/servers", "get /v1/servers/{name}/primary",
                    "get /v1/servers/{name}/replica", "get /v1/status", "get /v1/upstream", "get /v1/users", "post /v1/consumers",
                    "post /v1/failover", "post /v1/leader/transfer", "post /v1/members", "post /v1/members/{name}/promote",
                    "post /v1/purge", "post /v1/failover/hook",
                    "get /v1/archive", "put /v1/archive", "delete /v1/archive", "post /v1/archive/resume", "post /v1/archive/purge",
                    "post /v1/archive/verify", "post /v1/archive/accept",
                    "post /v1/servers", "post /v1/servers/{name}/rejoin", "post /v1/servers/{name}/trim", "post /v1/upstream/skip",
                    "post /v1/upstream/start", "post /v1/upstream/stop", "post /v1/upstream/switch", "post /v1/users", "put /v1/failover",
                    "put /v1/retention", "put /v1/upstream", "put /v1/users", "put /v1/users/{name}/definitions",
                    "get /v1/servers/{name}/errant", "post /v1/servers/{name}/errant", "post /v1/servers/{name}/adopt",
                    "get /v1/failover/settings", "put /v1/failover/settings", "get /v1/maintenance", "put /v1/maintenance",
                    "get /v1/token", "put /v1/tls", "put /v1/encryption", "post /v1/passwords/compare", "post /v1/passwords/servers",
                    "post /v1/passwords/replicas", "post /v1/bypass", "delete /v1/bypass", "get /v1/routing", "put /v1/routing/account",
                    "delete /v1/maintenance", "get /v1/history", "get /v1/drill", "put /v1/drill", "delete /v1/drill",
                    "delete /v1/drill/{name}", "put /v1/holds", "delete /v1/holds/{name}", "get /v1/cluster",
                    "get /v1/rows", "put /v1/rows", "post /v1/rows/pass", "put /v1/regions", "post /v1/recovery",
                    "put /v1/cluster", "put /v1/upstream/acknowledge", "post /v1/servers/{name}/prepare", "post /v1/servers/{name}/leave",
                ].sorted())
        for operation in operations {
            let parts = operation.split(separator: " ").map(String.init)
            let method = try #require(HTTPRequest.Method(parts[0].uppercased()))
            let reply = try await AdminFixture().ask(method, parts[1].replacing("{name}", with: "n1").replacing("{index}", with: "42"))
            #expect(reply.status != 404 && reply.status != 405, "\(operation)")
        }
    }

    @Test func `the node reads the name that a client puts into a route`() {
        let path = API.rejoinServer("a/b {c}?").path
        #expect(AdminPath(API.rejoinServer.template.path).parameters(in: path) == ["name": "a/b {c}?"])
        #expect(API.history(limit: 3).path == "/v1/history?limit=3")
        #expect(API.history(limit: nil).path == "/v1/history")
    }

    @Test(
        .enabled(if: runsAllTests),
        arguments: [
            "/v1/status", "/v1/members", "/v1/replicas", "/v1/segments", "/v1/upstream", "/v1/entries/{index}", "/v1/retention",
            "/v1/samples",
            "/v1/consumers", "/v1/users", "/v1/servers", "/v1/primary", "/v1/failover/settings", "/v1/maintenance", "/v1/history",
            "/v1/servers/{name}/errant", "/v1/locate", "/v1/archive", "/v1/drill", "/v1/routing", "/v1/rows",
        ])
    func `an answer has exactly the keys of its description, and their types`(_ path: String) async throws {
        let document = try await document()
        let operation = try #require((document["paths"] as? [String: Object])?[path]?["get"] as? Object)
        let responses = try #require(operation["responses"] as? [String: Object])
        for (response, path) in [("200", path.replacing("{index}", with: "42").replacing("{name}", with: "db2")), ("default", "/nowhere")] {
            let content = try #require(responses[response]?["content"] as? [String: Object])
            let text = try await AdminFixture().ask(.get, path).text
            let problems = mismatch(
                try JSONSerialization.jsonObject(with: Data(text.utf8)), try #require(content["application/json"]?["schema"] as? Object),
                schemas: try #require((document["components"] as? Object)?["schemas"] as? [String: Object]), at: path)
            #expect(problems.isEmpty)
        }
    }

    /// The places at which a value does not match its schema.
    private func mismatch(_ value: Any, _ schema: Object, schemas: [String: Object], at path: String) -> [String] {
        if let reference = schema["$ref"] as? String {
            guard let target = schemas[String(reference.split(separator: "/").last ?? "")] else { return ["\(path): no \(reference)"] }
            return mismatch(value, target, schemas: schemas, at: path)
        }
        let types = schema["type"] as? [String] ?? [schema["type"] as? String ?? ""]
        switch value {
        case let members as Object:
            if let each = schema["additionalProperties"] as? Object {
                return members.flatMap { key, value in mismatch(value, each, schemas: schemas, at: "\(path).\(key)") }
            }
            guard let properties = schema["properties"] as? [String: Object] else { return ["\(path): no object"] }
            guard Set(members.keys) == Set(properties.keys) else { return ["\(path): \(members.keys) for \(properties.keys)"] }
            return members.flatMap { key, value in mismatch(value, properties[key] ?? [:], schemas: schemas, at: "\(path).\(key)") }
        case let elements as [Any]:
            guard let items = schema["items"] as? Object else { return ["\(path): no list"] }
            return elements.flatMap { mismatch($0, items, schemas: schemas, at: "\(path)[]") }
        case is NSNull: return types.contains("null") ? [] : ["\(path): null"]
        case let text as String:
            guard types.contains("string") else { return ["\(path): \(text)"] }
            return (schema["enum"] as? [String])?.contains(text) ?? true ? [] : ["\(path): \(text)"]
        default: return types.contains { ["integer", "number", "boolean"].contains($0) } ? [] : ["\(path): \(value)"]
        }
    }

    @Test(
        arguments: [
            (
                MemberAddition.self,
                #"{"name":{"type":"string"},"peer":{"type":"string"},"rejoin":{"type":["boolean","null"]}},"required":["name","peer"],"type":"object"}"#
            ),
            (
                RetentionChange.self,
                #"{"retain_age":{\#(amount)"^(([0-9]{1,3}w)?([0-9]{1,4}d)?([0-9]{1,6}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?|[0-9]{1,3}[.][0-9]+[wdhm])$",\#(nullable),"#
                    + #""retain_bytes":{\#(amount)"^([0-9]{1,18}[Bb]?|[0-9]{1,7}([.][0-9]+)? ?([KMGTkmgt]([Ii]?[Bb]|[Ii])|[KMGTkgt]))$",\#(nullable),"#
                    + #""segment_size":{\#(amount)"^([0-9]{1,18}[Bb]?|[0-9]{1,7}([.][0-9]+)? ?([KMGTkmgt]([Ii]?[Bb]|[Ii])|[KMGTkgt]))$",\#(nullable)},"required":[],"type":"object"}"#
            ),
            (
                UpstreamChange.self,
                #"{"force":{"type":["boolean","null"]},"password":{"type":["string","null"]},"urls":{"items":{"type":"string"},"type":"array"},"version":{"minimum":0,"type":["integer","null"]}},"required":["urls"],"type":"object"}"#
            ),
        ] as [(any RequestParameters.Type, String)])
    func `a request's schema says which keys are required, and allows no others`(_ type: any RequestParameters.Type, _ schema: String)
        throws
    {
        var schemas = OpenAPISchemas()
        let reference = try AdminAnswer.json(schemas.schema(of: type))
        #expect(String(buffer: reference.body) == "{\"$ref\":\"#/components/schemas/\(type)\"}\n")
        let object = try AdminAnswer.json(schemas.components["\(type)"])
        let text = String(buffer: object.body).replacing(/"description":"[^"]*",/, with: "")
        #expect(text == "{\"additionalProperties\":false,\"properties\":\(schema)\n")
    }

    private static let amount = #""minLength":1,"minimum":0,"pattern":"#
    private static let nullable = #""type":["integer","string","null"]}"#

    @Test func `every field is described`() async throws {
        let schemas = try #require((try await document()["components"] as? Object)?["schemas"] as? [String: Object])
        #expect(schemas.count > 20)
        for (name, schema) in schemas {
            for (key, field) in schema["properties"] as? [String: Object] ?? [:] {
                #expect((field["description"] as? String)?.hasSuffix(".") == true, "\(name).\(key) needs a sentence")
            }
        }
    }

    /// The pattern for a text that stands for an amount.
    private func pattern(of type: any Decodable.Type) throws -> Regex<AnyRegexOutput> {
        var schemas = OpenAPISchemas()
        guard case .object(let schema) = schemas.schema(of: type), case .string(let pattern)? = schema["pattern"] else {
            throw NodeError("\(type) has no pattern")
        }
        return try Regex(pattern)
    }

    @Test func `the node accepts every size and age that matches its pattern`() throws {
        let (size, age) = (try pattern(of: ByteAmount.self), try pattern(of: AgeAmount.self))
        for text in ["0", "512", "999999999999999999", "64MiB", "1gb", "9999999TiB", "7B", "5K", "100Gi", "1.5 TiB"] {
            #expect(text.wholeMatch(of: size) != nil && QuantityText.bytes(text) != nil, "\(text)")
        }
        for text in ["7d", "1d12h", "90s", "1.5h", "999w9999d999999h9999999m999999999s"] {
            #expect(text.wholeMatch(of: age) != nil && QuantityText.seconds(text) != nil, "\(text)")
        }
        for text in ["-1", "1.5", "many", "5m", "1 GiB x"] { #expect(text.wholeMatch(of: size) == nil, "\(text)") }
        for text in ["7", "-1d", "12h1d"] { #expect(text.wholeMatch(of: age) == nil, "\(text)") }
    }
}
