import Synchronization

/// Reports each subject only once, even if several threads find it repeatedly. After ``maxCount`` lines, it prints a last message and
/// stops, because an input may have any number of tables.
package final class WarnOnce: @unchecked Sendable {  // `write` is thread-safe: it writes whole lines.
    package static let maxCount = 1000

    private let reported = Mutex<Set<String>>([])
    private let write: (String) -> Void

    /// - Parameter write: writes a line to stderr. Any thread calls it.
    package init(_ write: @escaping (String) -> Void) { self.write = write }

    /// - Parameters:
    ///   - subject: what the line is about. There is one line for each subject.
    ///   - line: made only if it is reported.
    package func logLine(about subject: String, _ line: @autoclosure () -> String) {
        let isLast = reported.withLock { reported -> Bool? in
            guard reported.count < Self.maxCount, reported.insert(subject).inserted else { return nil }
            return reported.count == Self.maxCount
        }
        guard let isLast else { return }
        write(line())
        if isLast { write("further messages of this kind are suppressed") }
    }
}
