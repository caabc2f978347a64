import ClusterAPI
import LogFormat

/// The primary, as the nodes have last reported it.
struct KnownPrimary: Codable, Hashable, Sendable {
    /// The cluster's UUID; nil if only a node or a state file of release 0.8.0 or older has reported this.
    var cluster: String?
    /// That of the cluster which has reported this; nil if it was never recovered.
    var generation: KnownGeneration?
    var epoch: UInt64
    /// The entry of the log at which a node has first reported this. It orders the steps of one epoch.
    var index: UInt64
    /// Nil from the moment at which a primary is closed until the next one is open.
    var server: Destination?
    /// While ``server`` is nil: the primary that was closed; nil if that is not known, or clients must not go there.
    var former: Destination?
    /// False if the cluster has no servers. ``server`` is then the last primary, because the application goes on after `leave`.
    var isRegistered: Bool

    /// - Parameter last: what was known before.
    init(_ answer: RoutingAnswer, after last: KnownPrimary?) {
        let primary = answer.primary
        (epoch, index, isRegistered) = (primary.epoch, answer.index, primary.step != .none)
        (cluster, generation) = (primary.cluster ?? last?.cluster, answer.generation.flatMap(KnownGeneration.init(token:)))
        let last = last?.generation?.value == generation?.value ? last : nil
        server = primary.server.flatMap { name in primary.address.map { Destination(name: name, address: $0) } }
        // A higher epoch shows that the last known server was replaced before `leave`. Below feature level 7, the nodes report the epoch 0.
        if !isRegistered, epoch == 0 || epoch == last?.epoch { server = last?.server }
        // After two epochs, a primary may have been missed.
        if answer.mayUseFormer == true, let last {
            former = epoch == last.epoch ? last.former : epoch > last.epoch && epoch - last.epoch == 1 ? last.server : nil
        }
    }

    /// Whether both send clients the same way, although they are from different entries of the log.
    func agrees(with other: KnownPrimary) -> Bool {
        (order, epoch, server, isRegistered) == (other.order, other.epoch, other.server, other.isRegistered)
    }

    func isNewer(than other: KnownPrimary) -> Bool { (order, epoch, index) > (other.order, other.epoch, other.index) }

    /// The generation, for comparisons.
    var order: Generation { generation?.value ?? .first }

    /// For the log.
    var summary: String {
        guard let server else { return isRegistered ? "there is no primary in epoch \(epoch) yet" : "no MySQL server is registered" }
        return isRegistered
            ? "the primary is \(server.name) at \(server.address), in epoch \(epoch)"
            : "no MySQL server is registered any more, so all clients are still sent to \(server.name)"
    }
}
