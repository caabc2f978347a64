import Archive
import Common
import LogFormat
import Logging
import MySQLClient
import NodeConsensus
import ObjectStore

/// Compares a leader's generation with those of the archive's timelines. Two clusters that cannot reach each other may still share the store.
///
/// It reports what it finds to the `GenerationWatch`, and begins the first timeline of a recovered cluster. Its calls block.
struct ArchiveGenerations {
    /// A recovered cluster watches for only ten seconds, and a sign of life must be repeated.
    private static let watchMilliseconds: UInt64 = 2000
    /// The pause between two comparisons with the replaced timelines. It doubles from the first value to the second, because a replaced
    /// cluster stops soon, and a comparison may read a whole segment.
    private static let comparisonMilliseconds: ClosedRange<UInt64> = 2000...3_600_000

    private let session: ArchiveSession
    /// The timelines of this cluster's id. A description never changes, so each is read once.
    private var timelines: [TimelineID: Timeline] = [:]
    /// The descriptions of other clusters.
    private var foreign: Set<TimelineID> = []
    /// The newest timeline at the first look, and when it had got its last object.
    private var firstSeen: (timeline: TimelineID, writtenAt: UInt64?)?
    private var comparisonPause: UInt64 = Self.comparisonMilliseconds.lowerBound
    /// What each replaced timeline had beyond the log when it was last read, and when it had got its last object.
    private var branches: [TimelineID: (gtids: GTIDSet, writtenAt: UInt64?)] = [:]

    init(_ session: ArchiveSession) { self.session = session }

    private var host: any ArchiveHost { session.host }
    private var newest: Timeline? { timelines.values.max { ($0.generation, $0.id) < ($1.generation, $1.id) } }

    /// Reports a higher generation and, before the claim, uploads of the old cluster. After the claim, this is one request.
    ///
    /// - Returns: the milliseconds until the next call.
    mutating func watch(_ settings: ArchiveSettings, in archive: ArchiveStore) throws(ArchiveError) -> UInt64 {
        try list(archive)
        guard let newest else { return settings.intervalMilliseconds }
        if newest.generation > host.generation { host.generations.record(newest.generation, at: "the archive") }
        guard let recovery = host.snapshot.state.settings.failover.recovery, recovery.stage == .waiting else {
            return settings.intervalMilliseconds
        }
        let writtenAt = try archive.lastWrittenAt(newest.id)
        let first = firstSeen ?? (newest.id, writtenAt)
        firstSeen = first
        // The upload interval may be longer than the watch. The change shows an upload even if the store's clock is behind.
        if writtenAt ?? 0 > recovery.generation.time || first != (newest.id, writtenAt) {
            host.generations.recordSignOfLife("another cluster has uploaded to the archive since the recovery")
        }
        return Self.watchMilliseconds
    }

    private mutating func list(_ archive: ArchiveStore) throws(ArchiveError) {
        let (ids, clusterID) = (try archive.timelineIDs(), host.snapshot.state.clusterID)
        for id in ids where timelines[id] == nil && !foreign.contains(id) {
            guard let timeline = try archive.description(of: id) else { continue }
            if timeline.clusterID == clusterID { timelines[id] = timeline } else { foreign.insert(id) }
        }
    }

    /// Begins the timeline of a generation that the log has claimed. The replaced timeline keeps what it has after the recorded segments.
    ///
    /// A copy that was made without registered servers has the generation of its original, so only an operator resumes its archive.
    ///
    /// - Throws: ``ArchiveRefusal`` if the store lacks a part of the archive. Only an operator may accept that loss.
    mutating func beginTimeline(after settings: ArchiveSettings, _ catalog: ArchiveCatalog) throws {
        try ArchiveCopy(catalog: catalog, settings: settings).checkLacksNothing()
        try list(catalog.archive)
        guard let term = session.key.term, newest?.generation ?? .first < host.generation else { return }
        var timeline = try NewTimeline(in: catalog.archive, after: settings.timelines, host: host)
        try timeline.resume(settings, catalog)
        try timeline.checkKeepsBeginning()
        try timeline.markEmptyStore()
        try timeline.commit(after: settings, in: term)
        session.logger.notice("the recovered cluster starts a new timeline in the archive", metadata: ["timeline": "\(timeline.id)"])
    }

    /// Reports the transactions that the last timeline of each replaced generation has, and the log lacks.
    ///
    /// - Returns: the milliseconds until the next call.
    mutating func reportAbandoned(in archive: ArchiveStore) throws(ArchiveError) -> UInt64 {
        var state = host.snapshot.state
        guard let recovery = state.settings.failover.recovery else { return Self.comparisonMilliseconds.upperBound }
        state.executed = recovery.shared(with: state.executed) ?? state.executed
        try list(archive)
        let replaced = timelines.values.filter { $0.generation >= recovery.former && $0.generation < recovery.generation }
        for id in Dictionary(grouping: replaced, by: \.generation).values.compactMap({ $0.map(\.id).max() }).sorted() {
            let writtenAt = try archive.lastWrittenAt(id)
            // The store's times are whole seconds, so the first comparisons do not trust them.
            if branches[id] == nil || branches[id]?.writtenAt != writtenAt || comparisonPause <= 2 * Self.watchMilliseconds {
                switch try KeptTransactions(through: state).hidden(of: [id], in: archive).first?.gtids ?? .success(GTIDSet()) {
                case .success(let gtids): branches[id] = (gtids, writtenAt)
                case .failure(let error):
                    session.logger.warning("the replaced timeline \(id) cannot be checked for abandoned transactions: \(error)")
                }
            }
            var url = archive.store.url
            url.timeline = id.description
            let gtids = branches[id]?.gtids.subtracting(state.executed) ?? GTIDSet()
            host.generations.record(
                GenerationWatch.Abandoned(
                    node: "the archive timeline \(id)", gtids: gtids, times: nil, copy: .init(inputs: ShellText.word("\(url)"))))
        }
        comparisonPause = min(2 * comparisonPause, Self.comparisonMilliseconds.upperBound)
        return comparisonPause
    }
}
