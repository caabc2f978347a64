import Glibc
import Synchronization

/// Catches the first SIGINT and the first SIGTERM, so that the command can clean up. A second one ends the program.
package struct StopSignals {
    private static let caught = Atomic(false)

    /// Whether one of the signals has come.
    package static var areCaught: Bool { caught.load(ordering: .relaxed) }

    private var former: [(number: Int32, action: sigaction)] = []

    package init() {
        for number in [SIGINT, SIGTERM] where !Self.isIgnored(number) {
            var (action, old) = (sigaction(), sigaction())
            action.__sigaction_handler.sa_handler = { _ in StopSignals.caught.store(true, ordering: .relaxed) }
            action.sa_flags = SA_RESTART | Int32(bitPattern: SA_RESETHAND)
            sigaction(number, &action, &old)
            former.append((number, old))
        }
    }

    /// Whether the process ignores a signal. If a script starts a command in the background, the shell makes the command ignore ^C.
    package static func isIgnored(_ number: Int32) -> Bool {
        var action = sigaction()
        sigaction(number, nil, &action)
        // Swift cannot compare C functions. Both values have the size of a pointer.
        return unsafeBitCast(action.__sigaction_handler.sa_handler, to: Int.self) == unsafeBitCast(SIG_IGN, to: Int.self)
    }

    /// Gives the signals their former actions.
    package func release() {
        for (number, action) in former { _ = withUnsafePointer(to: action) { sigaction(number, $0, nil) } }
    }
}
