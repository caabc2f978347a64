import ClusterAPI
import Common
import HTTPTypes
import LogFormat
import Logging
import MySQLClient
import NodeAdmin
import NodeBase
import NodeConsensus
import NodeFailover
import NodeStatus

/// Servers with transactions of their own: a person covers their GTIDs, or goes on with such a server as the primary.
struct ErrantAPI: ErrantBackend {
    let committed: CommittedLog
    let failover: Failover
    let observer: ClusterObserver
    let proposer: SettingsProposer
    let logger: Logger

    /// How long a binary log is read: shorter than kingbus-ctl waits for an answer, and than a follower waits for the leader's.
    private static let readingTime = (toShow: Duration.seconds(7), toCover: Duration.seconds(3))

    func errantAnswer(of name: String) async throws(AdminError) -> ErrantAnswer {
        let errant = try await errantTransactions(of: try otherThanPrimary(name), among: nil, readingTime: Self.readingTime.toShow)
        return ErrantAnswer(
            gtidSet: "\(errant.gtids)", changingGTIDSet: "\(errant.changing)", unreadGTIDSet: "\(errant.unread)",
            transactions: errant.listed.map {
                ErrantTransaction(
                    gtid: "\($0.gtid)", time: UnixTime.text($0.time), changesData: $0.changesData,
                    summary: $0.parts.isEmpty ? "empty" : $0.parts.joined(separator: ", "))
            })
    }

    func coverErrant(of name: String, _ request: CoverRequest) async throws(AdminError) -> CoverAnswer {
        let (server, isForced) = (try otherThanPrimary(name), request.force == true)
        var among: GTIDSet?
        if let text = request.gtidSet { among = try GTIDSet(parsing: text, of: "gtid_set") }
        await failover.awaitNewResponse(of: name)
        let primary = try observer.serverOverview().primaryToCover(for: server)
        let errant = try await errantTransactions(of: server, among: among, readingTime: isForced ? nil : Self.readingTime.toCover)
        if !isForced { try Self.checkHarmless(errant, at: name) }
        if isForced { try await proposer.change { $0.recordCover(of: errant.gtids, at: name) } }
        var covered = GTIDSet()
        do throws(NodeError) { if !errant.gtids.isEmpty { covered = try await failover.cover(errant.gtids, at: primary) } } catch {
            throw AdminError(
                .conflict, code: .serverRefuses, message: "not all empty transactions were injected on \(primary.name): \(error)",
                hint: "kingbus-ctl servers errant \(name) shows the remaining errant transactions.")
        }
        if !covered.isEmpty {
            logger.change("errant transactions of \(name)", to: "empty transactions for \(covered.brief)\(isForced ? " (forced)" : "")")
        }
        // A leader may have died after the transactions were covered. The server is then let go by the next request.
        let isAccepted = try await isForced ? errantTransactions(of: server, among: nil, readingTime: nil).gtids.isEmpty : false
        try await proposer.change { [covered] in $0.noteCover(of: covered, at: name, isForced: isForced, releases: isAccepted) }
        return CoverAnswer(coveredGTIDSet: "\(covered)", remainingGTIDSet: "\(errant.gtids.subtracting(covered))")
    }

    func adoptServer(_ name: String) async throws(AdminError) -> FailoverAnswer {
        await failover.awaitNewResponse(of: name)
        let view = failover.view()
        guard let server = view.settings[name], let step = view.settings.primary else { throw .unknownServer(name) }
        guard view.settings.openPrimary?.name != name else { return FailoverAnswer(epoch: step.epoch - 1) }
        let adoption: Adoption
        do throws(Adoption.Refusal) { adoption = try Adoption(of: server, view) } catch { throw AdminError(error, at: name) }
        try await proposer.commitStep(of: failover, failover.step(for: adoption))
        logger.change("adopted server", to: name)
        return FailoverAnswer(epoch: view.settings.openPrimary == nil ? step.epoch - 1 : step.epoch)
    }

