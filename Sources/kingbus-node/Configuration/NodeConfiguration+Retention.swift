import ClusterAPI
import LogFormat
import LogStore
import Logging
import NodeResources

extension NodeConfiguration {
    /// The room on the disk of an empty log.
    func room(for log: Log) throws -> LogRoom {
        let capacity = try log.capacity()
        return LogRoom(DiskGuard.Space(freeBytes: capacity.freeBytes, minimumBytes: minimumFree.bytes(of: capacity.totalBytes)))
    }

    /// The settings with which a new cluster begins. If no option sets a size limit, the smallest disk does, so that no disk fills. An existing
    /// cluster never gets a limit in this way, because an upgrade must not purge anything.
    ///
    /// - Parameter rooms: one for each member; nil for an older release, which does not report it.
    func firstSettings(rooms: [LogRoom?]) -> ClusterSettings {
        var settings = ClusterSettings(
            segmentSize: segmentSize ?? Self.defaultSegmentSize, retainBytes: retainBytes?.amount, retainAge: retainAge)
        if retainBytes == .unlimited, !rooms.contains(nil) { settings.retainBytes = ClusterSettings.chosenUnlimitedBytes }
        // A disk that is full already will be freed or enlarged, so it shows nothing about the size that fits.
        guard retainBytes == nil,
            let smallest = rooms.compactMap(\.self).filter({ $0.byteCount > 0 }).min(by: { $0.byteCount < $1.byteCount })
        else { return settings }
        settings.retainBytes = smallest.safeLimit
        settings.segmentSize = segmentSize ?? min(Self.defaultSegmentSize, smallest.safeSegmentSize)
        return settings
    }

    /// Logs which of these options have no effect, because the cluster has other settings.
    func logIgnoredRetention(_ settings: ClusterSettings, _ logger: Logger) {
        if let segmentSize, segmentSize != settings.segmentSize {
            logger.notice(
                """
                --segment-size \(segmentSize) is ignored: the cluster's segment size is \(settings.segmentSize) bytes; \
                change it with kingbus-ctl retention set
                """
            )
        }
        if let retainBytes, retainBytes.amount != settings.sizeLimit {
            let (given, kept) = (retainBytes.amount.map { "\($0)" } ?? "none", settings.sizeLimit.map { "\($0) bytes" } ?? "everything")
            logger.notice("--retain-bytes \(given) is ignored: the cluster keeps \(kept); change it with kingbus-ctl retention set")
        }
        if let retainAge, retainAge != settings.retainAge {
            let kept = settings.retainAge.map { "the last \($0) s" } ?? "everything"
            logger.notice("--retain-age \(retainAge)s is ignored: the cluster keeps \(kept); change it with kingbus-ctl retention set")
        }
    }
}
