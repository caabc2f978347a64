import Common

/// Which names of binlog files belong to which generation.
extension LogState {
    /// Whether the next events must begin an epoch although the upstream is the same. The old cluster may have changed its upstream after
    /// the recovered log, and so have given the next numbers to another server's files. An upstream's own names have only one meaning.
    package var needsNamesOfGeneration: Bool {
        let generation = settings.failover.generation
        guard generation != .first, let base = fileNumbering?.base else { return false }
        return !base.reversed().starts(with: generation.fileSuffix.reversed())
    }

    /// Whether a file that the log has not reached can only be one of the cluster from before a recovery. This cluster continues the
    /// present base, or changes to one with its generation.
    package func isOfReplacedCluster(_ file: [UInt8]) -> Bool {
        guard let recovery = settings.failover.recovery, recovery.generation != .first, let base = BinlogName(file)?.base else {
            return false
        }
        return base != BinlogName(servedFile)?.base && !base.reversed().starts(with: recovery.generation.fileSuffix.reversed())
    }
}
