import Archive
import ClusterAPI
import Common
import HTTPTypes
import LogStore
import NIOCore
import NodeAdmin
import NodeArchive
import NodeBase
import NodeConsensus
import NodeServing

extension LogAPI {
    /// A search ends after so long, and the client asks again. Clients wait for an answer for ten seconds.
    private static let searchTime = Duration.seconds(4)

    func locate(_ target: LocateTarget, after held: GTIDSet?, listing: LocateListing?) async throws(AdminError) -> LocateAnswer {
        let deadline = ContinuousClock.now + Self.searchTime
        // A follower that lags would take its own end for the log's. If there is no leader, a header of the answer reports that.
        if consensus.hasLeader {
            await withCheckedContinuation { continuation in
                consensus.loop.execute { [consensus] in consensus.catchUp(timeout: 3) { _ in continuation.resume() } }
            }
        }
        do {
            return try await mysql.search(isOver: { .now >= deadline }, { try LocateAnswer(target, after: held, listing: listing, $0) })
        } catch let error as AdminError {
            throw error
        } catch is RecoveryPointSearch.Interruption {
            throw AdminError(
                .serviceUnavailable, code: .stillSearching, message: "the node is still building the time index of its log",
                hint: "Repeat the request. The search resumes where it stopped.")
        } catch let error as ArchiveError {
            archiveOpener.damage.note(error)
            throw AdminError(
                .badGateway, code: .archiveUnreadable, message: "the archive cannot be searched: \(error)",
                hint: "To skip the archive in a search by time, specify --after with a GTID set that includes all transactions before "
                    + "the oldest segment on the node.")
        } catch {
            log.catalog.suspect(error)
            throw AdminError(
                .internalServerError, code: .unreadable, message: "the log cannot be searched: \(error)",
                hint: "Try another node. The alerts in kingbus-ctl status explain what to do.")
        }
    }
}

extension LocateAnswer {
    /// Searches the log. This blocks.
    ///
    /// - Throws: ``AdminError`` for a GTID that is not found, and the errors of the search.
    init(_ target: LocateTarget, after held: GTIDSet?, listing: LocateListing? = nil, _ search: RecoveryPointSearch) throws {
        let point: RecoveryPoint
        switch target {
        case .time(let time): point = try search.recoveryPoint(at: time, after: held)
        case .end: point = search.end
        case .gtid(let gtid):
            guard !search.purged.contains(gtid) else {
                throw AdminError(
                    .gone, code: .gtidPurged, message: "\(gtid) has been purged, or predates the cluster log",
                    hint: "The cluster status shows all purged transactions.")
            }
            guard let found = try search.recoveryPoint(before: gtid) else {
                throw AdminError(
                    .notFound, code: .gtidUnknown, message: "\(gtid) is not in the cluster log",
                    hint: "The cluster status shows which transactions the log contains.")
            }
            point = found
        }
        self.init(
            transaction: try point.transaction.map { try LocatedTransaction($0) },
            previous: try search.transactions(1, before: point).last.map { try LocatedTransaction($0) }, gtidSetBefore: "\(point.executed)",
            purgedGTIDSet: "\(search.purged)")
        switch listing {
        case .around(let count):
            earlier = try search.transactions(count, before: point).map { try LocatedTransaction($0) }
            later = try search.transactions(count, after: point).map { try LocatedTransaction($0) }
        case .table(let database, let table):
            var changes = TableChanges<(FoundTransaction, WantedTable.Change)>()
            let wanted = WantedTable(database: database, table: table)
            let searched = try search.forEachChange(of: wanted, before: point, maxSegments: LocateListing.maxSegments) { found, change in
                changes.add((found, change), effect: change.effect)
                return !changes.isFull
            }
            earlier = try changes.found.reversed().map { try LocatedTransaction($0, change: $1) }
            searchedFrom = try searched.map { try LocatedTransaction($0.oldest) }
            searchedSegments = searched?.segments
        case nil: break
        }
    }
}

extension LocatedTransaction {
    fileprivate init(_ found: FoundTransaction, change: WantedTable.Change? = nil) throws(LogError) {
        let (seconds, rest) = found.time.quotientAndRemainder(dividingBy: 1_000_000)
        let summary = if let change { change.summary } else { try found.summary() }
        self.init(
            gtid: "\(found.gtid)", time: "\(UnixTime.text(seconds).dropLast()).\(String(rest + 1_000_000).dropFirst())Z",
            microseconds: found.time, file: String(decoding: found.position.file, as: UTF8.self), position: found.position.offset,
            serverID: found.serverID, summary: summary)
        effect = change?.effect
    }
}

extension WantedTable.Change {
    fileprivate var effect: LocatedTransaction.Effect { keywords.map { LocatedTransaction.Effect(statement: $0) } ?? .rows }
}
