import LogFormat
import NIOCore

@testable import NodeFailover

/// The host of a server: what it really does, and what the nodes conclude from their probes.
struct SimulatedHost {
    var silence = HostSilence()
    /// For how long it has been unreachable since the nodes last heard from it, in microseconds.
    var outageTime: UInt64 = 0
    /// While MySQL is stalled: when its accept queue is full, so that the host drops probes.
    var queueFullAt: UInt64?

    mutating func recordContact(at time: NIODeadline) {
        silence.recordContact(at: time)
        outageTime = 0
    }
}

/// Runs in which the nodes probe the primary's host, with the faults that may look like a silent host.
extension FailoverSimulation {
    /// They have a range of their own, because tests name low seeds for the faults and rules that those reach.
    static let silenceSeeds: Range<UInt64> = 40_000..<50_000

    func beginProbing() {
        settings.failover.policy.probesHost = true
        for server in servers {
            hosts[server.name] = SimulatedHost()
            later(0) { $0.probe(server) }
        }
        later(draw(1_000_000...3_000_000)) { $0.causeSilence() }
    }

    func isHostSilent(_ name: String) -> Bool { settings.failover.policy.probesHost && hosts[name]?.silence.silentSince != nil }

    /// Adds the time until the next event to the outages.
    func trackHosts(until time: UInt64) {
        for server in servers where probesHosts {
            if server.isReachable || server.isRejected {
                hosts[server.name]?.queueFullAt = nil
            } else if hosts[server.name]?.queueFullAt == nil {
                hosts[server.name]?.outageTime += time - now
            }
        }
    }

    /// One round of probes. The node is sometimes paused in it, or after it.
    private func probe(_ server: SimulatedServer) {
        let name = server.name
        let limit = sabotage == .trustsOneProbe ? 0 : settings.failover.policy.silentHostMilliseconds
        hosts[name]?.silence.limit = limit.map { .milliseconds(Int64($0)) }
        guard let host = hosts[name], settings.failover.openPrimary?.name == name else { return later(100_000) { $0.probe(server) } }
        let pause = chance(3) ? draw(0...2_000_000) : draw(0...2000)
        if server.isReachable || server.isRejected || now < host.queueFullAt ?? 0 {
            hosts[name]?.silence.recordResponse(roundTrip: .zero, at: clock)
            hosts[name]?.outageTime = 0
            return later(UInt64(HostSilence.interval.nanoseconds / 1000) + pause) { $0.probe(server) }
        }
        let begin = clock
        later(UInt64(host.silence.roundTime.nanoseconds / 1000) + pause) { simulation in
            simulation.hosts[name]?.silence.recordLoss(from: begin, to: simulation.clock)
            simulation.later(0) { $0.probe(server) }
        }
    }

    /// The network of the primary fails for at most a second or for long, or its MySQL is stalled.
    private func causeSilence() {
        guard !isHealed else { return }
        later(draw(2_000_000...8_000_000)) { $0.causeSilence() }
        guard let server = source, server.answers, hosts[server.name]?.outageTime == 0 else { return }
        let (name, isStalled) = (server.name, chance(30))
        let time = isStalled || chance(30) ? draw(1_000_000...6_000_000) : draw(500_000...1_000_000)
        note("\(name) is \(isStalled ? "stalled" : "silent") for \(time / 1000) ms")
        (server.isReachable, server.isRejected) = (false, false)
        later(time) { _ in server.isReachable = true }
        guard isStalled else { return }
        let fullAt = now + draw(0...1_000_000)
        hosts[name]?.queueFullAt = fullAt
        // The host acknowledges the next poll, which times out after a second.
        later(draw(0...1_000_000)) { simulation in
            guard simulation.hosts[name]?.queueFullAt == fullAt, simulation.sabotage != .ignoresStall else { return }
            simulation.hosts[name]?.silence.recordAcknowledgement(at: simulation.clock)
            simulation.later(1_000_000) { if $0.hosts[name]?.queueFullAt == fullAt { $0.hosts[name]?.silence.recordStall() } }
        }
    }
}
