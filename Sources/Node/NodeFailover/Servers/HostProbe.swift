import Glibc
import NIOCore

/// Finds out whether a host responds at a TCP port, without a connection for the program that listens there. A probe sends a SYN, and
/// resets the connection instead of completing the handshake, as HAProxy's TCP checks do. So MySQL neither logs it nor counts it toward
/// `max_connect_errors`, and it gets no place in the accept queue.
///
/// The kernel receives the responses, and a round reads them after its wait. So a thread that was paused misses none.
struct HostProbe: ~Copyable {
    /// The result of one round.
    enum Outcome {
        /// The host has accepted or refused a probe. The round trip of a refusal is not known, and is zero.
        case response(roundTrip: TimeAmount)
        case loss
        /// This node could not send the probe.
        case ownFailure
    }

    /// The most probes that wait for their responses. They last longer than any round trip.
    private static let maxWaiting = 16

    /// The sockets of the probes since the last response, the oldest first.
    private var waiting: [pollfd] = []

    deinit { for probe in waiting { close(probe.fd) } }

    /// Sends a probe, and blocks until it or an earlier one gets a response, or until `deadline`.
    mutating func runRound(to address: SocketAddress, until deadline: NIODeadline) -> Outcome {
        var outcome = send(to: address)
        if case .response = outcome {} else { outcome = wait(until: deadline) ?? outcome }
        let keptCount = if case .response = outcome { 0 } else { Self.maxWaiting - 1 }
        while waiting.count > keptCount { close(waiting.removeFirst().fd) }
        return outcome
    }

    /// - Returns: the outcome of the round if no response follows.
    private mutating func send(to address: SocketAddress) -> Outcome {
        let type = Int32(SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue)
        let descriptor = socket(address.protocol.rawValue, type, 0)
        guard descriptor >= 0 else { return .ownFailure }
        // With TCP_DEFER_ACCEPT, Linux delays a client's last packet of the handshake by 200 ms. Without lingering, `close` resets.
        var (isOn, noLinger) = (Int32(1), linger(l_onoff: 1, l_linger: 0))
        let isConnecting =
            setsockopt(descriptor, Int32(IPPROTO_TCP), TCP_DEFER_ACCEPT, &isOn, socklen_t(MemoryLayout<Int32>.size)) == 0
            && setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &noLinger, socklen_t(MemoryLayout<linger>.size)) == 0
            && address.withSockAddr { connect(descriptor, $0, socklen_t($1)) == 0 || errno == EINPROGRESS }
        guard isConnecting else {
            defer { close(descriptor) }
            return Self.outcome(ofError: errno)
        }
        waiting.append(pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0))
        return .loss
    }

    /// - Returns: nil if the probes are still lost at `deadline`.
    private mutating func wait(until deadline: NIODeadline) -> Outcome? {
        var failure: Outcome?
        repeat {
            let milliseconds = Int32(clamping: max(0, ((deadline - .now()).nanoseconds + 999_999) / 1_000_000))
            guard poll(&waiting, nfds_t(waiting.count), milliseconds) > 0 else { continue }
            for probe in waiting where probe.revents != 0 {
                switch Self.outcome(of: probe.fd) {
                case .response(let roundTrip): return .response(roundTrip: roundTrip)
                case .ownFailure: failure = .ownFailure
                case .loss: break
                }
                waiting.removeAll { $0.fd == probe.fd }
                close(probe.fd)
            }
        } while .now() < deadline
        return failure
    }

    /// The outcome of a probe that has connected or failed.
    private static func outcome(of descriptor: Int32) -> Outcome {
        var (error, info) = (Int32(0), tcp_info())
        var (errorSize, infoSize) = (socklen_t(MemoryLayout<Int32>.size), socklen_t(MemoryLayout<tcp_info>.size))
        guard getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &error, &errorSize) == 0,
            getsockopt(descriptor, Int32(IPPROTO_TCP), TCP_INFO, &info, &infoSize) == 0
        else { return .ownFailure }
        return error == 0 ? .response(roundTrip: .microseconds(Int64(info.tcpi_rtt))) : outcome(ofError: error)
    }

    private static func outcome(ofError error: Int32) -> Outcome {
        switch error {
        case ECONNREFUSED: .response(roundTrip: .zero)
        // A router or this host's kernel reports these, and not the probed host.
        case EHOSTUNREACH, EHOSTDOWN, ENETUNREACH, ETIMEDOUT: .loss
        default: .ownFailure
        }
    }
}
