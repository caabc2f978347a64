import Common

/// A server that was removed while it could lack rows. It gets its ``Durability`` back if it is added again.
struct RemovedServer: Hashable, Sendable {
    var serverUUID: String
    /// Never ``Durability/synced``.
    var durability: Durability
}

extension RemovedServer {
    private enum Tag { static let serverUUID: UInt16 = 1, durability: UInt16 = 2 }

    func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.serverUUID, serverUUID)
        if let bytes = durability.encoded() { writer.field(Tag.durability, bytes) }
        return writer.bytes
    }

    init(decoding bytes: RawSpan) throws(CodecError) {
        self.init(serverUUID: "", durability: .synced)
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.serverUUID: serverUUID = value.string
            case Tag.durability: durability = try Durability(decoding: value)
            default: throw fields.unknownField()
            }
        }
    }
}

extension FailoverSettings {
    /// Keeps the durability of a server that is being removed. A server that is down may have crashed, which only its next start shows.
    mutating func recordRemoval(of server: RegisteredServer) {
        guard server.durability != .synced else { return }
        if removed.count >= Self.maxServers { removed.remove(at: removed.firstIndex { $0.durability != .suspect } ?? 0) }
        removed.append(RemovedServer(serverUUID: server.serverUUID, durability: server.durability))
    }

    /// The durability with which a new server begins.
    func initialDurability(of serverUUID: String) -> Durability {
        let last = removed.first { $0.serverUUID == serverUUID }?.durability ?? .synced
        // The first server becomes the primary. It must not become read-only just because the binlog of an old run was purged.
        return primary == nil && last != .suspect ? .synced : last
    }

    /// Forgets that a removed server could lack rows: it is registered again, has got a new copy of the data, or was seen not to have crashed.
    package mutating func forgetRemoval(of serverUUID: String) { removed.removeAll { $0.serverUUID == serverUUID } }
}
