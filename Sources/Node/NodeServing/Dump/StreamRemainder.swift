import NIOCore

/// What a dump can still write without its ``ReplicaStream``: heartbeats and a last packet. It keeps no segment.
struct StreamRemainder {
    private var packets: EventPacketWriter
    /// Nil if the reader has no position that a heartbeat could name.
    private let heartbeat: [UInt8]?

    /// The stream must be between two events.
    init(of stream: ReplicaStream) {
        let replica = stream.writer.replica
        packets = stream.writer.packets
        heartbeat = stream.writer.hasBegun && replica.excessBytes <= 0 ? replica.heartbeat : nil
    }

    mutating func writeHeartbeat(into output: inout ByteBuffer) {
        if let heartbeat { packets.write(heartbeat.span.bytes, into: &output) }
    }

    /// Appends a packet without an event.
    mutating func write(payload: [UInt8], into output: inout ByteBuffer) { packets.write(payload: payload, into: &output) }
}
