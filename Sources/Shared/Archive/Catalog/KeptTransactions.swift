import Common
import LogFormat
import LogStore

/// Transactions that a timeline has, and that readers of another one do not get.
package struct HiddenTransactions: Hashable, Sendable, CustomStringConvertible {
    package let timeline: TimelineID
    /// They are not empty. The failure is the object without which they are not known.
    package let gtids: Result<GTIDSet, ArchiveError>

    package init(timeline: TimelineID, gtids: Result<GTIDSet, ArchiveError>) { (self.timeline, self.gtids) = (timeline, gtids) }

    /// A noun phrase, such as "3e11fa47-…:25-36 in the timeline 20261225T213000Z-3fa9c1d2".
    package var description: String {
        switch gtids {
        case .success(let gtids): "\(gtids) in the timeline \(timeline)"
        case .failure(let error): "unknown transactions in the timeline \(timeline) (\(error))"
        }
    }
}

/// The rule for timelines: nothing begins or chooses one that hides transactions without saying which. The leader refuses, and tools warn.
///
///     let hidden = try KeptTransactions(through: state).hidden(of: try archive.timelineIDs(), in: archive)
///
/// This is what the timeline has that is begun or chosen. It compares GTIDs and not entries, because a restored cluster reads the same
/// transactions from the primary again.
package struct KeptTransactions: Sendable {
    private let gtids: GTIDSet
    private let lost: GTIDSet
    private let passedIndex: UInt64

    /// - Parameters:
    ///   - end: the state at the timeline's end; nil if it has no entries.
    ///   - earlier: the transactions before its beginning, if their absence counts.
    ///   - passedIndex: a timeline that ends before this entry was left long ago. Its pieces are read only if there is a sign of hidden
    ///     transactions, and it need not be readable. With 0, everything is compared.
    package init(through end: LogState?, without earlier: GTIDSet = GTIDSet(), passedIndex: UInt64 = 0) {
        (lost, self.passedIndex) = (end?.lost ?? GTIDSet(), passedIndex)
        gtids = (end?.executed ?? GTIDSet()).subtracting(lost).subtracting(earlier)
    }

    /// What the timelines have beyond these transactions, each in its own objects.
    ///
    /// - Throws: ``ArchiveError`` if the store fails; never for damage.
    package func hidden(of timelines: [TimelineID], in archive: ArchiveStore) throws(ArchiveError) -> [HiddenTransactions] {
        var hidden: [HiddenTransactions] = []
        for id in timelines {
            let own = ArchiveCatalog(archive, objectsOf: id)
            let last = try own.lastName()
            let pieces = try archive.list(PieceName.self, in: id).map(\.name)
            guard let lastIndex = [last?.firstIndex, pieces.last?.firstIndex].compactMap(\.self).max() else { continue }
            do throws(ArchiveError) {
                let gtids = try self.hidden(in: own, last: last, pieces: pieces, isPassed: lastIndex < passedIndex)
                if !gtids.isEmpty { hidden.append(HiddenTransactions(timeline: id, gtids: .success(gtids))) }
            } catch {
                guard error.isDamage else { throw error }
                if lastIndex >= passedIndex { hidden.append(HiddenTransactions(timeline: id, gtids: .failure(error))) }
            }
        }
        return hidden
    }

    private func hidden(in own: ArchiveCatalog, last: SegmentName?, pieces: [PieceName], isPassed: Bool) throws(ArchiveError) -> GTIDSet {
        func beyond(_ state: LogState?) -> GTIDSet { state.map { $0.executed.subtracting($0.lost).subtracting(gtids) } ?? GTIDSet() }
        let tails = try own.lastTails(of: pieces, after: last)
        var end = tails.last?.segment.startState
        if end == nil, let last { end = try own.archive.trailer(of: last).contents.end }
        if let tail = tails.last, !isPassed || !beyond(end).isEmpty || !lost.isSubset(of: tail.segment.startState.executed) {
            end = try tail.end()
        }
        let hidden = beyond(end)
        guard !hidden.isEmpty else { return hidden }
        do throws(ArchiveError) {
            return hidden.subtracting((try own.firstSegment()?.segment ?? tails.first?.segment)?.startState.executed ?? GTIDSet())
        } catch {
            guard error.isDamage else { throw error }
            return hidden
        }
    }
}

extension OpenEnd {
    /// What the other timelines have, and this one lacks. With a single timeline, this is one request.
    ///
    /// - Parameter earlier: the transactions before this timeline's first segment, if the reader wants them. Those of an ancestor do not count,
    ///   because retention has removed them.
    package func hiddenTransactions(earlier: GTIDSet = GTIDSet()) throws(ArchiveError) -> [HiddenTransactions] {
        let others = try catalog.archive.timelineIDs().filter { $0 != catalog.timeline.id }
        let ancestors = Set(catalog.lineage.map(\.id))
        func hidden(of ids: [TimelineID], through end: LogState?) throws(ArchiveError) -> [HiddenTransactions] {
            let passed = lastSegment?.name.firstIndex ?? 0
            return try ids.map { id throws(ArchiveError) in
                let kept = KeptTransactions(through: end, without: ancestors.contains(id) ? GTIDSet() : earlier, passedIndex: passed)
                return try kept.hidden(of: [id], in: catalog.archive)
            }.flatMap(\.self)
        }
        // The last pieces may have a gigabyte, so they are read only if the segments before them are not enough.
        let suspects = try hidden(of: others, through: knownState)
        guard !suspects.isEmpty, let tail = tails.last else { return suspects }
        do throws(ArchiveError) { return try hidden(of: suspects.map(\.timeline), through: try tail.end()) } catch {
            guard error.isDamage else { throw error }
            return suspects
        }
    }
}
