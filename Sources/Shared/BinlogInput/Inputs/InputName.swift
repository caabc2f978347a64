import BinlogReader
import Common
import Glibc

/// A name that identifies an input, whatever path is used for it.
enum InputName {
    private static let compressedEndings = [".gz", ".zst"]

    /// Returns the same name for a file, for links to it, and for a compressed copy next to it. Other inputs keep their names.
    static func normal(_ path: String) -> String {
        let resolved = realpath(path, nil)
        defer { free(resolved) }
        let name = resolved.map { String(cString: $0) } ?? path
        let plain = withoutEnding(name)
        // After a RESET, a server uses the same file names again. Then the compressed file may be an older binlog, and not a copy of the
        // other file.
        guard plain != name, let beginning = beginning(of: name), beginning == self.beginning(of: plain) else { return name }
        return plain
    }

    /// The name of a compressed file before it was compressed. Other names are returned unchanged.
    static func withoutEnding(_ name: String) -> String {
        let ending = compressedEndings.first { name.hasSuffix($0) }
        return String(name.dropLast(ending?.count ?? 0))
    }

    /// The path of the file with this name, which may be compressed now; nil if there is none.
    static func existing(_ name: String) -> String? {
        ([""] + compressedEndings).lazy.map { name + $0 }.first(where: InputKind.isReadableTwice)
    }

    /// The time, the server id and the length of the first event. These differ between binlog files of the same name. Nil if the file is
    /// not a binlog.
    private static func beginning(of path: String) -> [UInt32]? {
        guard let input = try? ByteInput(path: path, expands: true), var reader = try? EventReader(input),
            let header = try? reader.next()
        else { return nil }
        return [header.timestamp, header.serverID, header.eventLength]
    }
}
