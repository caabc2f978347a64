import Common
import Glibc
import LogStore

/// Reads the segments of a data directory in order, and detects missing files.
///
/// A running node deletes its oldest files after the cluster has purged them. That is not damage.
final class SegmentSeries {
    private let options: InputOptions
    private let progress: EntryProgress
    private(set) var log: StoredLog
    private(set) var bounds: LogBounds
    /// The place of the next segment in the log.
    private var place = 0
    /// The beginning of the segment before it; nil if there is none, or if it is damaged.
    private var base: SegmentBase?

    init(in directory: String, _ options: InputOptions, _ progress: EntryProgress) throws(ToolError) {
        (log, bounds) = try Self.list(directory, options)
        self.options = options
        self.progress = progress
    }

    private static func list(_ directory: String, _ options: InputOptions) throws(ToolError) -> (StoredLog, LogBounds) {
        // A log that is followed shows later commits anyway.
        try LogBounds.read(directory, showsRest: options.showsUncommitted, timeout: options.follows ? .zero : LogBounds.commitTimeout)
    }

    /// The next segment that may have selected transactions; nil after the last one.
    func next() throws(ToolError) -> StoredLog.SegmentFile? {
        while let segment = try advance() {
            let wanted = options.readsAll ? nil : options.selection.included
            guard place < log.segments.count, progress.skip(segment, base, before: log.segments[place], without: wanted) else {
                return segment
            }
        }
        return nil
    }

    /// The segment after the one that ``next()`` has returned; nil if that is the last one.
    var following: StoredLog.SegmentFile? { log.segments.dropFirst(place).first }

    /// Moves to the next segment with entries that are shown, and checks that no file is missing before it.
    private func advance() throws(ToolError) -> StoredLog.SegmentFile? {
        while place < log.segments.count {
            let segment = log.segments[place]
            guard segment.firstIndex <= bounds.visible || bounds.showsRest else { return nil }
            if try isPurged(segment) { continue }
            try check(segment)
            place += 1
            return segment
        }
        return nil
    }

    /// Whether a running node has deleted a segment since the files were listed. If nothing was read before, they are listed again.
    private func isPurged(_ segment: StoredLog.SegmentFile) throws(ToolError) -> Bool {
        guard access(segment.path, F_OK) != 0 else { return false }
        let (log, bounds) = try Self.list(log.path, options)
        guard !log.segments.contains(segment) else { return false }
        guard progress.last == 0 else { throw .loss(of: progress.last + 1, in: log.path, log.segments) }
        self.log = log
        self.bounds = bounds
        return true
    }

    // MARK: - Missing files

    /// Checks the beginning of a log that is followed while its node writes it.
    func checkBeginning() throws(ToolError) {
        if let first = log.segments.first { try check(first) } else { try finish() }
    }

    /// Checks that the next segment follows the one before, or that the log begins with it.
    ///
    /// - Throws: `damaged` if a file is missing that may have had selected transactions. Otherwise this is only reported.
    private func check(_ segment: StoredLog.SegmentFile) throws(ToolError) {
        let earlier = base
        base = SegmentBase(of: segment.path)
        // If the beginning is damaged, reading the segment finds that.
        guard options.checksFiles, let base else { return }
        if let earlier, earlier.clusterID != base.clusterID {
            throw ToolError(.damaged, file: segment.path, "the file belongs to a different cluster than the previous file")
        }
        guard place == 0 ? segment.firstIndex > beginning : base.previousIndex != log.segments[place - 1].firstIndex else { return }
        var error = ToolError(
            .damaged, file: log.path,
            "the file with Raft log entries \(base.previousIndex) to \(segment.firstIndex - 1) is missing, although it was not purged")
        // If an exact log is needed to undo transactions, the missing file matters even if all selected transactions are in earlier files:
        // later changes of the same rows may be in it.
        guard !base.follows(selectedBy: options.selection, since: options.needsExactLog ? nil : earlier) else {
            error.hint = "to read the other files, specify them individually: they are in \(log.path)/segments"
            throw error
        }
        options.logLine("\(error); it contained none of the selected transactions")
        progress.last = segment.firstIndex - 1
        progress.complete = progress.last
    }

    /// The index of the first entry of the log if no file is missing.
    private var beginning: UInt64 {
        let last = log.segments.reversed().lazy.compactMap { SegmentBase(of: $0.path) }.first
        return max(1, log.hardState?.beginning ?? 0, bounds.purgeFloor, last?.purgeFloor ?? 0)
    }

    /// Checks what is after the last segment that was read: no file may be missing, and the log may not end too early.
    func finish() throws(ToolError) {
        while place < log.segments.count, access(log.segments[place].path, F_OK) == 0, try advance() != nil {}
        // While the entries were read, a running node may have removed some that were never committed. So the files are listed again before
        // this is an error.
        guard isShort(bounds), case let now = try Self.list(log.path, options).1, isShort(now) else { return }
        guard let last = log.segments.last else {
            throw ToolError(.damaged, file: log.path, "all log files are missing, but the node had Raft log entries up to \(now.durable)")
        }
        let error = ToolError(
            .damaged, file: last.path, "the log ends with Raft log entry \(end(now)), but it had entries up to \(needed(now))",
            hint:
                "if the directory was copied while the node was running, copy it again, starting with the file hardstate; otherwise the "
                + "node cannot start from it and must rejoin with an empty data directory")
        guard !options.needsExactLog, let base, options.selection.isSatisfied(before: base.executed) else { throw error }
        options.logLine("\(error)")
    }

    private func isShort(_ bounds: LogBounds) -> Bool { end(bounds) < needed(bounds) }
    private func end(_ bounds: LogBounds) -> UInt64 { max(bounds.last, progress.complete) }
    private func needed(_ bounds: LogBounds) -> UInt64 { options.needsExactLog ? max(bounds.durable, bounds.visible) : bounds.durable }

    /// Whether the damage is only an incomplete entry at the end of the log: a node is still writing it, or has stopped before it was
    /// complete. A node removes such an entry when it starts.
    func isUnfinishedEnd(_ error: ToolError, of path: String) -> Bool {
        error.code == .damaged && path == log.segments.last?.path && progress.complete >= max(bounds.durable, bounds.visible)
    }
}

extension EntryProgress {
    /// Counts a segment as read if it has none of the wanted transactions. The first entries of this segment and of the next one show this.
    func skip(
        _ segment: StoredLog.SegmentFile, _ base: SegmentBase?, before next: StoredLog.SegmentFile, without wanted: GTIDSet?
    ) -> Bool {
        guard let wanted, let base, let end = SegmentBase(of: next.path), end.previousIndex == segment.firstIndex,
            base.passes(wanted, before: end)
        else { return false }
        last = next.firstIndex - 1
        complete = last
        return true
    }
}

extension ToolError {
    /// The error for an entry that is not in any segment of the log any more.
    static func loss(of index: UInt64, in directory: String, _ segments: [StoredLog.SegmentFile]) -> ToolError {
        guard let first = segments.first, first.firstIndex > index else {
            return ToolError(.damaged, file: directory, "Raft log entry \(index) is committed, but was not found in any segment")
        }
        return ToolError(
            .failure, file: directory, "Raft log entries \(index) to \(first.firstIndex - 1) were purged before they could be read",
            hint: "run the command again, and select the transactions that you need with --gtid or --since")
    }
}
