import Common
import Glibc
import MySQLClient
import Terminal

/// Ends `--follow` if the process receives SIGINT or SIGTERM, or if the reader of the output closes it.
///
/// Create this before any other thread: new threads inherit the signal mask, which blocks these signals.
struct FollowWatch {
    private static let pollNanoseconds = 200_000_000

    /// The signals that ask for the end.
    private static var signals: sigset_t {
        var signals = sigset_t()
        sigemptyset(&signals)
        sigaddset(&signals, SIGINT)
        sigaddset(&signals, SIGTERM)
        return signals
    }

    init(_ stopper: Stopper) {
        var signals = Self.signals
        pthread_sigmask(SIG_BLOCK, &signals, nil)
        _ = WorkerThread { Self.run(stopper) }
    }

    private static func run(_ stopper: Stopper) {
        var signals = Self.signals
        while true {
            var interval = timespec(tv_sec: 0, tv_nsec: pollNanoseconds)
            let signal = sigtimedwait(&signals, nil, &interval)
            if signal > 0 {
                // After the second signal, the process ends at once.
                if stopper.isStopped {
                    PasswordInput.restoreTerminal()
                    _exit(128 + signal)
                }
                stopper.stop()
            }
            var output = pollfd(fd: STDOUT_FILENO, events: 0, revents: 0)
            if poll(&output, 1, 0) > 0, output.revents & Int16(POLLERR | POLLHUP) != 0 { stopper.stop() }
        }
    }
}
