import Foundation
import TestSupport
import Testing

/// A client's connection to a port of this machine, for threads that may block.
final class BlockingConnection {
    /// If the server sends nothing and does not close for this time, it never will.
    private static let deadlineSeconds = 20

    private let descriptor: Int32

    init(port: UInt16) throws {
        descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        try #require(descriptor >= 0, "no socket: \(errno)")
        var deadline = timeval(tv_sec: Self.deadlineSeconds, tv_usec: 0)
        setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &deadline, socklen_t(MemoryLayout<timeval>.size))
        setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &deadline, socklen_t(MemoryLayout<timeval>.size))
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = port.bigEndian
        address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
        let result = withUnsafePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size)) }
        }
        try #require(result == 0, "no connection: \(errno)")
    }

    deinit { close(descriptor) }

    /// Sends the bytes until the server accepts no more.
    func send(_ bytes: [UInt8]) {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Foundation.send(descriptor, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL)) }
            if count <= 0 { return }
            rest = rest.dropFirst(count)
        }
    }

    /// Ends the sending direction, and reads until the server closes the connection.
    ///
    /// - Returns: everything that was received; nil if the server did not close the connection.
    func finish() -> [UInt8]? {
        shutdown(descriptor, Int32(SHUT_WR))
        return receive()
    }

    /// Reads until the server closes the connection, or until the received bytes are enough.
    ///
    /// - Returns: everything that was received; nil if neither has happened.
    func receive(until isEnough: ([UInt8]) -> Bool = { _ in false }) -> [UInt8]? {
        var answer: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 16 << 10)
        while true {
            let count = buffer.withUnsafeMutableBytes { recv(descriptor, $0.baseAddress, $0.count, 0) }
            if count > 0 {
                answer += buffer[..<count]
                if isEnough(answer) { return answer }
            } else if count < 0, errno == EAGAIN {
                return nil
            } else {
                // A reset ends the connection, too.
                return answer
            }
        }
    }
}

/// Sockets of this process.
enum OwnSockets {
    /// The number of TCP sockets over IPv4 with this local port, including the listening one.
    static func count(localPort port: UInt16) throws -> Int {
        let own = SocketTable.inodes(ofProcess: getpid())
        return try SocketTable().entries.count { $0.localPort == port && own.contains($0.inode) }
    }
}
