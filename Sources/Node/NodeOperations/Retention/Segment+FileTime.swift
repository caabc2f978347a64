import FoundationEssentials
import LogStore

extension Segment {
    /// When the file was last written, in seconds since 1970; nil if it is gone.
    var fileTime: UInt64? {
        let date = (try? FileManager.default.attributesOfItem(atPath: path))?[.modificationDate] as? Date
        return date.map { UInt64(max(0, $0.timeIntervalSince1970)) }
    }
}
