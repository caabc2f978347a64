import ClusterAPI
import Common
import FoundationEssentials
import HTTPTypes
import NIOCore
import NodeBase

/// A change that a follower passes on to the leader.
///
/// As bytes: `change METHOD PATH ORIGIN`, a newline, and the body. The origin is JSON in Base64. It is left out if it is unknown.
package struct ForwardedChange: Hashable, Sendable {
    private static let verb = "change"
    /// The longest first line that is accepted.
    static let maxLineBytes = 8 << 10

    package var method: HTTPRequest.Method
    /// As in the request, with percent signs.
    package var path: String
    var body: ByteBuffer
    package var origin: ChangeOrigin?

    init(method: HTTPRequest.Method, path: String, body: ByteBuffer, origin: ChangeOrigin? = nil) {
        self.method = method
        self.path = path
        self.body = body
        self.origin = origin
    }

    /// - Throws: if the bytes are not a change.
    init(decoding bytes: [UInt8]) throws(CodecError) {
        let (line, body) = try FramedText.split(bytes, maxLineBytes: Self.maxLineBytes)
        let words = line.split(separator: " ", omittingEmptySubsequences: false)
        guard words.count == 3 || words.count == 4, words[0] == Self.verb, let method = HTTPRequest.Method(String(words[1])),
            words[2].first == "/"
        else {
            throw CodecError(.invalid, at: 0, "not a valid forwarded request")
        }
        let origin = words.count == 4 ? Data(base64Encoded: String(words[3])) : nil
        self.init(
            method: method, path: String(words[2]), body: body,
            origin: origin.flatMap { try? JSON.decode(ChangeOrigin.self, from: Array($0)) })
    }

    package func encoded() -> [UInt8] {
        let origin = origin.flatMap { try? JSON.encode($0) }.map { " " + Data($0).base64EncodedString() }
        return FramedText.joined("\(Self.verb) \(method.rawValue) \(path)\(origin ?? "")", body)
    }
}

/// The leader's answer to a change, on its way back to the follower. As bytes: the status code, a newline, and the body.
package enum ForwardedAnswer {
    private static let maxLineBytes = 16

    static func encode(_ answer: AdminAnswer) -> [UInt8] { FramedText.joined("\(answer.status.code)", answer.body) }

    /// - Throws: if the bytes are not an answer.
    package static func decode(_ bytes: [UInt8]) throws(CodecError) -> AdminAnswer {
        let (line, body) = try FramedText.split(bytes, maxLineBytes: maxLineBytes)
        guard let code = Int(line), (200...599).contains(code) else { throw CodecError(.invalid, at: 0, "not a valid HTTP status") }
        return AdminAnswer(status: HTTPResponse.Status(code: code), contentType: AdminAnswer.jsonType, body: body)
    }
}

/// A line of text, followed by any bytes.
enum FramedText {
    static func joined(_ line: String, _ body: ByteBuffer) -> [UInt8] {
        var bytes = Array(line.utf8)
        bytes.append(UInt8(ascii: "\n"))
        bytes += body.readableBytesView
        return bytes
    }

    static func split(_ bytes: [UInt8], maxLineBytes: Int) throws(CodecError) -> (line: String, body: ByteBuffer) {
        guard let end = bytes.prefix(maxLineBytes).firstIndex(of: UInt8(ascii: "\n")),
            let line = String(validating: bytes[..<end], as: UTF8.self)
        else { throw CodecError(.invalid, at: 0, "not a line of text") }
        return (line, ByteBuffer(bytes: bytes[(end + 1)...]))
    }
}
