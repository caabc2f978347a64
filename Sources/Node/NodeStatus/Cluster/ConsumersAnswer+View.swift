import ClusterAPI
import LogFormat
import NodeConsensus

extension ConsumersAnswer {
    /// The state of each consumer, for `kingbus-ctl consumers list`. A connected consumer has the position that its node reports. Any other
    /// has the position that is stored in the settings.
    ///
    /// - Parameter parts: the whole log.
    init(_ view: ClusterView, _ parts: [LogPart], _ settings: ClusterSettings) {
        let places = view.consumerPlaces
        let readers = Dictionary(grouping: view.replicas, by: \.user)
        let first = settings.firstReadable(withLogFrom: parts.first?.firstIndex ?? 0)
        // Without users, a consumer can log in with any name.
        let users = Set(settings.users.map(\.name))
        self.init(
            consumers: settings.consumers.map { consumer in
                var status = ConsumerStatus(
                    consumer, connectedAt: places[consumer.name], in: parts, readableFrom: first,
                    isUser: users.isEmpty || users.contains(consumer.name))
                // A consumer's lag is that of its slowest connection.
                let lags = readers[consumer.name, default: []].map(\.lagTransactions)
                status.lagTransactions = lags.contains(nil) ? nil : lags.compactMap(\.self).max()
                return status
            })
    }
}

extension ConsumerStatus {
    /// - Parameters:
    ///   - place: the first entry that it needs, as reported by the node that serves it; nil if it is not connected.
    ///   - parts: the whole log.
    ///   - readable: the first segment that the log or the archive has.
    fileprivate init(
        _ consumer: ClusterSettings.Consumer, connectedAt place: UInt64?, in parts: [LogPart], readableFrom readable: UInt64, isUser: Bool
    ) {
        let needed = place ?? consumer.neededIndex
        let first = parts.lastIndex { $0.firstIndex <= needed }
        self.init(
            name: consumer.name, state: needed < readable ? .purged : .held, connected: place != nil, holdBytes: consumer.holdBytes,
            neededIndex: needed, behindBytes: parts[(first ?? 0)...].reduce(0) { $0 + $1.byteCount },
            expandCompressed: consumer.expandCompressed, isUser: isUser)
    }
}
