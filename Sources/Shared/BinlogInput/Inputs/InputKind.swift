import Glibc
import LogStore
import MySQLWire
import ObjectStore

/// The kind of an input on the command line.
package enum InputKind: Hashable {
    /// The URL of a server whose binlog is read.
    case server
    /// A node's data directory.
    case directory
    /// The URL of an archive.
    case archive
    /// `-`.
    case standardInput
    /// A file, or something that is read like one, such as a named pipe.
    case file

    package init(of input: String) {
        if MySQLURL.isURL(input) {
            self = .server
        } else if StoreURL.isURL(input) {
            self = .archive
        } else {
            self = input == "-" ? .standardInput : StoredLog.isDirectory(input) ? .directory : .file
        }
    }

    /// The files that an input is read from: itself, or the segments of a data directory; nil if they are not known.
    package static func files(of input: String) -> [String]? {
        InputKind(of: input) == .directory ? try? StoredLog(directory: input).segments.map(\.path) : [input]
    }

    /// Bytes of all inputs; nil if one of them is a pipe or a server, whose size is not known.
    ///
    /// - Parameter archives: the inputs that are archives. Their sizes are estimates.
    package static func byteCount(of inputs: [String], _ archives: [String: ArchiveInput]) -> UInt64? {
        var total: UInt64 = 0
        for input in inputs {
            if let archive = archives[input] {
                total += archive.estimatedBytes
                continue
            }
            guard let files = files(of: input) else { return nil }
            for file in files {
                guard let status = status(file), status.st_mode & S_IFMT == S_IFREG else { return nil }
                total += UInt64(status.st_size)
            }
        }
        return total
    }

    /// Whether an input gives the same bytes each time that it is read: a directory, an archive or an ordinary file.
    package static func isReadableTwice(_ path: String) -> Bool {
        StoreURL.isURL(path) || path != "-" && status(path).map { [S_IFDIR, S_IFREG].contains($0.st_mode & S_IFMT) } ?? false
    }

    private static func status(_ path: String) -> stat? {
        var status = stat()
        return stat(path, &status) == 0 ? status : nil
    }
}
