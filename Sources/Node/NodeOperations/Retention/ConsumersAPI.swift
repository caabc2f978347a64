import ClusterAPI
import HTTPTypes
import LogFormat
import NodeAdmin
import NodeConsensus
import NodeStatus

/// Named consumers: readers for which the log is kept while they are disconnected.
struct ConsumersAPI: ConsumersBackend {
    let committed: CommittedLog
    let observer: ClusterObserver
    let proposer: SettingsProposer

    func consumersAnswer() -> ConsumersAnswer { observer.consumersAnswer() }

    func addConsumer(_ addition: ConsumerAddition) async throws(AdminError) -> ConsumersAnswer {
        let (places, now) = (observer.clusterView().consumerPlaces, committed.snapshot.state.segment.firstIndex)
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
                .conflict, code: .tooManyConsumers,
                message: "the limit of \(consumers.count) consumers has been reached",
                hint: "Remove one with kingbus-ctl consumers remove.")
        }
        consumers.append(
            Consumer(
                name: addition.name, holdBytes: addition.holdBytes?.count ?? LogHolder.defaultMaxBytes,
                expandCompressed: addition.expandCompressed ?? false, neededIndex: neededIndex))
    }
}
