import LogFormat

/// Reads and checks the entries of the last segment, up to the last intact one.
struct TailScan {
    /// The state after the last intact entry.
    private(set) var state: LogState
    /// The highest durable mark that is known.
    private(set) var durableMark: UInt64
    /// The highest commit index that an entry's header names.
    private(set) var commitIndex: UInt64
    /// What is wrong with the bytes after the last intact entry; nil if the file ends there.
    private(set) var flaw: SegmentFlaw.Kind?
    private(set) var error: LogError?
    /// States on the way; the first is the one that the scan began with.
    private(set) var checkpoints: [LogState]
    private static let checkpointBytes: UInt64 = 64 << 20
    /// Entries above the highest durable mark, from `firstUnmarked` on. The ones before it were above an earlier mark.
    private var unmarked: [(index: UInt64, offset: UInt64)] = []
    private var firstUnmarked = 0
    private static let forgottenAtOnce = 1024

    /// Where the last intact entry ends.
    var endOffset: UInt64 { state.segment.byteCount }

    /// - Parameters:
    ///   - durableMark: the highest one that is known without reading the entries.
    ///   - verified: the state after an entry up to which the caller has checked the log. If that is in this segment, the scan begins
    ///     there.
    init(_ beginning: SegmentBeginning, durableMark: UInt64, after verified: LogState? = nil) throws(LogError) {
        let isInside = verified?.segment.firstIndex == beginning.header.index
        state = isInside ? verified ?? beginning.state : beginning.state
        self.durableMark = max(durableMark, beginning.durableMark)
        commitIndex = beginning.header.commitIndex
        checkpoints = [state]
        if beginning.header.index > self.durableMark { unmarked.append((beginning.header.index, 0)) }
        var entries = VerifiedEntries(beginning.segment.file, SegmentVerifier(resumingAfter: state))
        var nextCheckpoint = endOffset + Self.checkpointBytes
        do throws(SegmentFailure) {
            while try entries.next() {
                guard let entry = entries.verifier.entry else { continue }
                take(entry, at: entries.verifier.entryOffset)
                guard entries.verifier.byteCount >= nextCheckpoint, let state = entries.verifier.state else { continue }
                checkpoints.append(state)
                nextCheckpoint = state.segment.byteCount + Self.checkpointBytes
            }
        } catch {
            guard let flaw = error.flaw else { throw error.error }
            self.flaw = flaw
            self.error = error.error
        }
        if let end = entries.verifier.state { state = end }
    }

    private mutating func take(_ entry: StoredHeader, at offset: UInt64) {
        commitIndex = max(commitIndex, entry.header.commitIndex)
        if entry.header.index > durableMark { unmarked.append((entry.header.index, offset)) }
        raise(durableMark: entry.durableMark ?? 0)
    }

    /// Where the first entry above the highest durable mark begins. It and all after it may be in memory only. Nil if there is none.
    var unmarkedOffset: UInt64? { firstUnmarked < unmarked.count ? unmarked[firstUnmarked].offset : nil }

    /// Takes into account marks that were found elsewhere.
    mutating func raise(durableMark mark: UInt64) {
        durableMark = max(durableMark, mark)
        while firstUnmarked < unmarked.count, unmarked[firstUnmarked].index <= durableMark { firstUnmarked += 1 }
        if firstUnmarked >= Self.forgottenAtOnce {
            unmarked.removeFirst(firstUnmarked)
            firstUnmarked = 0
        }
    }
}
