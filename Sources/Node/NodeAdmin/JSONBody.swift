import ClusterAPI
import FoundationEssentials
import Hummingbird
import NIOCore

/// Reads the bodies of changes.
enum JSONBody {
    /// The body's bytes, if the request says that they are JSON. A request without a body does not need a type.
    ///
    /// That keeps web pages from changing the cluster: without permission, a page can send forms to another origin, but not this type.
    /// A page can also send a request without a body, but browsers add the header Origin to it.
    ///
    /// - Throws: 415 if it is not JSON, 413 if it is larger than `AdminLimits.maxBodyBytes`, 400 if it is incomplete.
    static func collect(from request: Request) async throws(AdminError) -> ByteBuffer {
        let mediaType = request.headers[.contentType]?.prefix { $0 != ";" }.filter { $0 != " " && $0 != "\t" }.lowercased()
        let isJSON = mediaType == "application/json"
        guard isJSON || (mediaType == nil && request.headers[.origin] == nil) else { throw wrongType }
        if let length = request.headers[.contentLength].flatMap(Int.init), length > AdminLimits.maxBodyBytes { throw tooLarge }
        let body: ByteBuffer
        do {
            body = try await request.body.collect(upTo: AdminLimits.maxBodyBytes)
        } catch is NIOTooManyBytesError {
            throw tooLarge
        } catch {
            throw .badRequest("the body is incomplete")
        }
        guard isJSON || body.readableBytes == 0 else { throw wrongType }
        return body
    }

    private static var wrongType: AdminError {
        AdminError(
            .unsupportedMediaType, code: .unsupportedMediaType, message: "a change must be sent as application/json",
            hint: "add the header Content-Type: application/json")
    }

    /// - Throws: 400 with a message that says what is wrong with the body.
    static func decode<Body: RequestParameters>(_: Body.Type, from bytes: ByteBuffer) throws(AdminError) -> Body {
        let keys = Body.fields.map(\.key)
        guard bytes.readableBytes > 0 else {
            throw .badRequest("the body is empty", hint: "it must be a JSON object with \(list(keys))")
        }
        do {
            return try JSONDecoder().decode(StrictBody<Body>.self, from: Data(bytes.readableBytesView)).body
        } catch let error as UnknownKey {
            let hint = keys.isEmpty ? "this request has no parameters: send {}" : "valid keys: \(list(keys))"
            throw .badRequest("the body has the unknown key \"\(error.name.prefix(64))\"", hint: hint)
        } catch let error as DecodingError {
            throw .badRequest(error.problem, hint: keys.isEmpty ? "" : "GET /v1/openapi.json describes the body")
        } catch {
            throw .badRequest("the body cannot be read: \(error)")
        }
    }

    /// Accepts no body and `{}`.
    ///
    /// - Throws: 400 for anything else.
    static func requireNoParameters(_ bytes: ByteBuffer) throws(AdminError) {
        if bytes.readableBytes > 0 { _ = try decode(NoParameters.self, from: bytes) }
    }

    static var tooLarge: AdminError {
        AdminError(.contentTooLarge, code: .bodyTooLarge, message: "the body is larger than \(AdminLimits.maxBodyBytes) bytes")
    }

    private static func list(_ keys: [String]) -> String { keys.map { "\"\($0)\"" }.joined(separator: ", ") }
}

private struct UnknownKey: Error {
    let name: String
}

/// Decodes a body, and refuses keys that its type does not have.
private struct StrictBody<Body: RequestParameters>: Decodable {
    let body: Body

    init(from decoder: any Decoder) throws {
        let found = try decoder.container(keyedBy: FieldKey.self).allKeys.map(\.stringValue)
        let known = Body.fields.map(\.key)
        if let unknown = found.filter({ !known.contains($0) }).min() { throw UnknownKey(name: unknown) }
        body = try Body(from: decoder)
    }
}

extension DecodingError {
    /// What is wrong with a body, and where, in one line.
    fileprivate var problem: String {
        switch self {
        case .keyNotFound(let key, let context):
            "the body is missing \"\(Self.path(context.codingPath + [key]))\""
        case .typeMismatch(let type, let context), .valueNotFound(let type, let context):
            context.codingPath.isEmpty
                ? "the body must be a JSON object" : "\"\(Self.path(context.codingPath))\" must be \(Self.name(of: type))"
        case .dataCorrupted(let context):
            context.codingPath.isEmpty ? "the body is not valid JSON" : "\"\(Self.path(context.codingPath))\" has a value out of range"
        @unknown default:
            "the body cannot be read"
        }
    }

    /// For example `urls[0]`.
    private static func path(_ keys: [any CodingKey]) -> String {
        keys.reduce(into: "") { text, key in
            if let index = key.intValue {
                text += "[\(index)]"
            } else {
                text += text.isEmpty ? key.stringValue : ".\(key.stringValue)"
            }
        }
    }

    private static func name(of type: any Any.Type) -> String {
        if type is String.Type { return "a string" }
        if type is any BinaryInteger.Type { return "a non-negative integer" }
        if type is Bool.Type { return "true or false" }
        if type is any Sequence.Type { return "a list" }
        return "another type"
    }
}
