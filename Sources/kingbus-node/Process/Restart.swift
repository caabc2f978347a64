import FoundationEssentials
import Glibc
import NodeBase

/// Runs this program again with the same arguments, in the same process. So it needs no service manager, and one notices nothing.
///
/// For the data directory and for all clients, this is the same as a crash.
///
/// - Parameter variables: added to its environment.
func restartProcess(with variables: [String: String] = [:]) -> Never {
    for (name, value) in variables { setenv(name, value, 1) }
    // A package update may have replaced the file. The new one has the same path.
    let path = ((try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")) ?? "").replacing(" (deleted)", with: "")
    // The ports and the lock of the data directory must be free afterwards.
    for name in (try? FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd")) ?? [] {
        if let descriptor = Int32(name), descriptor > STDERR_FILENO { _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC) }
    }
    // The new program inherits the signal mask of this thread, and worker threads block all signals.
    var none = sigset_t()
    sigemptyset(&none)
    pthread_sigmask(SIG_SETMASK, &none, nil)
    execv(path, CommandLine.unsafeArgv)
    NodeFailure().end("failed to restart \(path): \(String(cString: strerror(errno)))")
}
