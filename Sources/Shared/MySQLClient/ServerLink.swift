import Glibc
import NIOCore

/// The TCP side of a ``MySQLConnection``. The server's kernel acknowledges packets even while MySQL is stalled, so this shows whether the
/// host is up. Any thread may use it, except an event loop.
package struct ServerLink: Sendable {
    /// What this host's kernel knows about the connection.
    package struct State: Sendable {
        /// When the last acknowledgement arrived. It is exact even if this process was not running then.
        package var acknowledgedAt: NIODeadline
        /// Whether the server's host has acknowledged all that was written.
        package var isDelivered: Bool
    }

    /// The IP address and the port to which the server's name has led.
    package let address: SocketAddress
    private let socket: any SocketOptionProvider

    init?(_ channel: any Channel) {
        guard let address = channel.remoteAddress, address.port != nil, let socket = channel as? any SocketOptionProvider else {
            return nil
        }
        self.address = address
        self.socket = socket
    }

    /// Nil if the connection is closed.
    package var state: State? {
        // Data that a route or a firewall of this host has refused is not in `tcpi_unacked`, but its repetition backs off.
        try? socket.getTCPInfo().map { info in
            State(
                acknowledgedAt: .now() - .milliseconds(Int64(info.tcpi_last_ack_recv)),
                isDelivered: info.tcpi_unacked == 0 && info.tcpi_backoff == 0)
        }.wait()
    }
}
