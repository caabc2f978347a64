import ClusterAPI
import LogFormat
import NodeConsensus

extension ConsumersAnswer {
    /// The state of each consumer, for `kingbus-ctl consumers list`. A connected consumer has the position that its node reports. Any other
    /// has the position that is stored in the settings. Its state is `held` while the log or the archive still has that position.
    init(_ view: ClusterView, _ segments: [LogPart], _ settings: ClusterSettings) {
        let reportedIndexes = view.consumerPlaces
        let readers = Dictionary(grouping: view.replicas, by: \.user)
        let firstReadableIndex = settings.firstReadable(withLogFrom: segments.first?.firstIndex ?? 0)
        let users = Set(settings.users.map(\.name))
        let statuses = settings.consumers.map { consumer in
            let neededIndex = reportedIndexes[consumer.name] ?? consumer.neededIndex
            let unread = segments[(segments.lastIndex { $0.firstIndex <= neededIndex } ?? 0)...]
            var status = ConsumerStatus(
                name: consumer.name, state: neededIndex < firstReadableIndex ? .purged : .held,
                connected: reportedIndexes[consumer.name] != nil, holdBytes: consumer.holdBytes, neededIndex: neededIndex,
                behindBytes: unread.reduce(0) { $0 + $1.byteCount }, expandCompressed: consumer.expandCompressed,
                // If the cluster has no user accounts, a consumer can log in with any name.
                isUser: users.isEmpty || users.contains(consumer.name))
            // A consumer's lag is that of its slowest connection.
            let lags = readers[consumer.name, default: []].map(\.lagTransactions)
            status.lagTransactions = lags.contains(nil) ? nil : lags.compactMap(\.self).max()
            return status
        }
        self.init(consumers: statuses)
    }
}
