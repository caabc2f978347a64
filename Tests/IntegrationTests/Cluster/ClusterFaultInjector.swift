import Foundation

/// Carries out the faults of a plan on a cluster. Records the time of each fault, and which replicas read from a node that it struck.
///
/// A fault may strike while the leader receives a big XA transaction, but not while replicas receive it. A MySQL replica that loses its source inside
/// an XA transaction stops with error 1399, also if the source is a MySQL server (MySQL's bugs 87385 and 94803).
struct ClusterFaultInjector {
    /// A fault that has happened.
    struct Struck {
        let fault: ClusterFaultPlan.Fault
        /// The nodes that it struck.
        let names: [String]
        /// Microseconds since 1970.
        let time: UInt64
        /// For each replica, whether it read from a node that the fault struck.
        let isStruck: [Bool]
    }

    let servers: Site

    func carryOut(_ plan: ClusterFaultPlan) async throws -> [Struck] {
        var struck: [Struck] = []
        var committing: Task<Void, any Error>?
        for (number, fault) in plan.faults.enumerated() {
            switch fault.moment {
            case .after(let pause):
                try await Task.sleep(for: pause)
                struck.append(try await strike(fault, try await aim(fault.kind, number)))
            case .inside(let transaction, let bytes):
                try await committing?.value
                let leader = try await servers.cluster.waitForLeader()
                let target = try await aim(fault.kind, number)
                let before = try leader.segmentBytes
                committing = Task { [primary = servers.primary] in try await primary.execute(transaction.sql, within: .seconds(600)) }
                try await leader.waitToStore(bytes: before + bytes)
                struck.append(try await strike(fault, target))
            }
            if case .inside(let transaction, _) = fault.moment, transaction.isXA {
                try await committing?.value
                try await servers.settleReplicas(within: .seconds(120))
            }
            for replica in servers.replicas { try await servers.expectReplicating(replica) }
        }
        try await committing?.value
        return struck
    }

    /// The nodes that a fault is to strike, and for each replica whether it reads from one of them.
    private struct Target {
        let names: [String]
        let isStruck: [Bool]
    }

    private func aim(_ kind: ClusterFaultPlan.Fault.Kind, _ number: Int) async throws -> Target {
        let names = try await victims(of: kind, number)
        let ports = Set(names.map { servers.cluster[$0].mysqlPort })
        return Target(names: names, isStruck: try await sourcePorts().map { $0.map(ports.contains) ?? false })
    }

    /// - Returns: the fault, as soon as the nodes run again. They may not be ready yet.
    private func strike(_ fault: ClusterFaultPlan.Fault, _ target: Target) async throws -> Struck {
        let cluster = servers.cluster
        let time = UInt64(Date().timeIntervalSince1970 * 1e6)
        if fault.kind.isPause {
            for name in target.names { cluster.pause(name) }
            try await Task.sleep(for: fault.duration)
            for name in target.names { cluster.resume(name) }
        } else {
            await cluster.kill(target.names)
            try await Task.sleep(for: fault.duration)
            for name in target.names { try cluster[name].launch() }
        }
        return Struck(fault: fault, names: target.names, time: time, isStruck: target.isStruck)
    }

    private func victims(of kind: ClusterFaultPlan.Fault.Kind, _ number: Int) async throws -> [String] {
        if kind == .killAll { return NodeCluster.names }
        let leader = try await servers.cluster.waitForLeader().name
        if kind == .killLeader || kind == .pauseLeader { return [leader] }
        let followers = NodeCluster.names.filter { $0 != leader }
        return [followers[number % followers.count]]
    }

    private func sourcePorts() async throws -> [Int?] {
        let replicas = servers.replicas
        async let first = replicas[0].sourcePort()
        async let second = replicas[1].sourcePort()
        async let third = replicas[2].sourcePort()
        return try await [first, second, third]
    }
}
