import Common
import Foundation
import Synchronization

/// A request or an answer of HTTP/1.1.
package struct HTTPMessage: Sendable {
    /// `GET /path HTTP/1.1`, or `HTTP/1.1 200 OK`.
    package var firstLine: String
    /// The names are in lower case.
    package var headers: [String: String]
    package var body: [UInt8]

    package init(_ firstLine: String, headers: [String: String] = [:], body: [UInt8] = []) {
        self.firstLine = firstLine
        self.headers = headers
        self.body = body
    }

    package static func answer(_ status: Int, _ text: String = "", headers: [String: String] = [:]) -> HTTPMessage {
        HTTPMessage("HTTP/1.1 \(status) Status", headers: headers, body: Array(text.utf8))
    }

    /// An error as S3 reports it.
    package static func s3Error(_ status: Int, _ code: String, _ message: String = "", headers: [String: String] = [:]) -> HTTPMessage {
        let document = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<Error><Code>\(code)</Code><Message>\(message)</Message></Error>"
        return answer(status, document, headers: headers)
    }

    package var method: String { String(firstLine.prefix { $0 != " " }) }
    /// The path of a request with its query, or the status of an answer.
    package var target: String { String(firstLine.split(separator: " ").dropFirst().first ?? "") }
    package var text: String { String(decoding: body, as: UTF8.self) }

    /// Sends the request to a port of 127.0.0.1, and blocks until the answer is there. Nil if there is none.
    package func send(toPort port: Int) -> HTTPMessage? {
        let socket = LoopbackSocket()
        guard socket.connect(to: port), socket.write(self) else { return nil }
        return socket.readMessage()
    }
}

/// An HTTP server on 127.0.0.1 whose answers come from a closure. It stops when it is released.
package final class MockHTTPServer: Sendable {
    package enum Reply: Sendable {
        case answer(HTTPMessage)
        /// Closes the connection.
        case close
        /// Sends nothing until the client closes the connection.
        case silence
        /// Accepts a CONNECT as a proxy does, and then passes all bytes to and from this port of 127.0.0.1.
        case tunnel(port: Int)
    }

    private final class Connections: Sendable {
        let open = Mutex<[ObjectIdentifier: LoopbackSocket]>([:])
    }

    package let port: Int
    private let listener = LoopbackSocket()
    private let connections = Connections()

    /// - Parameter reply: called on the thread of the connection, which it may block.
    package init(_ reply: @escaping @Sendable (HTTPMessage) -> Reply) throws {
        guard let port = listener.listen(on: 0) else { throw POSIXError(.EADDRNOTAVAIL) }
        self.port = port
        WorkerThread { [listener, connections] in
            while let socket = listener.accept() {
                connections.open.withLock { $0[ObjectIdentifier(socket)] = socket }
                WorkerThread {
                    Self.serve(socket, reply)
                    connections.open.withLock { $0[ObjectIdentifier(socket)] = nil }
                }.detach()
            }
        }.detach()
    }

    deinit {
        listener.shutDown()
        closeConnections()
    }

    package var endpoint: String { "http://127.0.0.1:\(port)" }
    package var connectionCount: Int { connections.open.withLock { $0.count } }

    package func closeConnections() { connections.open.withLock { for socket in $0.values { socket.shutDown() } } }

    private static func serve(_ socket: LoopbackSocket, _ reply: (HTTPMessage) -> Reply) {
        while let request = socket.readMessage() {
            switch reply(request) {
            case .answer(let answer): guard socket.write(answer) else { return }
            case .close: return
            case .silence: while socket.readMessage() != nil {}
            case .tunnel(let port):
                let server = LoopbackSocket()
                guard server.connect(to: port), socket.write(Array("HTTP/1.0 200 Connection established\r\n\r\n".utf8)) else { return }
                WorkerThread { server.pass(to: socket) }.detach()
                return socket.pass(to: server)
            }
        }
    }
}

/// A blocking TCP socket of 127.0.0.1, which is closed when it is released.
final class LoopbackSocket: Sendable {
    private let descriptor: Int32
    private let unread = Mutex<[UInt8]>([])

