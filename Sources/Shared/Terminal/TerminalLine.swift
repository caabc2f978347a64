import Common
import Glibc
import Synchronization

/// The last line on the user's terminal. Each new text replaces it, until something else is written.
///
/// Work that knows its progress calls ``show(_:)``, usually through a ``ProgressMeter``. At all other times, ``showElapsedTime(of:)`` keeps a
/// command from looking dead.
package enum TerminalLine {
    private struct State {
        enum Content { case nothing, progress, elapsedTime }

        var content: Content = .nothing
        /// The number of prompts and writes to stdout that are under way.
        var suspensions: Int = 0
        /// Whether the last output has not ended its line, which the elapsed time would erase.
        var isLineOpen: Bool = false
        /// When the user has last seen or typed something. A program that reads stdout needs time to print it, too.
        var lastActivity: MonotonicTime = .now
        var activity: String = "running"
        var hasExited: Bool = false
        var showsElapsedTime: Bool = false
        /// Whether stdin is a pipe from which nothing has come yet. Its writer, such as ssh, may be prompting the user.
        var awaitsInput: Bool = false

        mutating func draw(_ text: String, as new: Content) {
            awaitsInput = awaitsInput && !isReadable(STDIN_FILENO, waits: false)
            guard suspensions == 0, !hasExited, !awaitsInput || new == .progress, isTerminalFree else { return }
            content = new
            writeBytes(empty + fitted(text, to: TerminalSize(of: STDERR_FILENO).columns))
        }

        mutating func erase() { if exchange(&content, with: .nothing) != .nothing { writeBytes(empty) } }
    }

    private static let state = Mutex(State())
    private static let empty = "\r\u{1b}[K"
    private static let quietSeconds: Double = 2
    private static let intervalMicroseconds: UInt32 = 500_000
    /// Wide characters, such as those of Chinese, begin here.
    private static let firstWideScalar: UInt32 = 0x1100

    /// Whether the user may see stdout on the same terminal, directly or through a pipe to a pager.
    package static let sharesTerminalWithOutput: Bool = isatty(STDOUT_FILENO) == 1 || isPipe(STDOUT_FILENO)

    /// Shows the progress of some work. Call this only if stderr is a terminal.
    package static func show(_ text: String) {
        state.withLock { state in
            state.lastActivity = .now
            state.draw(text, as: .progress)
        }
    }

    /// Removes the line if there is one.
    package static func clear() { state.withLock { $0.erase() } }

    /// Until the process exits, shows for how long it has run, whenever it has shown nothing else for two seconds. This does nothing if stderr
    /// is not a terminal.
    ///
    /// - Parameter command: the program's name, and that of its subcommand.
    package static func showElapsedTime(of command: String) {
        guard isatty(STDERR_FILENO) == 1 else { return }
        let start = MonotonicTime.now
        state.withLock { ($0.lastActivity, $0.showsElapsedTime, $0.awaitsInput) = (start, true, isPipe(STDIN_FILENO)) }
        atexit {
            TerminalLine.state.withLock { state in
                state.erase()
                state.hasExited = true
            }
        }
        WorkerThread {
            while true {
                usleep(intervalMicroseconds)
                state.withLock { state in
                    let now = MonotonicTime.now
                    guard state.content != .progress, !state.isLineOpen, now.seconds(since: state.lastActivity) >= quietSeconds else {
                        return
                    }
                    let text = "\(command) (\(ProgressRate.duration(now.seconds(since: start).rounded(.down)))): \(state.activity)"
                    state.draw(text, as: .elapsedTime)
                }
            }
        }.detach()
    }

    /// Sets the phrase that follows the elapsed time, such as what the command waits for.
    package static func describeActivity(_ text: String) {
        let text = UsageText.ofProcess.withoutPasswords(text).onOneLine
        state.withLock { $0.activity = text }
    }

    /// Keeps the line away while `write` writes to stdout.
    ///
    /// - Parameter last: the last byte that it writes; nil if there is none.
    package static func suspended<Value, Failure>(forOutputEndingWith last: UInt8?, _ write: () throws(Failure) -> Value) throws(Failure)
        -> Value
    {
        guard let last, sharesTerminalWithOutput else { return try write() }
        suspend()
        defer { resume(isLineOpen: last != UInt8(ascii: "\n")) }
        return try write()
    }

    /// Keeps the line away while `read` waits for the user to type a line.
    package static func suspendedForInput<Value>(_ read: () -> Value) -> Value {
        suspend()
        defer { resume(isLineOpen: false) }
        return read()
    }

    /// Keeps the elapsed time away until the first bytes of a pipe have come, because its writer may be prompting the user. Call this before
    /// the first read. It returns at once for other files, and if the elapsed time is not shown.
    package static func waitForFirstBytes(of descriptor: Int32) {
        guard state.withLock({ $0.showsElapsedTime }), isPipe(descriptor) else { return }
        suspendedForInput { _ = isReadable(descriptor, waits: true) }
        state.withLock { $0.awaitsInput = false }
    }

    /// The beginning of a text that leaves the last column empty. A line that wraps cannot be erased.
    static func fitted(_ text: String, to columns: Int) -> Substring {
        var used = 0
        return text.prefix { character in
            used += character.unicodeScalars.contains { $0.value >= firstWideScalar } ? 2 : 1
            return used < columns
        }
    }

    static func replace(by text: String) {
        state.withLock { state in
            state.erase()
            guard let last = text.utf8.last else { return }
            writeBytes(text)
            (state.isLineOpen, state.lastActivity) = (last != UInt8(ascii: "\n"), .now)
        }
    }

    private static func suspend() {
        state.withLock { state in
            state.erase()
            state.suspensions += 1
        }
    }

    private static func resume(isLineOpen: Bool) {
        state.withLock { ($0.suspensions, $0.isLineOpen, $0.lastActivity) = ($0.suspensions - 1, isLineOpen, .now) }
    }

    /// False in the background, and while the echo is off: another program of the pipeline then shows a page, or asks for a password.
    private static var isTerminalFree: Bool {
        var settings = termios()
        return tcgetattr(STDERR_FILENO, &settings) == 0 && settings.c_lflag & tcflag_t(ECHO) != 0
            && [-1, getpgrp()].contains(tcgetpgrp(STDERR_FILENO))
    }

    private static func isPipe(_ descriptor: Int32) -> Bool {
        var status = stat()
        return fstat(descriptor, &status) == 0 && status.st_mode & S_IFMT == S_IFIFO
    }

    /// Whether a pipe has bytes, or has ended.
    private static func isReadable(_ descriptor: Int32, waits: Bool) -> Bool {
        var input = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
        return poll(&input, 1, waits ? -1 : 0) > 0
    }

    private static func writeBytes(_ text: String) {
        var bytes = Array(text.utf8)[...]
        while !bytes.isEmpty {
            let count = bytes.withUnsafeBytes { write(STDERR_FILENO, $0.baseAddress, $0.count) }
            if count < 0, errno == EINTR { continue }
            if count <= 0 { return }
            bytes = bytes.dropFirst(count)
        }
    }
}
