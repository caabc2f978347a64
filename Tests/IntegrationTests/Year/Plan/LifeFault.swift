/// What goes wrong at a site, or what a second person does meanwhile. The numbers are the hosts of ``LifePlan``.
enum LifeFault: Equatable, Sendable {
    enum Port: CaseIterable { case server, peer, binlog, admin }

    /// What is done to a killed primary before it starts.
    enum Repair { case trim, restoreBackup }

    case kill(Int, Repair? = nil)
    case shutDown(Int)
    case pausedServer(Int)
    /// No node reaches the server. Clients do.
    case cutOff(Int)
    /// The primary crashes while commits wait, and its successor is lost before the former primary is back.
    case lostSuccessor

    case killedLeader
    case killedNodes
    case pausedNode(Int)
    case stalledDisk(Int)
    /// The folder of the archive is gone.
    case lostStore

    /// Its server loses all that it has not synced.
    case powerLoss(Int)
    /// Its node and its server are stopped together, without a handover.
    case reboot(Int)
    /// The host and the other hosts do not reach each other. Clients reach all.
    case partition(Int)
    /// Packets from one host to another are dropped: all, or those for one port.
    case oneWay(from: Int, to: Int, Port?)
    case closedPorts(Int, [Port])
    case flapping(Int, downMilliseconds: Int, upMilliseconds: Int)

    case backupLock(Int)
    case globalReadLock(Int)
    case writable(Int)
    /// `failover --to`. A write of two seconds can delay it.
    case change(to: Int, isDelayed: Bool = false, isForced: Bool = false)
    /// Of a server; nil for the cluster.
    case maintenance(Int?)
    /// The primary is killed while automatic failover is off.
    case restart
    /// The same, and a person makes a replica writable. That person may run `servers adopt` before the old primary is back.
    case promotion(adopts: Bool)

    /// The hosts at which something fails; empty for the work of a person.
    var failing: Set<Int> {
        switch self {
        case .kill(let host, _), .shutDown(let host), .pausedServer(let host), .cutOff(let host), .pausedNode(let host),
            .stalledDisk(let host), .powerLoss(let host), .reboot(let host), .partition(let host), .closedPorts(let host, _),
            .flapping(let host, _, _):
            [host]
        case .oneWay(let from, let to, _): [from, to]
        case .killedLeader, .killedNodes: [0, 1, 2]
        case .lostSuccessor, .restart, .promotion: [0]
        case .lostStore, .backupLock, .globalReadLock, .writable, .change, .maintenance: []
        }
    }

    /// Whether a server may lose what it knows only in memory.
    var endsServer: Bool {
        switch self {
        case .kill, .shutDown, .powerLoss, .reboot, .lostSuccessor, .restart, .promotion: true
        default: false
        }
    }

    /// Whether a person asks for another primary.
    var isRequest: Bool {
        switch self {
        case .change, .promotion: true
        default: false
        }
    }
}

/// What an operator does, on purpose or by mistake.
enum LifeJob: CaseIterable, Sendable {
    /// Changes a priority in the cluster's file.
    case apply
    /// Afterwards the colleague applies the file, with the old password in the folder.
    case rotate
    case switchover
    /// A switchover to the server of ``Habit/regions``, and one back.
    case moveRegion
    /// Gives a replica a new copy of the data.
    case clone
    /// The same for an empty machine.
    case replaceServer
    /// The machine of a node has lost its disk, and keeps its name.
    case renewNode
    /// Another machine takes the place of a node.
    case replaceNode
    /// One node at a time. Without ``Habit/olderRelease``, it only restarts them.
    case upgrade
    case backUpNode
    /// Two nodes are down.
    case bypass

    case repairPrices, repairCustomers, repairRoles
    case restoreTable, restoreColumn, restoreDatabase
    case drill

    case stopUpstream, lockAccount, resetBinlog, importDump
    /// Writes more than a small disk takes.
    case bulkLoad

    /// Whether a failure during it must still lead to a failover.
    var keepsFailover: Bool {
        [.apply, .backUpNode, .repairPrices, .repairCustomers, .repairRoles, .restoreTable, .restoreColumn, .restoreDatabase, .drill]
            .contains(self)
    }

    /// Whether it is a cause of trouble by itself, and gets no fault.
    var isMistake: Bool { [.stopUpstream, .lockAccount, .resetBinlog, .importDump, .bulkLoad].contains(self) }

    /// Whether requests of the application may fail during it, even without a fault.
    var interruptsWrites: Bool { isMistake || self == .switchover || self == .moveRegion || self == .bypass }
}

/// Ordinary work on the databases beside that of the application. It is not a fault.
enum Workload: CaseIterable, Sendable {
    /// Transactions that are quick on the primary and slow on the replicas. They come before the faults, at the peak of ``Habit/visitors``.
    case batch
    /// A query on the replica of host 1, which lasts as long as the faults.
    case report
    /// The manual's mysqldump on the same replica.
    case backup
}
