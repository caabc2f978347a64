import ClusterAPI
import Common
import LogFormat
import MySQLClient
import NIOCore

@testable import NodeBase
@testable import NodeFailover
@testable import NodeStatus

/// An operator who knows nothing but the alerts of the leader, and runs the commands in their hints.
extension FailoverSimulation {
    var overview: ServerOverview {
        let name = nodes[0].host
        let upstream = UpstreamStatusAnswer(
            state: isPulling ? .running : .stopped, host: nil, port: 3306, reason: nil, semiSync: true, missingGTIDSet: "",
            errantGTIDSet: "", lagBytes: nil, lagSeconds: nil)
        var report = ClusterReport(
            name: name, incarnation: 1, version: "", featureLevel: FeatureLevel.supported.rawValue, term: 1, role: .leader, priority: 50,
            appliedIndex: 1,
            commitIndex: 1,
            diskFreeBytes: 1, ballot: 1, keptIndex: 1, peer: "n1:1", mysql: "n1:3307", admin: "n1:2", matches: [:], upstream: upstream,
            alerts: [],
            replicas: [], needs: LogNeeds(), secret: SecretReport(first: "A", check: "A"))
        let primary = settings.failover.openPrimary.map {
            FailoverReport.Primary(name: $0.name, ageSeconds: 0, lossRisk: nil, unstored: "", isWritable: false)
        }
        report.failover = FailoverReport(silent: servers.map(\.name).filter(isSilent), waitsFor: waitsFor, primary: primary)
        let cluster = ClusterView(
            own: report, membership: membership, featureLevel: settings.featureLevel, leader: name, received: [:],
            refusals: [], now: clock, regions: settings.failover.regions)
        return ServerOverview(view: makeView(), cluster: cluster)
    }

    func followAlerts() {
        guard hasLeader, !isBusy else { return }
        let overview = overview
        for alert in overview.alerts where ["no_primary", "primary_gone", "primary_closed"].contains(alert.code) {
            if alert.hint.contains("SET GLOBAL read_only = OFF"), let primary = source {
                note("a person makes \(primary.name) writable")
                return primary.makeWritable()
            }
            for command in (alert.message + " " + alert.hint).matches(of: /kingbus-ctl failover((?: --force| --to(?: \w+)?)*)/) {
                let options = command.output.1
                let named = servers.filter { options.contains($0.name) }
                let targets: [String?] = options.contains("--to") ? (named.isEmpty ? servers : named).map(\.name) : [nil]
                for target in targets {
                    let request = FailoverRequest(to: target, force: options.contains("--force") ? true : nil, epoch: nil)
                    if (try? overview.check(request)) != nil { return run(request, overview) }
                }
            }
        }
    }

    /// Does what `FailoverAPI` does with a request that has passed its check.
    private func run(_ request: FailoverRequest, _ overview: ServerOverview) {
        guard let primary = settings.failover.primary else { return }
        let (target, isForced) = (request.to ?? "", request.force == true)
        if isForced, let server = settings.failover[target], overview.decision.needsReset(server) { settings.allowReset(of: server) }
        guard settings.failover.openPrimary == nil else { return requestChange(to: target, isForced: isForced) }
        let ended = isForced ? overview.view.bypasses.map { $0.at(.ended) } : []
        if !ended.isEmpty { isBypassOverruled = true }
        note("a person names \(target)\(isForced ? " with --force" : "")")
        commit(by: "ann") { settings in
            settings.record(bypasses: ended)
            return settings.redirectPrimary(to: target, of: primary.epoch)
        }
    }
}
