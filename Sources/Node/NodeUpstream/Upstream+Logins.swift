import Glibc
import NIOCore

/// Applies ``StalledLogins`` to each connection that the upstream opens: a login to which a MySQL server does not respond in time stays
/// open, and further logins at that server pause. MySQL would count each aborted login toward `max_connect_errors`, and block the host.
extension Upstream {
    /// A connection that has not logged in yet.
    struct OpenLogin: Equatable {
        var handler: UpstreamConnection
        var context: ChannelHandlerContext

        static func == (left: OpenLogin, right: OpenLogin) -> Bool { left.handler === right.handler }
    }

    /// The idle time and the interval of TCP keepalive for a stalled login. Keepalive ends the connection if the server's host is gone.
    private static let keepaliveSeconds = 5

    /// Reports to ``stalledLogins`` when the login of a connection stalls or ends.
    func monitorLogin(of handler: UpstreamConnection) {
        loop.preconditionInEventLoop()
        let server = handler.endpoint
        let began = NIODeadline.now()
        handler.onLoginStall = { [self, unowned handler] failure, context in
            loop.preconditionInEventLoop()
            for option in [TCP_KEEPIDLE, TCP_KEEPINTVL] {
                // An error is harmless: without the option, a dead connection is only detected later.
                try? context.channel.syncOptions?.setOption(.tcpOption(.init(rawValue: option)), value: Self.keepaliveSeconds)
            }
            let oldest = stalledLogins[server, default: .init()].recordStall(
                OpenLogin(handler: handler, context: context), failure, at: .now())
            if let oldest { oldest.handler.closeQuietly(oldest.context) }
        }
        handler.onLoginEnd = { [self, unowned handler] failure, context in
            loop.preconditionInEventLoop()
            stalledLogins[server]?.recordEnd(OpenLogin(handler: handler, context: context), failure, after: .now() - began, at: .now())
        }
    }

    /// Allows the next login at each server at once, because the cause of the stall may be gone.
    func endLoginPauses() {
        loop.preconditionInEventLoop()
        for server in stalledLogins.keys { stalledLogins[server]?.endPause() }
    }

    func closeStalledLogins() {
        loop.preconditionInEventLoop()
        let logins = stalledLogins.values.flatMap(\.open)
        stalledLogins = [:]
        for login in logins { login.handler.closeQuietly(login.context) }
    }
}
