import Foundation
import Glibc
import TestSupport
import Testing

/// The state of the terminal after a program has asked for a password, also if nobody answers.
@Suite struct PasswordPromptTests {
    /// A terminal of its own, held open so that it keeps its settings.
    final class Terminal {
        /// TIOCSPTLCK and TIOCGPTN of Linux's `ioctls.h`.
        private static let setLock: UInt = 0x4004_5431
        private static let getNumber: UInt = 0x8004_5430

        private let master: Int32
        private let slave: Int32
        let path: String

        init() throws {
            master = open("/dev/ptmx", O_RDWR | O_NOCTTY | O_CLOEXEC)
            var isLocked: Int32 = 0
            var number: UInt32 = 0
            try #require(master >= 0 && ioctl(master, Self.setLock, &isLocked) == 0 && ioctl(master, Self.getNumber, &number) == 0)
            path = "/dev/pts/\(number)"
            slave = open(path, O_RDWR | O_NOCTTY | O_CLOEXEC)
            try #require(slave >= 0)
        }

        deinit {
            close(slave)
            close(master)
        }

        var echoes: Bool {
            var settings = termios()
            return tcgetattr(slave, &settings) == 0 && settings.c_lflag & tcflag_t(ECHO) != 0
        }

        /// While it is suspended, a write to the terminal blocks.
        func setOutput(suspended: Bool) { tcflow(slave, suspended ? TCOOFF : TCOON) }

        func resize(columns: UInt16) throws {
            var size = winsize(ws_row: 24, ws_col: columns, ws_xpixel: 0, ws_ypixel: 0)
            try #require(ioctl(master, UInt(TIOCSWINSZ), &size) == 0)
        }

        func type(_ text: String) {
            _ = Array(text.utf8).withUnsafeBytes { write(master, $0.baseAddress, $0.count) }
        }

        /// What was written to the terminal since the last call.
        func output() -> String {
            var text: [UInt8] = []
            var bytes = [UInt8](repeating: 0, count: 4096)
            var input = pollfd(fd: master, events: Int16(POLLIN), revents: 0)
            while poll(&input, 1, 0) > 0 {
                let count = read(master, &bytes, bytes.count)
                guard count > 0 else { break }
                text += bytes.prefix(count)
            }
            return String(decoding: text, as: UTF8.self)
        }
    }

    private static func asking(on terminal: Terminal, _ options: [String] = []) async throws
        -> ChildProcess
    {
        // No server listens on this port. The program asks for the password before it connects.
        let process = try ChildProcess(
            try Repository.program("binlog-inspect"), options + ["mysql://root@127.0.0.1:1"],
            environment: ["MYSQL_PWD": nil, "HOME": "/nonexistent"], standardInput: terminal.path)
        try await eventually("the question for the password") { !terminal.echoes }
        return process
    }

    @Test("^C ends the question at once, and the terminal shows again what is typed")
    func interrupted() async throws {
        let terminal = try Terminal()
        let process = try await Self.asking(on: terminal)
        terminal.type("secr\u{03}")
        #expect(try await process.exit(within: .seconds(120)) == .signal(SIGINT))
        #expect(terminal.echoes)
    }

    @Test("a signal from elsewhere ends the question, and the terminal shows again what is typed", arguments: [SIGTERM, SIGHUP])
    func signaled(number: Int32) async throws {
        let terminal = try Terminal()
        let process = try await Self.asking(on: terminal)
        process.signal(number)
        #expect(try await process.exit(within: .seconds(120)) == .signal(number))
        #expect(terminal.echoes)
    }

    @Test("a process that is ended by its second SIGINT leaves the terminal as it was")
    func endedFromElsewhere() async throws {
        let terminal = try Terminal()
        let process = try await Self.asking(on: terminal, ["--follow"])
        try await eventually("the process to heed SIGINT") {
            process.signal(SIGINT)
            return !process.isRunning
        }
        #expect(try await process.exit(within: .seconds(120)) == .code(128 + SIGINT))
        #expect(terminal.echoes)
    }

    @Test("the echo is off before the prompt appears, so an immediate answer is neither shown nor discarded")
    func immediateAnswer() async throws {
        let terminal = try Terminal()
        terminal.setOutput(suspended: true)
        let process = try await Self.asking(on: terminal)
        terminal.type("secret\n")
        terminal.setOutput(suspended: false)
        #expect(try await process.exit(within: .seconds(120)) == .code(69))
        let shown = terminal.output()
        #expect(shown.lowercased().contains("password") && !shown.contains("secret"), "\(shown)")
    }

    @Test("an answer is taken, with its corrections, and the terminal is as it was")
    func answered() async throws {
        let terminal = try Terminal()
        let process = try await Self.asking(on: terminal)
        terminal.type("x\u{7f}secret\n")
        #expect(try await process.exit(within: .seconds(120)) == .code(69))
        #expect(terminal.echoes)
    }
}
