import Common

/// A named replication channel on which a primary imports transactions from an outside server, or did so before it was replaced.
///
/// The channel does not move to the next primary, and its server may never respond again. So the log has what an alert needs.
package struct ImportChannel: Hashable, Sendable {
    /// The name of the registered server that has the channel.
    package var server: String
    package var name: String
    /// `host:port`.
    package var source: String
    /// Whether a primary change or a restart has stopped it. An operator's `STOP REPLICA` at the primary removes the entry instead.
    package var isInterrupted: Bool

    /// The most entries in the log. It is also MySQL's limit for one server.
    package static let maxCount: Int = 256

    package init(server: String, name: String, source: String, isInterrupted: Bool) {
        (self.server, self.name, self.source, self.isInterrupted) = (server, name, source, isInterrupted)
    }
}

// MARK: - Bytes

extension ImportChannel {
    private enum Tag { static let server: UInt16 = 1, name: UInt16 = 2, source: UInt16 = 3, interrupted: UInt16 = 4 }

    func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.server, server)
        writer.field(Tag.name, name)
        writer.field(Tag.source, source)
        if isInterrupted { writer.field(Tag.interrupted, true) }
        return writer.bytes
    }

    init(decoding bytes: RawSpan) throws(CodecError) {
        self.init(server: "", name: "", source: "", isInterrupted: false)
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.server: server = value.string
            case Tag.name: name = value.string
            case Tag.source: source = value.string
            case Tag.interrupted: isInterrupted = try fields.integer(value) != 0
            default: throw fields.unknownField()
            }
        }
    }
}
