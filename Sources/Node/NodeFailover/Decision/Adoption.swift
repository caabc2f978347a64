import Common
import LogFormat
import MySQLClient

/// Accepts a replica that an operator has promoted manually as the new primary, for `kingbus-ctl servers adopt`. The initializer checks
/// that no confirmed commit is lost. With the log entry of ``apply(to:required:at:)``, Kingbus stops acknowledging the old primary. Then,
/// as in any failover, the server is chosen and promoted, and the cluster reads the transactions that only this server has.
package struct Adoption: Sendable {
    package enum Refusal: Error, Hashable, Sendable {
        /// The server is read-only, or is an ordinary replica that has only been made writable.
        case notPromoted
        /// The server lacks these transactions, which were confirmed to clients.
        case lacks(GTIDSet)
        /// The server cannot be promoted, for the reason in this clause.
        case unsuitable(String)
        /// The old primary may have confirmed commits that neither the cluster nor this server has. With the reason, as a clause.
        case lossRisk(String)
    }

    private let name: String
    private let epoch: UInt64
    private let executed: GTIDSet
    private let lossRisk: String?
    private let respondedAt: UInt64?

    package init(of server: RegisteredServer, _ view: FailoverDecision.View) throws(Refusal) {
        let decision = FailoverDecision(view)
        guard !view.settings.awaitsClaim else {
            throw .unsuitable("the recovery has not ended; continue it with kingbus-ctl failover --force --to \(server.name)")
        }
        guard view.settings.maintenance(of: server.name, at: view.now) == nil else { throw .unsuitable("it is in maintenance") }
        guard let facts = decision.changeable(server.name) else {
            throw .unsuitable(decision.reasonNotToChoose(server) ?? "it does not respond")
        }
        guard decision.isPromotedByHand(server.name) else { throw .notPromoted }
        guard view.required.isSubset(of: facts.executed) else { throw .lacks(view.required.subtracting(facts.executed)) }
        if let reason = decision.reasonNotToChoose(server, isNamed: true) { throw .unsuitable(reason) }
        guard view.bypasses.isEmpty else { throw .lossRisk(ObservedServer.bypassRisk) }
        // Commits that the old primary confirmed without an ACK are safe only if it is read-only now, and the adopted server has them all.
        if let reason = view.lossRisk, let primary = view.settings.openPrimary {
            guard let old = decision.observed(primary.name), old.isReadOnly, old.executed.isSubset(of: facts.executed) else {
                throw .lossRisk(reason)
            }
        }
        name = server.name
        epoch = view.settings.primary?.epoch ?? 0
        executed = facts.executed
        lossRisk = view.lossRisk
        respondedAt = view.respondedAt
    }

    /// Returns false if the primary has changed since the check, or the adopted server lacks `required` transactions. The old primary may
    /// have committed more since the check, and no server could be promoted then.
    package func apply(to settings: inout ClusterSettings, required: GTIDSet, at now: UInt64) -> Bool {
        let old = settings.failover.openPrimary?.name
        guard required.isSubset(of: executed), settings.adoptPrimary(name, of: epoch, at: now) else { return false }
        return old.map { settings.noteLastAnswer(of: $0, lossRisk: lossRisk, answeredAt: respondedAt) } ?? true
    }
}
