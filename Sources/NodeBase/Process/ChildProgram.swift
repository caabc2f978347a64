import Common
import FoundationEssentials
import Glibc
import MySQLClient

/// Another program of Kingbus, from the folder of this one. It runs without a shell.
package struct ChildProgram {
    var name: String
    var arguments: [String]
    /// What is added to this process's environment. Unlike the arguments, other users cannot see it.
    var environment: [String: String]
    /// The file to which the program's output and errors are appended.
    var output: String

    package init(name: String, arguments: [String], environment: [String: String] = [:], output: String) {
        self.name = name
        self.arguments = arguments
        self.environment = environment
        self.output = output
    }

    /// The pause between two checks whether the program has ended, in milliseconds.
    private static let interval: UInt64 = 20

    /// Waits until the program has ended.
    ///
    /// - Returns: its exit code; nil if it was killed, because the time was over or the stopper ended the waiting.
    package func run(within milliseconds: UInt64, stopper: Stopper) throws(NodeError) -> Int32? {
        let deadline = MonotonicTime.inMilliseconds(milliseconds)
        let pid = try start()
        var status: Int32 = 0
        while true {
            let ended = waitpid(pid, &status, WNOHANG)
            if ended == pid { break }
            // If the system does not keep its exit code, the id may belong to another process by now.
            guard ended == 0 else { return nil }
            guard stopper.pause(milliseconds: Self.interval), MonotonicTime.now < deadline else {
                kill(pid, SIGKILL)
                while waitpid(pid, &status, 0) < 0, errno == EINTR {}
                return nil
            }
        }
        return status & 0x7f == 0 ? status >> 8 & 0xff : nil
    }

    private func start() throws(NodeError) -> pid_t {
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0)
        posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, output, O_WRONLY | O_CREAT | O_APPEND, 0o640)
        posix_spawn_file_actions_adddup2(&actions, STDOUT_FILENO, STDERR_FILENO)
        closeOthers(&actions)

        // This thread may block signals, which the program would inherit.
        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        var signals = sigset_t()
        sigemptyset(&signals)
        posix_spawnattr_setsigmask(&attributes, &signals)
        sigfillset(&signals)
        posix_spawnattr_setsigdefault(&attributes, &signals)
        posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF))

        let path = Self.folder + name
        let words = ([path] + arguments).map { strdup($0) } + [nil]
        let variables = allVariables.map { strdup($0) } + [nil]
        defer { for text in words + variables { free(text) } }
        var pid: pid_t = 0
        let code = posix_spawn(&pid, path, &actions, &attributes, words, variables)
        guard code == 0 else { throw NodeError("\(path) cannot be started: \(String(cString: strerror(code)))") }
        return pid
    }

    private var allVariables: [String] {
        var variables: [String] = []
        var next = environ
        while let text = next.pointee {
            let variable = String(cString: text)
            if !environment.keys.contains(where: { variable.hasPrefix("\($0)=") }) { variables.append(variable) }
            next += 1
        }
        return variables + environment.map { "\($0)=\($1)" }
    }

    /// The program may outlive this process, and would keep its ports.
    private func closeOthers(_ actions: inout posix_spawn_file_actions_t) {
        typealias CloseFrom = @convention(c) (UnsafeMutablePointer<posix_spawn_file_actions_t>, Int32) -> Int32
        // Glibc has this function from version 2.34 on, and Swift does not import it.
        guard let address = dlsym(dlopen(nil, RTLD_NOW), "posix_spawn_file_actions_addclosefrom_np") else { return }
        _ = unsafeBitCast(address, to: CloseFrom.self)(&actions, STDERR_FILENO + 1)
    }

    /// The folder of this program, with a slash at the end.
    private static let folder: String = {
        let program = (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")) ?? ""
        return program.lastIndex(of: "/").map { String(program[...$0]) } ?? ""
    }()
}
