/// Counts what happened in one run, or in many.
struct Totals: CustomStringConvertible {
    var runs = 0
    var seconds = 0.0
    var steps = 0
    var elections = 0
    var crashes = 0
    var tornTails = 0
    var diskFaults = 0
    var pauses = 0
    /// Clocks that jumped forward.
    var jumps = 0
    var partitions = 0
    var truncations = 0
    var segments = 0
    var aborts = 0
    var transactions = 0
    /// Transactions that clients know to be committed.
    var reported = 0
    /// Crashes of the source in which it lost transactions.
    var restarts = 0
    var settings = 0
    var reads = 0
    var rereads = 0
    /// Entries that a follower has committed before its leader.
    var earlyCommits = 0
    var wipes = 0
    /// Older copies of data directories that were noticed.
    var oldCopies = 0
    var joins = 0
    /// Nodes that got a newer build.
    var upgrades = 0
    var removals = 0
    var demotions = 0
    /// Purges that were committed, and logs that were replaced because of one.
    var purges = 0
    var snapshots = 0
    /// Closed files that were damaged, and files that were replaced with another member's copy.
    var rots = 0
    var repairs = 0
    var joints = 0
    var jointElections = 0
    /// Transfers of leadership to a named member, and those that failed.
    var transfers = 0
    var reverted = 0
    /// Disks that were stalled, and leaders that gave up leadership because of it.
    var stalls = 0
    var stallTransfers = 0
    /// Running clusters that got regions, and changes that began to move the votes to the other one.
    var regionsSet = 0
    var moves = 0
    /// Failures of the link between the regions at any time, and faults just when the votes moved.
    var linkFailures = 0
    var cutsInMoves = 0
    var deathsInMoves = 0

    /// Faults of nodes, disks and networks.
    var faults: Int { crashes + diskFaults + stalls + pauses + jumps + partitions + rots + wipes + removals + demotions }

    static func += (left: inout Totals, right: Totals) {
        left.runs += right.runs
        left.seconds += right.seconds
        left.steps += right.steps
        left.elections += right.elections
        left.crashes += right.crashes
        left.tornTails += right.tornTails
        left.diskFaults += right.diskFaults
        left.pauses += right.pauses
        left.jumps += right.jumps
        left.partitions += right.partitions
        left.truncations += right.truncations
        left.segments += right.segments
        left.aborts += right.aborts
        left.transactions += right.transactions
        left.reported += right.reported
        left.restarts += right.restarts
        left.settings += right.settings
        left.reads += right.reads
        left.rereads += right.rereads
        left.earlyCommits += right.earlyCommits
        left.wipes += right.wipes
        left.oldCopies += right.oldCopies
        left.joins += right.joins
        left.upgrades += right.upgrades
        left.removals += right.removals
        left.demotions += right.demotions
        left.purges += right.purges
        left.snapshots += right.snapshots
        left.rots += right.rots
        left.repairs += right.repairs
        left.joints += right.joints
        left.jointElections += right.jointElections
        left.transfers += right.transfers
        left.reverted += right.reverted
        left.stalls += right.stalls
        left.stallTransfers += right.stallTransfers
        left.regionsSet += right.regionsSet
        left.moves += right.moves
        left.linkFailures += right.linkFailures
        left.cutsInMoves += right.cutsInMoves
        left.deathsInMoves += right.deathsInMoves
    }

    var description: String {
        """
        \(runs) runs, \(Int(seconds)) simulated seconds, \(steps) steps: \(elections) elections, \(crashes) crashes, \(tornTails) torn tails, \
        \(diskFaults) disk faults, \(pauses) pauses, \(jumps) clock jumps, \(partitions) partitions, \(truncations) truncations, \(segments) segments, \
        \(aborts) aborted runs, \(transactions) transactions (\(reported) reported to clients), \(restarts) crashes of the source, \(settings) changes of settings, \
        \(reads) reads, \(rereads) appends read from disk, \(wipes) wiped directories, \(oldCopies) old copies, \(joins) joins, \(removals) removals, \(demotions) demotions, \
        \(upgrades) upgrades, \(earlyCommits) entries first committed by a follower, \
        \(purges) purges, \(snapshots) replaced logs, \(rots) damaged files, \(repairs) repairs, \
        \(joints) joint configurations (\(jointElections) elections in one), \(transfers) transfers (\(reverted) reverted), \(stalls) stalled disks (\(stallTransfers) leaders gave way), \
        \(regionsSet) running clusters got regions, \(linkFailures) failures of their link, \(moves) moves of the votes (with \(cutsInMoves) cuts and \(deathsInMoves) deaths)
        """
    }
}
