import ClusterAPI
import HTTPTypes
import LogFormat
import LogStore
import NodeAdmin
import NodeConsensus

/// Named consumers: readers for which the log is kept while they are disconnected.
extension Node {
    func consumersAnswer() -> ConsumersAnswer {
        let view = clusterView()
        let (places, readers) = (view.consumerPlaces, Dictionary(grouping: view.replicas, by: \.user))
        let parts = log.catalog.segments().map(LogPart.init)
        let settings = committed.snapshot.state.settings
        let first = settings.firstReadable(withLogFrom: parts.first?.firstIndex ?? 0)
        // Without users, a consumer can log in with any name.
        let users = Set(settings.users.map(\.name))
        return ConsumersAnswer(
            consumers: settings.consumers.map { consumer in
                var status = ConsumerStatus(
                    consumer, connectedAt: places[consumer.name], in: parts, readableFrom: first,
                    isUser: users.isEmpty || users.contains(consumer.name))
                // It is as far as the slowest of its connections.
                let lags = readers[consumer.name, default: []].map(\.lagTransactions)
                status.lagTransactions = lags.contains(nil) ? nil : lags.compactMap(\.self).max()
                return status
            })
    }

    func addConsumer(_ addition: ConsumerAddition) async throws(AdminError) -> ConsumersAnswer {
        let (places, now) = (clusterView().consumerPlaces, committed.snapshot.state.segment.firstIndex)
        try await proposer.change { try $0.addConsumer(addition, neededIndex: places[addition.name] ?? now) }
        return consumersAnswer()
    }

    func removeConsumer(_ name: String) async throws(AdminError) -> ConsumersAnswer {
        try await proposer.change { $0.consumers.removeAll { $0.name == name } }
        return consumersAnswer()
    }
}

extension ClusterSettings {
    /// All consumers are stored in every segment's first entry.
    static let maxConsumers = 1000

    /// Adds a consumer, or changes the settings of one that exists.
    ///
    /// - Parameter neededIndex: the first segment entry that a new consumer needs.
    /// - Throws: 400 for a name that cannot be used, 409 if there are ``maxConsumers`` already.
    mutating func addConsumer(_ addition: ConsumerAddition, neededIndex: UInt64) throws(AdminError) {
        if let index = consumers.firstIndex(where: { $0.name == addition.name }) {
            if let bytes = addition.holdBytes { consumers[index].holdBytes = bytes.count }
            if let expands = addition.expandCompressed { consumers[index].expandCompressed = expands }
            return
        }
        try Self.checkNew(name: addition.name, of: "consumer")
        guard consumers.count < Self.maxConsumers else {
            throw AdminError(
                .conflict, code: "too_many_consumers",
                message: "there are \(consumers.count) consumers already, and no more are possible",
                hint: "Remove one with kingbus-ctl consumers remove.")
        }
        consumers.append(
            Consumer(
                name: addition.name, holdBytes: addition.holdBytes?.count ?? LogHolder.defaultMaxBytes,
                expandCompressed: addition.expandCompressed ?? false, neededIndex: neededIndex))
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
