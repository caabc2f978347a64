import Logging

@testable import NodeBase

/// Hands over each line that is logged.
struct LineKeeper: LogHandler {
    let keep: @Sendable (String) -> Void
    private let showsDetails: Bool
    var metadata: Logger.Metadata = [:]
    var logLevel = Logger.Level.trace

    /// - Parameter showsDetails: whether the line has the metadata, too, as the node writes it.
    init(showsDetails: Bool = false, keep: @escaping @Sendable (String) -> Void) {
        self.showsDetails = showsDetails
        self.keep = keep
    }

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    func log(event: LogEvent) {
        let details = (event.metadata ?? [:]).sorted { $0.key < $1.key }.map { " \($0.key)=\(LineLogHandler.quoted("\($0.value)"))" }
        keep("\(event.message)" + (showsDetails ? details.joined() : ""))
    }
}
