import Foundation
import Glibc

/// A blocking HTTP client of a server on 127.0.0.1, also inside a namespace. It keeps its connection, and makes a new one after an error.
final class NamespaceClient {
    private let space: NetworkNamespace?
    private let port: UInt16
    private let seconds: Int
    private var connection: Int32?

    /// - Parameter seconds: how long it waits for the server each time.
    init(in space: NetworkNamespace?, port: Int, withinSeconds seconds: Int = 10) {
        self.space = space
        self.port = UInt16(port)
        self.seconds = seconds
    }

    deinit { disconnect() }

    /// - Parameter body: JSON.
    func request(_ method: String, _ path: String, _ body: String? = nil) throws -> (status: Int, body: Data) {
        let fields = body.map { "Content-Type: application/json\r\nContent-Length: \($0.utf8.count)\r\n" } ?? ""
        return try ask("\(method) \(path) HTTP/1.1\r\nHost: 127.0.0.1\r\n\(fields)\r\n\(body ?? "")")
    }

    private func ask(_ request: String) throws -> (status: Int, body: Data) {
        do {
            let socket = try connection ?? connect()
            var rest = Array(request.utf8)[...]
            while !rest.isEmpty {
                let sent = rest.withUnsafeBytes { Glibc.send(socket, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL)) }
                // A server may refuse a request before it has read all of it.
                if sent < 0, errno != EINTR { break }
                rest = rest.dropFirst(max(sent, 0))
            }
            return try answer(on: socket)
        } catch {
            disconnect()
            throw error
        }
    }

    private func connect() throws -> Int32 {
        let descriptor = try space?.inside { socket(AF_INET, tcpSocket, 0) } ?? socket(AF_INET, tcpSocket, 0)
        connection = descriptor
        var limit = timeval(tv_sec: seconds, tv_usec: 0)
        for option in [SO_RCVTIMEO, SO_SNDTIMEO] {
            setsockopt(descriptor, SOL_SOCKET, option, &limit, socklen_t(MemoryLayout<timeval>.size))
        }
        var address = SocketAddress(INADDR_LOOPBACK, port)
        guard address.with({ Glibc.connect(descriptor, $0, $1) }) == 0 else {
            throw CommandFailed(description: "the HTTP client cannot connect")
        }
        return descriptor
    }

    private func disconnect() {
        if let connection { close(connection) }
        connection = nil
    }

    private func answer(on socket: Int32) throws -> (status: Int, body: Data) {
        var received = Data()
        let end = Data("\r\n\r\n".utf8)
        while true {
            if let headEnd = received.range(of: end) {
                let head = String(decoding: received[..<headEnd.lowerBound], as: UTF8.self).lowercased().components(separatedBy: "\r\n")
                let length = head.first { $0.hasPrefix("content-length:") }.flatMap { Int($0.dropFirst(15).drop { $0 == " " }) }
                let status = head.first.flatMap { Int($0.split(separator: " ").dropFirst().first ?? "") }
                guard let length, let status else {
                    throw CommandFailed(description: "the HTTP client got an answer without status or length")
                }
                let body = received[headEnd.upperBound...]
                if body.count >= length { return (status, Data(body)) }
            }
            var chunk = [UInt8](repeating: 0, count: 16 << 10)
            let count = recv(socket, &chunk, chunk.count, 0)
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { throw CommandFailed(description: "the HTTP client got no whole answer") }
            received.append(contentsOf: chunk[..<count])
        }
    }
}
