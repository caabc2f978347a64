import Glibc
import Synchronization

/// The type of a TCP socket that child processes do not inherit. A child with a copy of the socket would keep its port or connection open until the
/// child ends.
let tcpSocket = Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue)

/// Ports of 127.0.0.1 that nobody listens on, each given out once, also among several processes of tests.
///
/// They lie below the range from which the kernel takes the local ports of outgoing connections. From inside that range a server that
/// restarts could find its port taken, and a client of a server that is down could be connected to itself.
enum FreePort {
    private static let range = 12_000..<32_000
    private static let given = Mutex<Set<Int>>([])
    /// A process locks the byte of each of its ports until it ends, because the port of a server that is down looks free.
    private static let claims = open("/tmp/kingbus-test-ports-\(getuid())", O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0o600)

    static func next() -> Int {
        while true {
            let port = Int.random(in: range)
            if given.withLock({ $0.insert(port).inserted }) && claim(port) && canListen(on: port) { return port }
        }
    }

    private static func claim(_ port: Int) -> Bool {
        precondition(claims >= 0, "the file of the claimed ports cannot be opened")
        var byte = flock(l_type: Int16(F_WRLCK), l_whence: Int16(SEEK_SET), l_start: port, l_len: 1, l_pid: 0)
        return fcntl(claims, F_SETLK, &byte) == 0
    }

    private static func canListen(on port: Int) -> Bool {
        let descriptor = socket(AF_INET, tcpSocket, 0)
        defer { close(descriptor) }
        var address = SocketAddress(INADDR_LOOPBACK, UInt16(port))
        return address.with { bind(descriptor, $0, $1) } == 0
    }
}
