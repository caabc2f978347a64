import LogFormat

/// Computes the leader's next step in writing the archive. It has no clock and does no IO; ``ArchiveWriter`` carries the step out.
///
/// Every step can be repeated, so a new leader begins with an empty ``Progress`` and continues where the last one stopped.
struct ArchiveDecision {
    enum Step: Hashable {
        case wait
        /// Commits a timeline without ancestors, because segments were purged that the archive lacks.
        case beginAfterGap
        /// Writes `timeline.json`, and commits that.
        case storeTimeline
        /// Checks that no other cluster writes the archive, and finds how far the pieces reach.
        case compare
        /// Uploads the visible entries after ``Progress/tailIndex``, as far as they are in one segment.
        case uploadPiece
        /// Ends the last segment, because it has too many pieces.
        case roll
        /// The three steps for the closed segment at `archivedBelow`.
        case uploadSegment, readBack, record
        /// Deletes some pieces of the segments before this one.
        case deletePieces(below: UInt64)

        /// Nil for ``wait``.
        var job: Job? {
            switch self {
            case .wait: nil
            case .beginAfterGap, .storeTimeline: .timeline
            case .compare: .comparison
            case .uploadPiece: .tail
            case .roll: .roll
            case .uploadSegment, .readBack, .record: .segment
            case .deletePieces: .pieces
            }
        }
    }

    /// Steps that fail and pause together. Each job has its own pause, so that one that fails does not hold up the others.
    enum Job: Hashable, CaseIterable { case timeline, comparison, tail, roll, segment, pieces }

    /// How far the closed segment at `archivedBelow` is.
    enum Stage: Hashable {
        case missing
        /// The store has an object with its name.
        case stored
        case verified
        /// No foreign object was found after it was verified. If two clusters upload a segment and compare afterwards, at least one sees the other.
        case compared
    }

    /// What this leader has done in its term.
    struct Progress: Hashable {
        /// The uptime at the last comparison; nil if none counts.
        var comparedAt: UInt64?
        /// The last entry that the store has without a hole, in a recorded segment or in pieces.
        var tailIndex: UInt64 = 0
        /// The number of pieces in the segment of that entry.
        var pieceCount = 0
        /// The uptime before which no piece is uploaded.
        var pieceDueAt: UInt64 = 0
        var stage = Stage.missing
        /// No piece is left in the segments before this one.
        var piecesDeletedBelow: UInt64 = 0
        /// The uptime before which a job is not tried again.
        var retryAt: [Job: UInt64] = [:]
    }

    /// A reader of the tail lists and requests every piece, and one page of a listing has so many names.
    static let maxPieces = 1000
    /// A comparison counts for so long. An idle leader repeats it, too, because pieces may have been lost since.
    static let comparisonMilliseconds: UInt64 = 60_000

    /// Milliseconds of uptime.
    var now: UInt64
    /// As committed.
    var archive: ArchiveSettings
    /// The first segment that the nodes still have.
    var firstLocalIndex: UInt64
    var visibleIndex: UInt64
    /// The number of segments from `archivedBelow` on that a visible segment entry follows.
    var waitingSegments: Int
    var progress: Progress

    var next: Step {
        guard archive.pause == nil else { return .wait }
        if firstLocalIndex > archive.archivedBelow { return first(of: .beginAfterGap) }
        if !archive.isTimelineStored { return first(of: .storeTimeline) }
        guard let comparedAt = progress.comparedAt else { return first(of: .compare) }
        let isOld = now >= comparedAt + Self.comparisonMilliseconds
        // The tail comes first, because it limits what a loss of all nodes costs.
        return first(of: rollStep, tailStep(comparesFirst: isOld), cleaningStep, segmentStep, isOld ? .compare : nil)
    }

    private func first(of steps: Step?...) -> Step {
        steps.compactMap { $0 }.first { $0.job.flatMap { progress.retryAt[$0] } ?? 0 <= now } ?? .wait
    }

    private var rollStep: Step? { waitingSegments == 0 && progress.pieceCount >= Self.maxPieces ? .roll : nil }

    private func tailStep(comparesFirst: Bool) -> Step? {
        // With a backlog, pieces would only delay the segments with the same bytes. But pieces that have begun a segment also end it.
        let hasBacklog = waitingSegments > (progress.tailIndex < archive.archivedBelow ? 0 : 1)
        guard !hasBacklog, progress.tailIndex < visibleIndex, now >= progress.pieceDueAt else { return nil }
        return comparesFirst ? .compare : .uploadPiece
    }

    private var cleaningStep: Step? {
        progress.piecesDeletedBelow < archive.archivedBelow ? .deletePieces(below: archive.archivedBelow) : nil
    }

    private var segmentStep: Step? {
        guard waitingSegments > 0 else { return nil }
        switch progress.stage {
        case .missing: return .uploadSegment
        case .stored: return .readBack
        case .verified: return .compare
        case .compared: return .record
        }
    }
}
