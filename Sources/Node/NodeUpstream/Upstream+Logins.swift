import Glibc
import NIOCore

/// Keeps logins that get no answer from harming a server: see ``StalledLogins``.
extension Upstream {
    /// A connection that has not logged in yet.
    struct OpenLogin: Equatable {
        var handler: UpstreamConnection
        var context: ChannelHandlerContext

        static func == (left: OpenLogin, right: OpenLogin) -> Bool { left.handler === right.handler }
    }

    /// The kernel asks a silent server's machine after this many seconds whether the connection still exists, and then as often.
    private static let keepaliveSeconds = 5

    /// Lets ``stalledLogins`` know how the login of a connection goes.
    func watchLogin(of handler: UpstreamConnection) {
        loop.preconditionInEventLoop()
        let (server, began) = (handler.endpoint, NIODeadline.now())
        handler.onLoginStall = { [self, unowned handler] failure, context in
            loop.preconditionInEventLoop()
            for option in [TCP_KEEPIDLE, TCP_KEEPINTVL] {
                // Without the option, the login only ends later.
                try? context.channel.syncOptions?.setOption(.tcpOption(.init(rawValue: option)), value: Self.keepaliveSeconds)
            }
            let oldest = stalledLogins[server, default: .init()].stalled(OpenLogin(handler: handler, context: context), failure, at: .now())
            if let oldest { oldest.handler.leave(oldest.context) }
        }
        handler.onLoginEnd = { [self, unowned handler] failure, context in
            loop.preconditionInEventLoop()
            stalledLogins[server]?.ended(OpenLogin(handler: handler, context: context), failure, after: .now() - began, at: .now())
        }
    }

    func endLoginPauses() {
        loop.preconditionInEventLoop()
        for server in stalledLogins.keys { stalledLogins[server]?.endPause() }
    }

    func closeStalledLogins() {
        loop.preconditionInEventLoop()
        let logins = stalledLogins.values.flatMap(\.open)
        stalledLogins = [:]
        for login in logins { login.handler.leave(login.context) }
    }
}
