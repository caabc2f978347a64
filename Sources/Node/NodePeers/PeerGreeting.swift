import Common
import LogFormat

extension PeerHello {
    /// The longest name of a member, in bytes.
    static let maxNameBytes = 255
    /// The longest address.
    static let maxAddressBytes = 512
    /// The longest value of `--initial-cluster`.
    static let maxInitialClusterBytes = 8 << 10

    init(_ local: Peers.Local, expected: PeerIdentity? = nil, isProbe: Bool = false) {
        self.init(
            clusterID: local.clusterID, name: local.name, incarnation: local.incarnation, expected: expected,
            initialCluster: local.initialCluster, peer: local.peer, mysql: local.mysql, admin: local.admin,
            segmentSize: local.segmentSize, run: local.run, isProbe: isProbe, supportedLevel: .supported, logRoomBytes: local.logRoomBytes)
    }

    /// Version (2), flags (1): bit 0 a cluster's id follows, bit 1 a certain member is expected, bit 2 a visit; then the fields. Each
    /// string follows its length (2).
    func encode(into bytes: inout [UInt8]) {
        bytes.append(littleEndian: version)
        bytes.append((clusterID == nil ? 0 : 1) | (expected == nil ? 0 : 2) | (isProbe ? 4 : 0))
        if let clusterID { clusterID.encode(into: &bytes) }
        bytes.append(string: name)
        bytes.append(littleEndian: incarnation)
        if let expected {
            bytes.append(string: expected.name)
            bytes.append(littleEndian: expected.incarnation)
        }
        bytes.append(string: initialCluster)
        bytes.append(string: peer)
        bytes.append(string: mysql)
        bytes.append(string: admin)
        bytes.append(littleEndian: segmentSize)
        for field in [run.id, run.ballot, run.lastIndex] { bytes.append(littleEndian: field) }
    }

    init(from reader: inout ByteReader) throws(CodecError) {
        version = try reader.uint16()
        let flags = try reader.uint8()
        guard flags < 8 else { throw CodecError(.invalid, at: reader.offset - 1, "hello flags \(flags) are unknown") }
        clusterID = flags & 1 == 0 ? nil : try SourceID(from: &reader)
        name = try reader.string(atMost: Self.maxNameBytes)
        incarnation = try reader.uint64()
        expected = nil
        if flags & 2 != 0 {
            let name = try reader.string(atMost: Self.maxNameBytes)
            expected = PeerIdentity(name: name, incarnation: try reader.uint64())
        }
        initialCluster = try reader.string(atMost: Self.maxInitialClusterBytes)
        peer = try reader.string(atMost: Self.maxAddressBytes)
        mysql = try reader.string(atMost: Self.maxAddressBytes)
        admin = try reader.string(atMost: Self.maxAddressBytes)
        segmentSize = try reader.uint64()
        run = PeerRun(id: try reader.uint64(), ballot: try reader.uint64(), lastIndex: try reader.uint64())
        isProbe = flags & 4 != 0
        guard !name.isEmpty else { throw CodecError(.invalid, at: 0, "a hello without a name") }
    }
}

/// The answer to a hello, or to a cluster's first entry: whether the other node is let in, the reason if it is not, and the identity of
/// this node.
struct PeerAnswer: Sendable, Hashable {
    /// The longest message of a refusal, in bytes.
    static let maxMessageBytes = 2 << 10

    /// Nil if the other node is let in.
    var refusal: PeerError?
    /// The identity of the answering node. It may be missing if the other node has another protocol version.
    var hello: PeerHello?

    /// Flags (1): bit 0 refused, bit 1 a hello follows; then the code and message of a refusal, then the hello, and the number of the supported
    /// feature level (8), the room for the log (8; all ones if it is unknown), and the generation as a string. Release 0.8.0 ignores the last
    /// two, and does not send them.
    func encoded() -> [UInt8] {
        var bytes: [UInt8] = [(refusal == nil ? 0 : 1) | (hello == nil ? 0 : 2)]
        if let refusal {
            bytes.append(string: refusal.code.rawValue)
            bytes.append(string: String(decoding: refusal.message.utf8.prefix(Self.maxMessageBytes - 3), as: UTF8.self))
        }
        if let hello {
            hello.encode(into: &bytes)
            bytes.append(littleEndian: hello.supportedLevel.rawValue)
            if hello.logRoomBytes != nil || hello.generation != .first { bytes.append(littleEndian: hello.logRoomBytes ?? .max) }
            if hello.generation != .first { bytes.append(string: "\(hello.generation)") }
        }
        return bytes
    }

    init(refusal: PeerError?, hello: PeerHello?) {
        self.refusal = refusal
        self.hello = hello
    }

    init(decoding span: RawSpan) throws(CodecError) {
        var reader = ByteReader(span)
        let flags = try reader.uint8()
        guard flags < 4 else { throw CodecError(.invalid, at: 0, "response flags \(flags) are unknown") }
        refusal = nil
        if flags & 1 != 0 {
            let code = PeerError.Code(rawValue: try reader.string(atMost: PeerHello.maxNameBytes))
            refusal = PeerError(code, try reader.string(atMost: Self.maxMessageBytes))
        }
        hello = flags & 2 == 0 ? nil : try PeerHello(from: &reader)
        // A newer release can also read everything that this one writes.
        if reader.remaining >= 8 { hello?.supportedLevel = FeatureLevel(rawValue: try reader.uint64()) ?? .supported }
        if reader.remaining >= 8, case let room = try reader.uint64(), room != .max { hello?.logRoomBytes = room }
        if reader.remaining >= 2 {
            guard let generation = Generation(parsing: try reader.string(atMost: PeerHello.maxNameBytes)) else {
                throw CodecError(.invalid, at: reader.offset, "a response with an invalid generation")
            }
            hello?.generation = generation
        }
        guard refusal != nil || hello != nil else { throw CodecError(.invalid, at: 0, "a response with neither a refusal nor a hello") }
    }
}

extension [UInt8] {
    fileprivate mutating func append(string: String) {
        append(littleEndian: UInt16(string.utf8.count))
        append(contentsOf: string.utf8)
    }
}

extension ByteReader {
    fileprivate mutating func string(atMost limit: Int) throws(CodecError) -> String {
        let at = offset
        let count = Int(try uint16())
        guard count <= limit else { throw CodecError(.invalid, at: at, "a string of \(count) bytes is too long") }
        return try bytes(count).string
    }
}
