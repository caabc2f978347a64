import Glibc
import NIOCore

/// The options of the proxy's sockets. Call these functions on the channel's loop.
///
/// A bootstrap could set them, but it makes a future for each option, and searches its list for each new one.
enum SocketOptions {
    /// The kernel probes a silent peer after this many seconds, and again at this interval. It gives up after ``keepaliveProbes`` times.
    private static let keepaliveSeconds: Int = 10
    private static let keepaliveProbes: Int = 3

    /// Lets the kernel notice a dead peer. The clients that connect to a listening socket afterwards inherit this.
    static func enableKeepalive(on channel: any Channel) throws {
        let options = channel.syncOptions
        try options?.setOption(.tcpOption(.init(rawValue: TCP_KEEPIDLE)), value: keepaliveSeconds)
        try options?.setOption(.tcpOption(.init(rawValue: TCP_KEEPINTVL)), value: keepaliveSeconds)
        try options?.setOption(.tcpOption(.init(rawValue: TCP_KEEPCNT)), value: keepaliveProbes)
        // This one is last, so that a socket that inherits it has the others, too.
        try options?.setOption(.socketOption(.so_keepalive), value: 1)
    }

    static func hasKeepalive(_ channel: any Channel) throws -> Bool {
        try channel.syncOptions?.getOption(.socketOption(.so_keepalive)) == 1
    }

    /// Gives a peer as long to acknowledge bytes as it has to respond to the probes. The kernel does not probe a peer that owes an
    /// acknowledgement.
    static func limitSending(on channel: any Channel) throws {
        let milliseconds = keepaliveSeconds * (keepaliveProbes + 1) * 1000
        try channel.syncOptions?.setOption(.tcpOption(.init(rawValue: TCP_USER_TIMEOUT)), value: milliseconds)
    }
}
