import Common
import LogFormat

@testable import NodeFailover

/// Replicas that get an older copy of their data, and servers that lose their semi-sync plugin in an upgrade.
extension FailoverSimulation {
    /// The seeds with these faults. They have a range of their own, because tests name low seeds for the rules that those reach.
    static let restoreSeeds: Range<UInt64> = 50_000..<100_000

    func causeRestoreOrUpgrade() {
        guard !isHealed else { return later(20_000_000) { $0.installPlugins() } }
        later(draw(1_000_000...6_000_000)) { $0.causeRestoreOrUpgrade() }
        let server = servers[Int.random(in: servers.indices, using: &random)]
        guard server.answers, settings.failover.primary?.step == .open else { return }
        if server.name == settings.failover.primary?.server || chance(25) { return upgrade(server) }
        note("\(server.name) is stopped for a restore")
        server.kill()
        later(Self.silence + draw(100_000...2_000_000)) { simulation in
            simulation.restore(server)
            simulation.restart(server)
        }
    }

    private func restore(_ server: SimulatedServer) {
        guard let registered = settings.failover[server.name], registered.standing == .member, registered.unchecked.isEmpty,
            isReplica(server.name), !server.isRunning, isSilent(server.name), server.logged.isSubset(of: executed),
            case let had = log.prefix(while: { server.executed.contains($0.gtid) }), !had.isEmpty
        else { return }
        server.restore(Array(had.prefix(Int(draw(1...UInt64(had.count))))), asPrimary: chance(40))
        note("\(server.name) is restored to \(server.executed)")
    }

    private func upgrade(_ server: SimulatedServer) {
        guard !server.isTampered else { return }
        server.kill()
        (server.lacksPlugin, server.refusesPlugin) = (true, chance(40))
        note("\(server.name) loses its plugin\(server.refusesPlugin ? ", and cannot install it" : "")")
        restart(server)
        if server.refusesPlugin, server.name == settings.failover.openPrimary?.name, chance(30) { server.setWritable(true) }
    }

    /// An operator follows the alert, and provides the plugin's file.
    private func installPlugins() { for server in servers where server.refusesPlugin { server.lacksPlugin = false } }
}
