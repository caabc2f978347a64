import ClusterAPI
import Common
import HTTPTypes
import LogFormat
import NodeAdmin
import NodeBase
import NodeFailover

/// What the status and `failover` report after a `recover`: why the cluster waits, the one command that continues, and what it has given up.
extension ServerOverview {
    /// The alert while the cluster has not claimed its generation.
    var recoveryAlert: AlertAnswer {
        let prefix = "the recovered cluster acknowledges no commits and changes no server"
        guard let name = decision.bestHeir else {
            let reasons = settings.servers.compactMap { server in decision.reasonNotToClaim(for: server).map { "\(server.name): \($0)" } }
            return AlertAnswer(
                code: .recoveryWaits, subject: AlertSubject.cluster,
                message: "\(prefix), because no server can be the primary: \(reasons.joined(separator: "; "))",
                hint: "Start a server, or follow its own alert: its password or certificate may be newer than the recovered log. "
                    + "If all are permanently gone, remove them with kingbus-ctl servers remove.")
        }
        let obstacles = decision.obstaclesToClaim(for: name)
        guard !obstacles.isEmpty else {
            return AlertAnswer(
                code: .recoveryWaits, subject: AlertSubject.cluster,
                message: "\(prefix) while it watches for the old cluster for \(Int(FailoverDecision.watchSeconds)) s",
                hint: "It then continues by itself, with \(name) as the primary.")
        }
        let consequences = decision.consequencesOfClaim(for: name)
        let cost = consequences.isEmpty ? "No transaction is lost." : "Note that \(consequences.joined(separator: "; "))."
        let copy = view.signsOfLife.isEmpty ? "" : " If the old cluster should go on, stop this node instead."
        return AlertAnswer(
            code: .recoveryWaits, subject: AlertSubject.cluster, message: "\(prefix): \(obstacles.joined(separator: "; "))",
            hint: "To continue now, run \(Self.claimCommand(for: name)). \(cost)\(copy)")
    }

    private static func claimCommand(for name: String) -> String { "kingbus-ctl failover --force --to \(name)" }

    /// One alert for each holder of abandoned transactions, while a registered server may have them. The history keeps the list.
    var abandonedAlerts: [AlertAnswer] {
        (settings.recovery?.abandoned ?? []).compactMap { transactions in
            let names = settings.servers.filter { mayHave(transactions, $0) }.map(\.name).joined(separator: ", ")
            let ending: String
            if !names.isEmpty {
                ending =
                    "The alert ends when no registered server can have them, which now applies to \(names). "
                    + "Roll them back with kingbus-ctl servers rejoin NAME, or re-clone the server. "
                    + "If it is permanently gone, run kingbus-ctl servers remove NAME."
            } else if let end = transactions.orphanedAt.map({ $0 + Self.orphanSeconds }), view.now < end {
                ending = "No registered server has them, so the alert ends at \(UnixTime.text(end))."
            } else {
                return nil
            }
            var shown = transactions
            if !shown.copy.inputsAfterReturn.isEmpty, cluster.membership.members.contains(where: { $0.name == transactions.copy.node }) {
                shown.copy = AbandonedTransactions.Copy(node: shown.copy.node, inputs: shown.copy.inputsAfterReturn)
            }
            return AlertAnswer(
                code: .transactionsAbandoned, subject: transactions.holder, message: shown.summary,
                hint: "They may have been confirmed to clients, so reapply the changes you need on the primary. "
                    + printingAdvice(for: shown) + ending)
        }
    }

    /// A sentence with the command that prints the transactions as SQL; empty if they are not saved. By default, a binlog has no column names.
    private func printingAdvice(for transactions: AbandonedTransactions) -> String {
        let copy = transactions.copy
        guard !copy.inputs.isEmpty else { return "" }
        let schema = settings.openPrimary.map { " --schema \(ShellText.word($0.url))" } ?? ""
        let place = copy.node.isEmpty ? " with the archive's --key-file and credentials" : " as root on the host of \(copy.node)"
        return "To print them as SQL, set MYSQL_PWD to the Kingbus account's password, and run\(place): "
            + "binlog-inspect \(copy.inputs)\(schema) --gtid \(transactions.gtids) --format sql. "
    }

    /// For how long an alert names abandoned transactions that no registered server has: an operator has nothing to do that would end it.
    private static let orphanSeconds: UInt64 = 86400

    private func mayHave(_ transactions: AbandonedTransactions, _ server: RegisteredServer) -> Bool {
        // Each recovery makes all servers uncompared again, but it does not bring back what an earlier one has abandoned.
        let isUnknown = settings.isUncompared(server.serverUUID) && transactions.generation == settings.generation
        return isUnknown || !server.unchecked.intersection(transactions.gtids).isEmpty
    }

    /// The server for which a request claims the generation.
    ///
    /// - Throws: 404 or 409 with the reason if it does not.
    package func heir(for request: FailoverRequest) throws(AdminError) -> RegisteredServer {
        if let name = request.to, settings[name] == nil { throw .unknownServer(name) }
        let alert = recoveryAlert
        guard let server = (request.to ?? decision.bestHeir).flatMap({ settings[$0] }) else {
            throw AdminError(.conflict, code: .noCandidate, message: alert.message, hint: alert.hint)
        }
        guard request.force == true else { throw AdminError(.conflict, code: .changeInProgress, message: alert.message, hint: alert.hint) }
        if let reason = decision.reasonNotToClaim(for: server) {
            throw AdminError(
                .conflict, code: .noCandidate, message: "the recovered cluster cannot continue with \(server.name): \(reason)",
                hint: alert.hint)
        }
        return server
    }

    /// Refuses a claim with consequences that the operator has not seen. A server may have returned while the prompt was open, or the
    /// request may have been meant for the living cluster.
    package func checkConsent(of request: FailoverRequest, toClaimFor server: RegisteredServer) throws(AdminError) {
        let consequences = decision.consequencesOfClaim(for: server.name)
        // The details after a colon are not compared, because they change with each commit of a running server.
        if let accepted = request.accepts, consequences.allSatisfy({ accepted.contains($0.prefix { $0 != ":" }) }) { return }
        throw AdminError(
            .conflict, code: .changeInProgress,
            message: (["the cluster was recovered, and the request does not accept what continuing gives up"] + consequences)
                .joined(separator: "; "),
            hint: "Run \(Self.claimCommand(for: server.name)), which shows that and asks.")
    }

    /// The dry run of ``heir(for:)``.
    func planOfClaim(for request: FailoverRequest) -> FailoverPlan {
        var next: String?
        var refusal: String?
        do throws(AdminError) { next = try heir(for: request).name } catch { refusal = error.message }
        let best = decision.bestHeir
        let servers = settings.servers.map { server in
            let rank =
                if request.to != nil {
                    server.name == request.to ? "it was requested" : "it was not requested"
                } else {
                    server.name == best ? "no other server would lose fewer transactions" : "\(best ?? "another server") is preferred"
                }
            return ServerChoice(name: server.name, reason: decision.reasonNotToClaim(for: server) ?? rank)
        }
        let warning = next.flatMap { decision.consequencesOfClaim(for: $0).joined(separator: "; ").nonEmpty }
        return FailoverPlan(next: next, refusal: refusal, servers: servers, warning: warning)
    }
}
