import ClusterAPI
import HTTPTypes
import LogFormat
import NodeAdmin
import NodeBase
import NodeFailover

/// The admin API's refusals of requests about registered servers, such as `failover` and `servers adopt`.
extension AdminError {
    package static let bypassRunning: AdminError = AdminError(
        .conflict, code: .bypassRunning,
        message: "a bypass is active, so a primary change could lose commits that the cluster has not stored",
        hint: "End the bypass first with kingbus-ctl bypass --end. If the primary is lost, --force accepts the loss of those commits.")

    package static let noServers = AdminError(
        .conflict, code: .noServers, message: "no MySQL server is registered",
        hint: "Register the primary first, and then its replicas: kingbus-ctl servers add NAME URL")

    package static func withoutRegion(_ name: String) -> AdminError {
        .badRequest(
            "\(name) is not listed under regions", hint: "Add it to a region in the cluster configuration file, and apply the file.")
    }

    package static func unknownServer(_ name: String) -> AdminError {
        AdminError(
            .notFound, code: .unknownServer, message: "no server '\(name)' is registered",
            hint: "kingbus-ctl servers list shows all servers.")
    }

    /// Why `servers adopt` cannot accept a manually promoted server as the primary.
    package init(_ refusal: Adoption.Refusal, at name: String) {
        switch refusal {
        case .notPromoted:
            self.init(
                .conflict, code: .notPromoted,
                message: "\(name) cannot be adopted, because it was not promoted manually: it is read-only, or still an ordinary replica",
                hint: "Make it the primary with kingbus-ctl failover --to \(name).")
        case .lacks(let gtids):
            self.init(
                .conflict, code: .lacksTransactions,
                message: "\(name) is missing transactions that were confirmed to clients: \(gtids.brief)",
                hint: "Stop all writes on the former primary. Apply these transactions on \(name) with their GTIDs, for example with "
                    + "mysqlbinlog from a node as described in rejoin.md, and try again.")
        case .unsuitable(let reason):
            self.init(.conflict, code: .noCandidate, message: "\(name) cannot become the primary: \(reason)")
        case .lossRisk(let reason):
            self.init(
                .conflict, code: .lacksTransactions,
                message: "\(name) may be missing commits that the former primary confirmed to clients: \(reason)",
                hint: "Make the former primary read-only, apply its last transactions on \(name), and try again. "
                    + "Or accept their loss with kingbus-ctl failover --to \(name) --force.")
        }
    }
}

extension Regions {
    /// - Throws: 400 if the cluster has regions, and none of them has this node or server.
    package func checkIsListed(_ name: String) throws(AdminError) { if !isEmpty, region(of: name) == nil { throw .withoutRegion(name) } }
}
