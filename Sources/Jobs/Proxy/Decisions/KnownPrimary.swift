import ClusterAPI

/// The part of a proxy's knowledge that lasts through an outage of all nodes, and through its own restart.
struct KnownPrimary: Codable, Hashable, Sendable {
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
        server = primary.server.flatMap { name in primary.address.map { Destination(name: name, address: $0) } }
        // A higher epoch shows that the last known server was replaced before `leave`. Below feature level 7, the nodes report the epoch 0.
        if !isRegistered, epoch == 0 || epoch == last?.epoch { server = last?.server }
        // After two epochs, a primary may have been missed.
        if answer.mayUseFormer == true, let last {
            former = epoch == last.epoch ? last.former : epoch > last.epoch && epoch - last.epoch == 1 ? last.server : nil
        }
    }

    /// Whether both send clients the same way, although they are from different entries of the log.
    func agrees(with other: KnownPrimary) -> Bool { (epoch, server, isRegistered) == (other.epoch, other.server, other.isRegistered) }

    func isNewer(than other: KnownPrimary) -> Bool { (epoch, index) > (other.epoch, other.index) }

    /// For the log.
    var summary: String {
        guard let server else { return isRegistered ? "there is no primary in epoch \(epoch) yet" : "no MySQL server is registered" }
        return isRegistered
            ? "the primary is \(server.name) at \(server.address), in epoch \(epoch)"
            : "no MySQL server is registered any more, so all clients are still sent to \(server.name)"
    }
}
