import ClusterAPI
import Common
import HTTPTypes
import LogFormat
import NodeAdmin
import NodeBase
import NodeFailover

extension AdminError {
    package static let bypassRunning: AdminError = AdminError(
        .conflict, code: .bypassRunning, message: "a bypass lets the primary commit without the cluster, so a change could lose commits",
        hint: "End it first with kingbus-ctl bypass --end. If the primary is lost, --force gives up the commits that only it has.")

    package static let noServers = AdminError(
        .conflict, code: .noServers, message: "no MySQL server is registered",
        hint: "Register the primary first, and then its replicas: kingbus-ctl servers add NAME URL")

    package static func unknownServer(_ name: String) -> AdminError {
        AdminError(
            .notFound, code: .unknownServer, message: "no server '\(name)' is registered",
            hint: "kingbus-ctl servers list shows all servers.")
    }

    package init(_ refusal: Adoption.Refusal, at name: String) {
        switch refusal {
        case .notPromoted:
            self.init(
                .conflict, code: .notPromoted, message: "\(name) was not promoted by hand: it is read-only, or still an ordinary replica",
                hint: "Make it the primary with kingbus-ctl failover --to \(name).")
        case .lacks(let gtids):
            self.init(
                .conflict, code: .lacksTransactions,
                message: "\(name) lacks transactions that were reported to clients as done: \(gtids.brief)",
                hint: "End the writes at the old primary. Apply these transactions on \(name) with their GTIDs, for example with "
                    + "mysqlbinlog from a node as in rejoin.md, and try again.")
        case .unsuitable(let reason):
            self.init(.conflict, code: .noCandidate, message: "\(name) cannot become the primary: \(reason)")
        case .lossRisk(let reason):
            self.init(
                .conflict, code: .lacksTransactions, message: "\(name) may lack commits that the old primary has reported: \(reason)",
                hint: "Make the old primary read-only, apply its last transactions on \(name), and try again. "
                    + "Or accept that they are lost with kingbus-ctl failover --to \(name) --force.")
        case .membersTooOld:
            self.init(
                .conflict, code: .membersTooOld,
                message: "adopting \(name) needs all members to run \(FeatureLevel.five.release) or newer",
                hint: "Upgrade the other members, and try again.")
        }
    }
}
