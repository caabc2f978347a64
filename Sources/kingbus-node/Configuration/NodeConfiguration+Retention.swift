import LogFormat
import Logging

extension NodeConfiguration {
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
        if let retainBytes, retainBytes != settings.retainBytes {
            let kept = settings.retainBytes.map { "\($0) bytes" } ?? "everything"
            logger.notice("--retain-bytes \(retainBytes) is ignored: the cluster keeps \(kept); change it with kingbus-ctl retention set")
        }
        if let retainAge, retainAge != settings.retainAge {
            let kept = settings.retainAge.map { "the last \($0) s" } ?? "everything"
            logger.notice("--retain-age \(retainAge)s is ignored: the cluster keeps \(kept); change it with kingbus-ctl retention set")
        }
    }
}
