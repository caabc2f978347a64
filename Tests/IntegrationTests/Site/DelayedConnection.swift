import Glibc

/// Two sockets. The bytes that arrive at one are sent to the other after a delay. The buffers have no limit, so nothing but the delay slows the
/// connection.
struct DelayedConnection {
    private var ways: [Way]

    init(client: Int32, server: Int32) {
        for socket in [client, server] {
            var on: Int32 = 1
            setsockopt(socket, Int32(IPPROTO_TCP), TCP_NODELAY, &on, socklen_t(MemoryLayout<Int32>.size))
            _ = fcntl(socket, F_SETFL, fcntl(socket, F_GETFL) | O_NONBLOCK)
        }
        ways = [Way(from: client, to: server), Way(from: server, to: client)]
    }

    /// How often the client has sent commands of MySQL's protocol, if it uses no TLS.
    var commands: Int { ways[0].firstPackets }

    /// Waits up to 50 ms until bytes arrive or can be sent, and reads those that have arrived.
    ///
    /// - Parameters:
    ///   - isDeaf: whether the bytes of the client stay where they are.
    ///   - delay: called when bytes were read, because a test may have changed the delay during the wait.
    /// - Returns: false after an error.
    mutating func receive(isDeaf: Bool, delay: () -> Duration) -> Bool {
        let open = ways.indices.dropFirst(isDeaf ? 1 : 0)
        let start = Self.now
        var waiting = ways[open].flatMap { way in
            [
                pollfd(fd: way.hasEnded ? -1 : way.from, events: Int16(POLLIN), revents: 0),
                pollfd(fd: way.isFull ? way.to : -1, events: Int16(POLLOUT), revents: 0),
            ]
        }
        let next = ways[open].compactMap { $0.isFull ? nil : $0.firstDue }.min()
        let milliseconds = next.map { $0 <= start ? 0 : min(($0 - start + 999) / 1000, 50) } ?? 50
        guard poll(&waiting, nfds_t(waiting.count), Int32(milliseconds)) >= 0 || errno == EINTR else { return false }
        for (place, index) in open.enumerated() where waiting[2 * place].revents != 0 { ways[index].receive(delay: delay) }
        return true
    }

    /// Passes on the bytes whose delay is over.
    ///
    /// - Returns: false if one side has closed the connection, and the other one has got all its bytes.
    mutating func deliver(isDeaf: Bool) -> Bool {
        for index in ways.indices.dropFirst(isDeaf ? 1 : 0) {
            guard ways[index].deliver(until: Self.now) else { return false }
        }
        return true
    }

    private static var now: UInt64 {
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC, &time)
        return UInt64(time.tv_sec) * 1_000_000 + UInt64(time.tv_nsec) / 1000
    }

    private struct Way {
        let from: Int32
        let to: Int32
        private var chunks: [(due: UInt64, bytes: ArraySlice<UInt8>)] = []
        private var delivered = 0
        /// Nothing more comes in.
        private(set) var hasEnded = false
        /// The socket takes no more for now.
        private(set) var isFull = false
        /// The chunks that began with the sequence number 0.
        private(set) var firstPackets = 0

        init(from: Int32, to: Int32) {
            self.from = from
            self.to = to
        }

        var firstDue: UInt64? { delivered < chunks.count ? chunks[delivered].due : nil }

        mutating func receive(delay: () -> Duration) {
            var failure: Int32 = 0
            let bytes = [UInt8](unsafeUninitializedCapacity: 256 << 10) { buffer, count in
                let received = recv(from, buffer.baseAddress, buffer.count, 0)
                if received < 0 { failure = errno }
                count = max(received, 0)
            }
            if failure == EAGAIN || failure == EINTR { return }
            hasEnded = bytes.isEmpty
            if bytes.count > 4, bytes[3] == 0 { firstPackets += 1 }
            let due = DelayedConnection.now + UInt64(delay() / .microseconds(1))
            // An empty chunk marks the end.
            chunks.append((max(due, chunks.last?.due ?? 0), bytes[...]))
        }

        mutating func deliver(until now: UInt64) -> Bool {
            isFull = false
            while let due = firstDue, due <= now {
                let bytes = chunks[delivered].bytes
                guard !bytes.isEmpty else { return false }
                let sent = bytes.withUnsafeBytes { send(to, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL)) }
                if sent < 0 {
                    isFull = errno == EAGAIN
                    return isFull || errno == EINTR
                }
                chunks[delivered].bytes = bytes.dropFirst(sent)
                guard chunks[delivered].bytes.isEmpty else { continue }
                chunks[delivered].bytes = []
                delivered += 1
            }
            if delivered > 64 || firstDue == nil {
                chunks.removeFirst(delivered)
                delivered = 0
            }
            return true
        }
    }
}
