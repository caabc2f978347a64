import Common
import Glibc
import LogStore

/// The entries of a segment file that may be printed if the user named the file, and not its data directory.
package enum SegmentBounds {
    /// Reads the bounds of the data directory that the file is in, or else those that the file itself gives. Nil if it is not a segment.
    package static func find(of path: String) throws(ToolError) -> LogBounds? {
        guard StoredLog.isSegment(path) else { return nil }
        if let directory = dataDirectory(of: path), let log = try? StoredLog(directory: directory) {
            let next = later(than: path, in: log)?.first
            return try LogBounds.read(directory, through: next.map { $0.firstIndex - 1 } ?? .max).bounds
        }
        return try LogBounds(ofSegment: path)
    }

    /// The segments with committed entries after the segment that the user named. Nil if the file is not in a data directory.
    static func segments(behind path: String) -> (files: [StoredLog.SegmentFile], bounds: LogBounds)? {
        guard StoredLog.isSegment(path), let directory = dataDirectory(of: path), let (log, bounds) = try? LogBounds.read(directory),
            let later = later(than: path, in: log)
        else { return nil }
        return (later.filter { $0.firstIndex <= bounds.visible }, bounds)
    }

    /// The segments after the one with this file's name; nil if the log does not have it.
    private static func later(than path: String, in log: StoredLog) -> ArraySlice<StoredLog.SegmentFile>? {
        let name = path.split(separator: "/").last
        return log.segments.firstIndex { $0.path.split(separator: "/").last == name }.map { log.segments[($0 + 1)...] }
    }

    /// The data directory, which is the parent of the folder with the segments.
    private static func dataDirectory(of path: String) -> String? {
        guard let resolved = realpath(path, nil) else { return nil }
        defer { free(resolved) }
        let parts = String(cString: resolved).split(separator: "/", omittingEmptySubsequences: false)
        return parts.count > 2 ? parts.dropLast(2).joined(separator: "/") : nil
    }
}