    init(_ descriptor: Int32 = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)) { self.descriptor = descriptor }

    deinit { close(descriptor) }

    /// Returns the port, or nil if it is in use.
    ///
    /// - Parameter port: 0 for any.
    func listen(on port: Int) -> Int? {
        withAddress(port) { address, length in
            guard bind(descriptor, address, length) == 0, Glibc.listen(descriptor, 128) == 0, getsockname(descriptor, address, &length) == 0
            else { return nil }
            return Int(UnsafeRawPointer(address).load(as: sockaddr_in.self).sin_port.bigEndian)
        }
    }

    func connect(to port: Int) -> Bool { withAddress(port) { Glibc.connect(descriptor, $0, $1) == 0 } }

    /// Nil after ``shutDown()``.
    func accept() -> LoopbackSocket? {
        while true {
            let accepted = Glibc.accept(descriptor, nil, nil)
            if accepted >= 0 {
                _ = fcntl(accepted, F_SETFD, FD_CLOEXEC)
                return LoopbackSocket(accepted)
            }
            if errno != EINTR && errno != ECONNABORTED { return nil }
        }
    }

    /// Wakes a thread that waits for the socket.
    func shutDown() { shutdown(descriptor, Int32(SHUT_RDWR)) }

    func write(_ message: HTTPMessage) -> Bool {
        var headers = message.headers
        (headers["content-length"], headers["transfer-encoding"], headers["connection"]) = ("\(message.body.count)", nil, nil)
        let head = message.firstLine + "\r\n" + headers.map { "\($0): \($1)\r\n" }.joined() + "\r\n"
        return write(Array(head.utf8) + message.body)
    }

    /// Copies bytes until one of the connections ends, and then ends the other one.
    func pass(to other: LoopbackSocket) {
        while let bytes = take({ $0.isEmpty ? nil : $0.count }), other.write(bytes) {}
        other.shutDown()
    }

    func write(_ bytes: [UInt8]) -> Bool {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { send(descriptor, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL)) }
            guard count > 0 || errno == EINTR else { return false }
            rest = rest.dropFirst(max(count, 0))
        }
        return true
    }

    /// Nil if the connection ends first.
    func readMessage() -> HTTPMessage? {
        guard var message = readLine().map({ HTTPMessage($0) }) else { return nil }
        while let line = readLine(), let colon = line.firstIndex(of: ":") {
            message.headers[line[..<colon].lowercased()] = line[colon...].dropFirst().trimmingCharacters(in: .whitespaces)
        }
        guard message.headers["transfer-encoding"] == "chunked" else {
            guard let body = read(message.headers["content-length"].flatMap { Int($0) } ?? 0) else { return nil }
            message.body = body
            return message
        }
        while let count = readLine().flatMap({ Int($0, radix: 16) }), let chunk = read(count), readLine() != nil {
            if count == 0 { return message }
            message.body += chunk
        }
        return nil
    }

    private func readLine() -> String? {
        take { $0.firstIndex(of: 0x0A).map { $0 + 1 } }.map { String(decoding: $0.dropLast(2), as: UTF8.self) }
    }

    private func read(_ count: Int) -> [UInt8]? { take { $0.count >= count ? count : nil } }

    /// Receives until `count` returns how many bytes to take.
    private func take(_ count: ([UInt8]) -> Int?) -> [UInt8]? {
        unread.withLock { unread in
            while true {
                if let count = count(unread) {
                    defer { unread.removeFirst(count) }
                    return Array(unread[..<count])
                }
                let received = withUnsafeTemporaryAllocation(byteCount: 64 << 10, alignment: 1) { buffer in
                    let count = recv(descriptor, buffer.baseAddress, buffer.count, 0)
                    if count > 0 { unread += UnsafeRawBufferPointer(rebasing: buffer[..<count]) }
                    return count > 0 || count < 0 && errno == EINTR
                }
                guard received else { return nil }
            }
        }
    }

    private func withAddress<Value>(_ port: Int, _ body: (UnsafeMutablePointer<sockaddr>, inout socklen_t) -> Value) -> Value {
        var address = sockaddr_in()
        (address.sin_family, address.sin_port) = (sa_family_t(AF_INET), in_port_t(port).bigEndian)
        address.sin_addr.s_addr = INADDR_LOOPBACK.bigEndian
        var length = socklen_t(MemoryLayout<sockaddr_in>.size)
        return withUnsafeMutablePointer(to: &address) { $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { body($0, &length) } }
    }
}
