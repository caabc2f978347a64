import Glibc

/// Deletes an incomplete file if a signal ends the process.
///
/// A signal handler may do very little, so the path is prepared for it. There can be one such file at a time.
enum UnfinishedFile {
    private static let signals = [SIGINT, SIGTERM, SIGHUP]
    /// The path as a C string; empty if there is no unfinished file. It is only changed while the signals are blocked.
    private nonisolated(unsafe) static let path = UnsafeMutablePointer<CChar>.allocate(capacity: Int(PATH_MAX) + 1)

    /// Until ``forget()`` is called, a signal that ends the process deletes the file, whether it exists yet or not.
    static func remember(_ name: String) {
        // Before the handlers are installed, because they need the path.
        set(name)
        // Signals that are ignored, as with nohup, stay ignored.
        for signal in signals {
            var old = sigaction()
            guard sigaction(signal, nil, &old) == 0, !isIgnored(old) else { continue }
            var action = sigaction()
            action.__sigaction_handler.sa_handler = { signal in
                if UnfinishedFile.path.pointee != 0 { unlink(UnfinishedFile.path) }
                // From now on, the signal has its default effect.
                Glibc.signal(signal, SIG_DFL)
                raise(signal)
            }
            sigemptyset(&action.sa_mask)
            sigaction(signal, &action, nil)
        }
    }

    /// The file is complete, or was deleted.
    static func forget() { set("") }

    private static func set(_ name: String) {
        var blocked = sigset_t()
        var old = sigset_t()
        sigemptyset(&blocked)
        for signal in signals { sigaddset(&blocked, signal) }
        pthread_sigmask(SIG_BLOCK, &blocked, &old)
        strncpy(path, name, Int(PATH_MAX))
        path[Int(PATH_MAX)] = 0
        pthread_sigmask(SIG_SETMASK, &old, nil)
    }

    /// SIG_IGN is a number in place of a function, and functions cannot be compared.
    private static func isIgnored(_ action: sigaction) -> Bool {
        unsafeBitCast(action.__sigaction_handler.sa_handler, to: Int.self) == unsafeBitCast(SIG_IGN, to: Int.self)
    }
}