    private func otherThanPrimary(_ name: String) throws(AdminError) -> RegisteredServer {
        let settings = committed.snapshot.state.settings.failover
        guard let server = settings[name] else { throw .unknownServer(name) }
        guard settings.openPrimary?.name != name else {
            throw AdminError(
                .conflict, code: .isPrimary,
                message: "'\(name)' is the primary, so its transactions are not errant: they replicate to all servers")
        }
        return server
    }

    private func errantTransactions(
        of server: RegisteredServer, among: GTIDSet?, readingTime: Duration?
    ) async throws(AdminError) -> ErrantTransactions {
        do throws(NodeError) { return try await failover.errantTransactions(of: server, among: among, readingTime: readingTime) } catch {
            throw AdminError(
                .conflict, code: .serverUnreachable, message: "failed to query the transactions of \(server.name): \(error)",
                hint: "kingbus-ctl servers list shows its problems.")
        }
    }

    private static func checkHarmless(_ errant: ErrantTransactions, at name: String) throws(AdminError) {
        let reasons = [
            errant.changing.isEmpty ? nil : "\(errant.changing.brief) changed rows or tables",
            errant.unread.isEmpty ? nil : "\(errant.unread.brief) cannot be read from its binlog",
        ].compactMap(\.self)
        guard !reasons.isEmpty else { return }
        throw AdminError(
            .conflict, code: .changesData,
            message: "the data of \(name) may differ from that of the primary: \(reasons.joined(separator: "; "))",
            hint: "Add --force to accept the difference, even if \(name) later becomes the primary. "
                + "If \(name) has applied nothing after these transactions, Kingbus can roll them back: "
                + "kingbus-ctl servers rejoin \(name).")
    }
}

extension ServerOverview {
    /// - Throws: 409 if the server is known to accept writes.
    func requireReadOnly(_ name: String) throws(AdminError) {
        guard view[name].facts?.isReadOnly == false else { return }
        throw AdminError(
            .conflict, code: .serverWritable, message: "\(name) is writable",
            hint: "If it is meant to be the primary, run kingbus-ctl servers adopt \(name). "
                + "Otherwise run on \(name): SET GLOBAL super_read_only = ON.")
    }

    /// The primary at which the GTIDs of a server can be covered now.
    ///
    /// - Throws: 409 with the reason.
    func primaryToCover(for server: RegisteredServer) throws(AdminError) -> RegisteredServer {
        let name = server.name
        guard [.member, .held].contains(server.standing) else {
            throw AdminError(
                .conflict, code: .changeInProgress,
                message: "\(name) is a former primary, and Kingbus is rolling back its errant transactions",
                hint: "kingbus-ctl servers list shows the progress.")
        }
        // Its clients may take it for the primary. An adoption would then leave out the covered transactions.
        try requireReadOnly(name)
        guard let primary = settings.openPrimary, settings.primary?.step == .open, view[primary.name].facts?.isReadOnly == false,
            view.isReadingBinlog
        else {
            throw AdminError(
                .conflict, code: .noPrimary, message: "no primary is available to inject the empty transactions",
                hint: "kingbus-ctl status shows why.")
        }
        return primary
    }
}

extension ClusterSettings {
    /// - Parameter releases: whether a person has accepted all transactions that only the server had.
    mutating func noteCover(of covered: GTIDSet, at name: String, isForced: Bool, releases: Bool) {
        if !covered.isEmpty {
            let text = "empty transactions were injected for the errant GTIDs of \(name)\(isForced ? " (forced)" : ""): \(covered.brief)"
            addEvent(HistoryEvent(.covered, text, subject: name))
        }
        guard releases, let server = failover[name], server.isHeldForOwnTransactions else { return }
        // Without a reason, newer transactions are not undone without a proof.
        _ = setStanding(.fenced, of: name, surplus: server.surplus)
    }
}
