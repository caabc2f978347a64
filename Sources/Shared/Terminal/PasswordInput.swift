import Common
import Glibc
import Synchronization

/// A signal that came while the user was being asked.
private let caughtSignal = Atomic<Int32>(0)

/// Reads passwords from files and from the terminal.
package enum PasswordInput {
    private static let maxBytes = 4096

    /// Reads the first line of a file. Its bytes may have any encoding, and spaces are a part of the password.
    ///
    /// - Throws: ``PasswordFileError`` with a phrase that begins with the path.
    package static func read(file path: String) throws(PasswordFileError) -> SecretBytes {
        var bytes: [UInt8] = []
        defer { explicit_bzero(&bytes, bytes.count) }
        var text: [UInt8]
        do {
            // Only the first line has a limit.
            bytes = try ShortFile.read(path, upTo: maxBytes)
            text = try ShortFile.text(of: bytes)
        } catch { throw PasswordFileError("\(path) cannot be read: \(error.reason)") }
        defer { explicit_bzero(&text, text.count) }
        let length = SavedText.lines(text)[0].count
        guard length > 0 else { throw PasswordFileError("\(path) is empty; put the secret on its first line") }
        guard length < text.count || bytes.count < maxBytes else {
            throw PasswordFileError("\(path): a secret must be shorter than \(maxBytes) bytes")
        }
        return SecretBytes(text[..<length])
    }

    /// Asks for a password on the terminal, which does not show it. Returns nil if there is no terminal, or no answer.
    ///
    /// ^C, ^\, SIGINT, SIGTERM and SIGHUP end the question, unless they are blocked. The terminal gets its former settings back before the
    /// signal is raised.
    package static func ask(_ prompt: String) -> SecretBytes? { TerminalLine.suspendedForInput { askSilently(prompt) } }

    private static func askSilently(_ prompt: String) -> SecretBytes? {
        var settings = termios()
        guard isatty(STDIN_FILENO) == 1, tcgetattr(STDIN_FILENO, &settings) == 0 else { return nil }
        let terminal = ttyname(STDIN_FILENO).map { open($0, O_WRONLY | O_NOCTTY | O_CLOEXEC) } ?? -1
        defer { if terminal >= 0 { close(terminal) } }
        let output = terminal >= 0 ? terminal : STDERR_FILENO
        let handlers = catchSignals()
        // This discards pending input, so the prompt comes after it: a script such as expect answers at once.
        silence(settings)
        show(prompt, on: output)
        let answer = readAnswer(settings)
        restoreTerminal()
        for (number, handler) in handlers { _ = withUnsafePointer(to: handler) { sigaction(number, $0, nil) } }
        show("\n", on: output)
        switch answer {
        case .text(let secret): return secret
        case .none: return nil
        case .signal(let number):
            kill(getpid(), number)
            return nil
        }
    }

    /// Restores the settings that the terminal had before an open question. Call this if the process ends from another thread.
    package static func restoreTerminal() {
        monitor.locked {
            guard var settings = openSettings else { return }
            openSettings = nil
            tcsetattr(STDIN_FILENO, TCSAFLUSH, &settings)
        }
    }

    private static let monitor = Monitor()
    /// The settings of the terminal before the open question. They are used only inside the monitor.
    private nonisolated(unsafe) static var openSettings: termios?

    /// Reads byte by byte, so that an answer can end after any byte.
    private static func silence(_ settings: termios) {
        monitor.locked {
            openSettings = settings
            var silent = settings
            silent.c_lflag &= ~tcflag_t(ECHO | ICANON | ISIG)
            withUnsafeMutableBytes(of: &silent.c_cc) { characters in
                characters[Int(VMIN)] = 1
                characters[Int(VTIME)] = 0
            }
            tcsetattr(STDIN_FILENO, TCSAFLUSH, &silent)
        }
    }

    private enum Answer {
        case text(SecretBytes)
        case none
        case signal(Int32)
    }

    private static func readAnswer(_ settings: termios) -> Answer {
        var line = [UInt8](repeating: 0, count: maxBytes)
        defer { explicit_bzero(&line, line.count) }
        var count = 0
        var byte: UInt8 = 0
        while true {
            if let number = waitForInput() { return .signal(number) }
            let taken = Glibc.read(STDIN_FILENO, &byte, 1)
            if taken < 0, errno == EINTR { continue }
            if taken != 1 { byte = settings.control(VEOF) }
            switch byte {
            case UInt8(ascii: "\n"), UInt8(ascii: "\r"): return .text(SecretBytes(line[..<count]))
            case settings.control(VINTR): return .signal(SIGINT)
            case settings.control(VQUIT): return .signal(SIGQUIT)
            case settings.control(VEOF): return count == 0 ? .none : .text(SecretBytes(line[..<count]))
            case settings.control(VERASE), 0x08, 0x7f:
                // A character may have several bytes.
                while count > 0 {
                    count -= 1
                    if line[count] & 0xc0 != 0x80 { break }
                }
            case settings.control(VKILL): count = 0
            default:
                guard count < maxBytes else { continue }
                line[count] = byte
                count += 1
            }
        }
    }

    private static let pollMilliseconds: Int32 = 100

    /// Records the signals that would end the process, and returns their former actions. Any thread may receive a signal.
    private static func catchSignals() -> [(number: Int32, handler: sigaction)] {
        // Created here, because a signal handler must not do it.
        caughtSignal.store(0, ordering: .relaxed)
        return [SIGINT, SIGTERM, SIGHUP].map { number in
            var handler = sigaction()
            handler.__sigaction_handler.sa_handler = { caughtSignal.store($0, ordering: .relaxed) }
            var before = sigaction()
            sigaction(number, &handler, &before)
            return (number, before)
        }
    }

    /// Waits until there is something to read. Returns the signal if one came first.
    private static func waitForInput() -> Int32? {
        while true {
            var input = pollfd(fd: STDIN_FILENO, events: Int16(POLLIN), revents: 0)
            let isReady = poll(&input, 1, pollMilliseconds) > 0
            let number = caughtSignal.load(ordering: .relaxed)
            if number > 0 { return number }
            if isReady { return nil }
        }
    }

    private static func show(_ text: String, on descriptor: Int32) {
        _ = Array(text.utf8).withUnsafeBytes { write(descriptor, $0.baseAddress, $0.count) }
    }
}

extension termios {
    /// The control character for an action, such as VINTR.
    fileprivate func control(_ index: Int32) -> UInt8 {
        withUnsafeBytes(of: c_cc) { $0[Int(index)] }
    }
}

/// Why a password cannot be read from a file. It never has the file's content.
package struct PasswordFileError: Error, Hashable, Sendable, CustomStringConvertible {
    package var description: String

    init(_ description: String) { self.description = description }
}
