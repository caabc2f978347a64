import ClusterAPI
import FoundationEssentials
import Hummingbird
import NIOCore

/// The answer to a request. The node that received the request or the leader makes it.
package struct AdminAnswer: Hashable, Sendable {
    package var status: HTTPResponse.Status
    var contentType: String
    package var body: ByteBuffer
    var headers: HTTPFields = [:]

    /// Keys are sorted, so that equal answers are equal bytes. The body ends with a newline, for terminals.
    package static func json(_ value: some Encodable, status: HTTPResponse.Status = .ok, headers: HTTPFields = [:]) throws(AdminError)
        -> AdminAnswer
    {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        var body: ByteBuffer
        do {
            body = ByteBuffer(bytes: try encoder.encode(value))
        } catch {
            throw AdminError(
                .internalServerError, code: .internalError, message: "failed to encode the response as JSON: \(error)",
                hint: "please report this as a bug")
        }
        body.writeStaticString("\n")
        return AdminAnswer(status: status, contentType: jsonType, body: body, headers: headers)
    }

    static func text(
        _ text: String, status: HTTPResponse.Status = .ok, contentType: String = "text/plain; charset=utf-8"
    ) -> AdminAnswer {
        AdminAnswer(status: status, contentType: contentType, body: ByteBuffer(string: text))
    }

    static func error(_ error: AdminError) -> AdminAnswer {
        let body = ErrorAnswer(code: error.code, message: error.message, hint: error.hint)
        do {
            return try .json(body, status: error.status, headers: error.headers)
        } catch {
            return AdminAnswer(status: .internalServerError, contentType: jsonType, body: ByteBuffer())
        }
    }

    static let jsonType = "application/json"
}

extension Response {
    /// An answer describes this moment only, so no cache may keep it.
    init(_ answer: AdminAnswer) {
        var headers = answer.headers
        headers[.contentType] = answer.contentType
        headers[.cacheControl] = "no-store"
        headers[.xContentTypeOptions] = "nosniff"
        self.init(status: answer.status, headers: headers, body: ResponseBody(byteBuffer: answer.body))
    }
}
