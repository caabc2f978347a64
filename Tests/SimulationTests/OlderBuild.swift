import LogFormat
import LogStore

/// Reads an entry as a build of feature level 8 does, which refuses settings of a higher level.
enum OlderBuild {
    /// - Throws: ``Violation`` if a build of this level cannot read the entry.
    static func read(_ entry: LogEntry, at level: FeatureLevel) throws {
        guard level < .supported, case .bytes(let payload) = entry.payload else { return }
        let settings: ClusterSettings
        switch entry.header.kind {
        case .segment: settings = try LogState(decoding: payload.span.bytes).settings
        case .settings: settings = try ClusterSettings(decoding: payload.span.bytes)
        default: return
        }
        if settings.featureLevel > level { throw Violation("feature level \(settings.featureLevel.rawValue) is unknown") }
    }
}
