import Common
import FoundationEssentials
import Glibc

/// A program that runs beside the command, and ends with it, also after `kill -9` of the command.
///
///     let server = try BoundProcess("/usr/sbin/mysqld", ["--no-defaults"], output: folder.path + "/mysqld.log")
///
/// The program has a process group of its own. A shell in that group waits at a pipe whose other end only the command has, and kills the
/// group when the pipe closes. `PR_SET_PDEATHSIG` would miss a program behind a wrapper script, and one that changes its user.
final class BoundProcess {
    private static let watcher = #"(read -r word <&3; [ "$word" = keep ] || kill -KILL 0) >/dev/null & exec "$@" 3<&-"#
    private static let pollMicroseconds: UInt32 = 10_000

    /// The number of the process and of its group.
    let id: pid_t
    private let output: String
    /// The command's end of the pipe; nil after ``keep()`` and ``end()``.
    private var pipeEnd: Int32?
    private var status: Int32?

    /// Starts the program.
    ///
    /// - Parameters:
    ///   - environment: all its variables.
    ///   - output: the file to which its stdout and stderr are appended.
    ///   - writable: the folders of its ``WriteLimit``; nil for no limit.
    ///   - streams: the descriptors that become its stdin and its stdout. Without them, it gets nothing on stdin.
    init(
        _ program: String, _ arguments: [String], environment: [String: String], output: String, writable: [String]? = nil,
        streams: (input: Int32, output: Int32)? = nil
    )
        throws(ToolError)
    {
        var ends: [Int32] = [0, 0]
        guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0 else {
            throw .system("cannot start \(program)")
        }
        defer { close(ends[0]) }
        var (actions, attributes) = (posix_spawn_file_actions_t(), posix_spawnattr_t())
        posix_spawn_file_actions_init(&actions)
        posix_spawnattr_init(&attributes)
        defer {
            posix_spawn_file_actions_destroy(&actions)
            posix_spawnattr_destroy(&attributes)
        }
        posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, output, O_WRONLY | O_CREAT | O_APPEND, 0o600)
        posix_spawn_file_actions_adddup2(&actions, streams?.output ?? STDERR_FILENO, STDOUT_FILENO)
        if let streams {
            posix_spawn_file_actions_adddup2(&actions, streams.input, STDIN_FILENO)
        } else {
            posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0)
        }
        // This comes last, because one of the streams may have that number.
        posix_spawn_file_actions_adddup2(&actions, ends[0], 3)
        // The threads of tasks block signals, and the command ignores some. A program would inherit both.
        var (none, all) = (sigset_t(), sigset_t())
        sigemptyset(&none)
        sigfillset(&all)
        posix_spawnattr_setsigmask(&attributes, &none)
        posix_spawnattr_setsigdefault(&attributes, &all)
        posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF))
        let words = (["sh", "-c", Self.watcher, "kingbus-ctl", program] + arguments).map { strdup($0) } + [nil]
        let variables = environment.map { strdup("\($0.key)=\($0.value)") } + [nil]
        defer { for text in words + variables { free(text) } }
        var id: pid_t = 0
        let spawn = { posix_spawn(&id, "/bin/sh", &actions, &attributes, words, variables) }
        let result = writable.map { WriteLimit.start(writingOnlyBelow: $0, spawn) } ?? spawn()
        guard result == 0 else {
            close(ends[1])
            throw .system("cannot start \(program)", result)
        }
        self.id = id
        self.output = output
        pipeEnd = ends[1]
        StopCleanup.change { $0.groups.insert(id) }
    }

    deinit { end() }

    /// Its exit code, or 128 and the number of the signal that has ended it; nil while it runs.
    var exitCode: Int32? {
        var raw: Int32 = 0
        guard status == nil, case let found = waitpid(id, &raw, WNOHANG), found != 0 else { return status }
        // After an error, ``StopCleanup`` has killed it.
        status = found != id ? 128 + SIGKILL : raw & 0x7f == 0 ? raw >> 8 & 0xff : 128 + raw & 0x7f
        return status
    }

    /// Blocks until it has ended, and returns ``exitCode``.
    ///
    /// - Parameter meanwhile: is called some hundred times a second. Its error ends the waiting.
    @discardableResult
    func wait<Failure>(meanwhile: () throws(Failure) -> Void) throws(Failure) -> Int32 {
        while true {
            if let exitCode { return exitCode }
            try meanwhile()
            usleep(Self.pollMicroseconds)
        }
    }

    /// Kills it, and waits until it is gone. This does nothing after ``keep()``.
    func end() {
        guard let pipeEnd = pipeEnd.take() else { return }
        StopCleanup.change { $0.groups.remove(id) }
        // The shell keeps the group's number in use, so no other group can have it.
        kill(-id, SIGKILL)
        close(pipeEnd)
        wait {}
    }

    /// Lets it run on after the command.
    ///
    /// - Returns: its process id.
    func keep() -> Int32 {
        if let pipeEnd = pipeEnd.take() {
            StopCleanup.change { $0.groups.remove(id) }
            write(pipeEnd, "keep\n", "keep\n".utf8.count)
            close(pipeEnd)
        }
        return id
    }

    /// The last lines of its output, from at most 64 KiB.
    var lastLines: [String] {
        let file = open(output, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return [] }
        defer { close(file) }
        var bytes = [UInt8](repeating: 0, count: 64 << 10)
        let count = pread(file, &bytes, bytes.count, max(0, lseek(file, 0, SEEK_END) - bytes.count))
        return String(decoding: bytes.prefix(max(0, count)), as: UTF8.self).split(whereSeparator: \.isNewline).map(String.init)
    }

    /// The path of a program.
    ///
    /// - Parameter folders: are searched after `PATH`.
    /// - Returns: nil if there is no such program.
    static func path(of name: String, alsoIn folders: [String] = []) -> String? {
        let path = ProcessInfo.processInfo.environment["PATH"]?.split(separator: ":").map(String.init) ?? []
        let candidates = name.contains("/") ? [name] : (path + folders).map { "\($0)/\(name)" }
        return candidates.first { candidate in
            var status = stat()
            return stat(candidate, &status) == 0 && status.st_mode & S_IFMT == S_IFREG && access(candidate, X_OK) == 0
        }
    }
}

extension ToolError {
    /// A call of the operating system has failed.
    static func system(_ what: String, _ number: Int32 = errno, hint: String? = nil) -> ToolError {
        ToolError(.failure, "\(what): \(String(cString: strerror(number)))", hint: hint)
    }
}
