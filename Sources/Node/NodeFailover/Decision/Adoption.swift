import Common
import LogFormat
import MySQLClient
import NodeBase

/// Goes on with a server that a person has promoted by hand.
///
///     let adoption = try Adoption(of: server, view)
///     adoption.apply(to: &settings, required: required, at: now)  // one entry of the log
///
/// The steps after that entry are those of any change: the server is chosen and opened, and the cluster pulls the transactions that only it has.
package struct Adoption: Sendable {
    package enum Refusal: Error, Hashable, Sendable {
        /// It is read-only, or an ordinary replica that only accepts writes.
        case notPromoted
        /// It lacks transactions that clients were told about.
        case lacks(GTIDSet)
        /// With the reason, as a clause.
        case unsuitable(String)
        /// The old primary may have reported commits that neither the cluster nor this server has. With the reason, as a clause.
        case lossRisk(String)
    }

    private let name: String
    private let epoch: UInt64
    private let executed: GTIDSet
    private let lossRisk: String?
    private let answeredAt: UInt64?

    package init(of server: RegisteredServer, _ view: FailoverDecision.View) throws(Refusal) {
        let decision = FailoverDecision(view)
        guard view.settings.maintenance(of: server.name, at: view.now) == nil else { throw .unsuitable("it is in maintenance") }
        guard let facts = decision.changeable(server.name) else {
            throw .unsuitable(decision.reasonNotToChoose(server) ?? "it does not respond")
        }
        guard decision.isPromotedByHand(server.name) else { throw .notPromoted }
        guard view.required.isSubset(of: facts.executed) else { throw .lacks(view.required.subtracting(facts.executed)) }
        if let reason = decision.reasonNotToChoose(server, isNamed: true) { throw .unsuitable(reason) }
        guard view.bypasses.isEmpty else { throw .lossRisk(ObservedServer.bypassRisk) }
        if let reason = view.lossRisk, let primary = view.settings.openPrimary {
            guard let old = decision.observed(primary.name), old.isReadOnly, old.executed.isSubset(of: facts.executed) else {
                throw .lossRisk(reason)
            }
        }
        (name, epoch, executed, lossRisk) = (server.name, view.settings.primary?.epoch ?? 0, facts.executed, view.lossRisk)
        answeredAt = view.answeredAt
    }

    /// - Parameters:
    ///   - required: the transactions that the next primary must have, up to the last entry before this one. The old primary may have committed more
    ///     since the check. If it were closed then, no server could be opened.
    ///   - now: seconds since 1970.
    /// - Returns: false if it no longer fits.
    package func apply(to settings: inout ClusterSettings, required: GTIDSet, at now: UInt64) -> Bool {
        let old = settings.failover.openPrimary?.name
        guard required.isSubset(of: executed), settings.adoptPrimary(name, of: epoch, at: now) else { return false }
        return old.map { settings.noteLastAnswer(of: $0, lossRisk: lossRisk, answeredAt: answeredAt) } ?? true
    }
}
