import Glibc
import Job
import Synchronization
import Terminal

/// The terminal while a command shows the newest state again and again.
///
///     if LiveScreen.open() {
///         defer { LiveScreen.close() }
///         while LiveScreen.key() != "q" { … LiveScreen.draw(lines) … }
///     }
///
/// The terminal gets its former contents and settings back even if a signal ends or stops the process. Only SIGKILL prevents that.
enum LiveScreen {
    /// How often to look for keys and a new size of the window.
    static let tick = Duration.milliseconds(50)

    private static let isOpen = Atomic(false)
    private static let wasContinued = Atomic(false)
    /// The terminal's settings before ``open()``.
    private nonisolated(unsafe) static let settings = UnsafeMutablePointer<termios>.allocate(capacity: 1)
    /// The actions for signals before ``open()``, by number.
    private nonisolated(unsafe) static let actions = UnsafeMutablePointer<sigaction>.allocate(capacity: 65)

    // These switch to the alternate screen and back. The cursor is hidden there, and long lines are not wrapped.
    private static var beginning: StaticString { "\u{1b}[?1049h\u{1b}[?25l\u{1b}[?7l" }
    private static var ending: StaticString { "\u{1b}[?7h\u{1b}[?25h\u{1b}[?1049l" }

    /// - Returns: false if stdout is not a terminal that can be redrawn, or if neither a key nor ^C could end the command.
    static func open() -> Bool {
        guard isatty(STDOUT_FILENO) == 1, getenv("TERM").map({ String(cString: $0) }) != "dumb" else { return false }
        guard isatty(STDIN_FILENO) == 1 || !StopSignals.isIgnored(SIGINT) else { return false }
        settings.initialize(to: termios())
        // Swift creates a static variable when it is first used, which must not happen in a signal handler. So this first use is here.
        wasContinued.store(false, ordering: .relaxed)
        catchSignals([SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGABRT, SIGSEGV, SIGBUS, SIGILL, SIGTRAP, SIGFPE, SIGTSTP])
        signal(SIGCONT) { _ in LiveScreen.wasContinued.store(true, ordering: .relaxed) }
        show()
        return true
    }

    static func close() { restore() }

    private static func show() {
        // While this process is in the background, the terminal has the settings of the shell's prompt. They must not be saved.
        while case let group = tcgetpgrp(STDIN_FILENO), group > 0, group != getpgrp() {
            raise(SIGTTIN)
            usleep(50_000)
        }
        if tcgetattr(STDIN_FILENO, settings) == 0 {
            var silent = settings.pointee
            silent.c_lflag &= ~tcflag_t(ECHO | ICANON)
            isOpen.store(true, ordering: .sequentiallyConsistent)
            tcsetattr(STDIN_FILENO, TCSANOW, &silent)
        } else {
            isOpen.store(true, ordering: .sequentiallyConsistent)
        }
        write(beginning)
    }

    /// A signal handler calls this, so it must not allocate memory or wait.
    private static func restore() {
        guard isOpen.exchange(false, ordering: .sequentiallyConsistent) else { return }
        write(ending)
        tcsetattr(STDIN_FILENO, TCSANOW, settings)
    }

    private static func write(_ text: StaticString) { _ = Glibc.write(STDOUT_FILENO, text.utf8Start, text.utf8CodeUnitCount) }

    /// Restores the terminal before one of the signals has its usual effect.
    private static func catchSignals(_ numbers: [Int32]) {
        for number in numbers {
            // After an ignored signal, the process continues. A handler would close its screen.
            guard !StopSignals.isIgnored(number) else { continue }
            var action = sigaction()
            action.__sigaction_handler.sa_handler = { number in
                LiveScreen.restore()
                // The signal comes again as soon as this function returns.
                sigaction(number, LiveScreen.actions + Int(number), nil)
                raise(number)
            }
            sigemptyset(&action.sa_mask)
            sigaction(number, &action, actions + Int(number))
        }
    }

    // MARK: - While it is open

    static var size: TerminalSize { TerminalSize(of: STDOUT_FILENO) }

    /// Replaces what is shown. What does not fit is cut off.
    ///
    /// The lines are written over the old ones at once. If the screen were cleared first, it would flicker.
    static func draw(_ lines: [String]) {
        if wasContinued.exchange(false, ordering: .relaxed), !isOpen.load(ordering: .relaxed) {
            catchSignals([SIGTSTP])
            show()
        }
        guard isOpen.load(ordering: .relaxed) else { return }
        StandardStreams.write(Array(frame(lines, in: size).utf8))
    }

    /// The text that draws the lines, and erases the rest of the window.
    ///
    /// After a full line, the cursor stays on its last letter, and an erase would remove that letter.
    static func frame(_ lines: [String], in size: TerminalSize) -> String {
        var rows = lines.prefix(size.rows).map { line in
            let shown = truncated(line, to: size.columns)
            return shown == truncated(line, to: size.columns - 1) ? shown + "\u{1b}[K" : shown
        }
        if rows.count < size.rows { rows.append("\u{1b}[J") }
        return "\u{1b}[H" + rows.joined(separator: "\r\n")
    }

    /// The next key that was pressed; nil if there is none.
    static func key() -> Character? {
        var input = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
        var byte: UInt8 = 0
        guard isatty(STDIN_FILENO) == 1, poll(&input, 1, 0) > 0, read(STDIN_FILENO, &byte, 1) == 1 else { return nil }
        return Character(UnicodeScalar(byte))
    }

    /// The beginning of a line that fits. Colours take no room.
    static func truncated(_ line: String, to columns: Int) -> String {
        var result = ""
        var count = 0
        var isColour = false
        for character in line {
            if character == "\u{1b}" { isColour = true }
            if isColour {
                result.append(character)
                isColour = character != "m"
            } else if count < columns {
                result.append(character)
                count += 1
            }
        }
        return result
    }
}
