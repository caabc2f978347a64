import ArgumentParser
import Common
import Synchronization

/// The file of `--gtid @FILE`: GTIDs or sets of them, on lines of their own or separated by commas.
package enum GTIDFile {
    private static let maxBytes = 16 << 20
    /// The options are evaluated several times, but a pipe can be read only once.
    private static let texts = Mutex<[String: String]>([:])

    /// The GTIDs of a file, separated by commas.
    ///
    /// - Throws: `ValidationError` if the file cannot be read, has no GTID, or has a line that is not a GTID set.
    package static func text(at path: String) throws -> String {
        if let known = texts.withLock({ $0[path] }) { return known }
        let bytes: [UInt8]
        do { bytes = try ShortFile.readText(path, maxBytes: maxBytes) } catch { throw ValidationError("@\(path): \(error.reason)") }
        let lines = SavedText.lines(bytes).map { String(decoding: $0, as: UTF8.self) }
        var sets: [String] = []
        for (index, line) in lines.enumerated() {
            if GTIDSelection(plain: line)?.isEmpty == false {
                sets.append(line)
                continue
            }
            // jq and spreadsheets write quotes, and some spreadsheets separate values with semicolons or tabs.
            let content = String(line.prefix { $0 != "#" }).asTypedGTIDSet.filter { $0 != "\"" && $0 != "'" && $0 != "\u{1a}" }
            let set = content.split { $0 == "," || $0 == ";" || $0 == "\t" }.joined(separator: ",")
            if set.asTyped.isEmpty { continue }
            guard (try? GTIDSelection(parsing: set))?.isEmpty == false else {
                let hint = sets.isEmpty ? "remove a column heading, and start comments with #" : "start comments with #"
                throw ValidationError("line \(index + 1) of @\(path) is not a GTID set: '\(line.prefix(100))'; \(hint)")
            }
            sets.append(set)
        }
        // A command that has failed leaves an empty file.
        guard !sets.isEmpty else { throw ValidationError("@\(path) contains no GTIDs") }
        let text = sets.joined(separator: ",")
        texts.withLock { $0[path] = text }
        return text
    }
}
