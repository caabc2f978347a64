import Common
import MySQLWire
import TestSupport
import Testing

@Suite struct PacketCompressorTests {
    private static let algorithms = PacketCompression.Algorithm.allCases

    /// The header's three fields.
    private static func header(_ body: Int, _ sequence: UInt8, _ claim: Int) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(UInt64(body), byteCount: 3)
        bytes.append(sequence)
        bytes.append(UInt64(claim), byteCount: 3)
        return bytes
    }

    private func compressor(_ algorithm: PacketCompression.Algorithm) -> PacketCompressor {
        PacketCompressor(PacketCompression(algorithm))
    }

    /// Everything that complete packets hold.
    private func unpack(_ compressor: PacketCompressor, _ bytes: [UInt8]) throws -> [UInt8] {
        compressor.feed(bytes.span.bytes)
        var plain: [UInt8] = []
        while let next = try compressor.next() { plain += next }
        return plain
    }

    @Test func `the packets of MySQL's documentation are read`() throws {
        let statement: [UInt8] = [
            0x22, 0x00, 0x00, 0x00, 0x32, 0x00, 0x00, 0x78, 0x9c, 0xd3, 0x63, 0x60, 0x60, 0x60, 0x2e, 0x4e, 0xcd, 0x49, 0x4d, 0x2e, 0x51,
            0x50, 0x32, 0x30, 0x34, 0x32, 0x36, 0x31, 0x35, 0x33, 0xb7, 0xb0, 0xc4, 0xcd, 0x52, 0x02, 0x00, 0x0c, 0xd1, 0x0a, 0x6c,
        ]
        let text = #"select "012345678901234567890123456789012345""#
        #expect(try unpack(compressor(.zlib), statement) == [0x2e, 0, 0, 0, 3] + Array(text.utf8))
        let short: [UInt8] = [9, 0, 0, 0, 3] + Array("SELECT 1".utf8)
        #expect(try unpack(compressor(.zlib), Self.header(13, 0, 0) + short) == short)
        #expect(compressor(.zlib).pack(short.span.bytes) == Self.header(13, 0, 0) + short)
    }

    @Test(arguments: algorithms) func `what is packed comes out again, wherever the stream is cut`(
        algorithm: PacketCompression.Algorithm
    ) throws {
        let (sender, plain) = (compressor(algorithm), [[UInt8](repeating: 7, count: 49), [UInt8](repeating: 8, count: 400), [9]])
        let packed = plain.flatMap { sender.pack($0.span.bytes) }
        #expect(packed.count < 150)
        for cut in 0...packed.count {
            let receiver = compressor(algorithm)
            let first = try unpack(receiver, Array(packed[..<cut]))
            #expect(!receiver.hasPacket)
            #expect(try first + unpack(receiver, Array(packed[cut...])) == plain.flatMap { $0 })
        }
        let receiver = compressor(algorithm)
        receiver.feed(packed.span.bytes)
        #expect(try receiver.next()?.count == 49)
        #expect(try receiver.next(joining: 1000)?.count == 401)
        #expect(try receiver.next() == nil)
    }

    @Test(arguments: algorithms) func `more than a packet can hold is packed into several`(algorithm: PacketCompression.Algorithm) throws {
        let limit = (1 << 24) - 1
        let packed = compressor(algorithm).pack([UInt8](repeating: 5, count: limit + 60).span.bytes)
        #expect(packed[3...6] == [0, 0xff, 0xff, 0xff])
        let receiver = compressor(algorithm)
        receiver.feed(packed.span.bytes)
        #expect(try receiver.next()?.count == limit)
        #expect(try receiver.next() == [UInt8](repeating: 5, count: 60))
    }

    @Test func `random bytes are sent as they are`() {
        var generator = SeededGenerator(seed: 1)
        let bytes = (0..<1000).map { _ in UInt8.random(in: 0...255, using: &generator) }
        for algorithm in Self.algorithms {
            #expect(compressor(algorithm).pack(bytes.span.bytes) == Self.header(1000, 0, 0) + bytes)
            #expect(compressor(algorithm).pack([UInt8]().span.bytes) == [])
        }
    }

    @Test(arguments: algorithms) func `a packet that does not hold what it claims is an error`(
        algorithm: PacketCompression.Algorithm
    ) throws {
        let packed = compressor(algorithm).pack([UInt8](repeating: 7, count: 300).span.bytes)
        let body = Array(packed[7...])
        for claim in [1, 299, 301, 0xff_ffff] {
            #expect(throws: CodecError.self) { try unpack(compressor(algorithm), Self.header(body.count, 0, claim) + body) }
        }
        #expect(throws: CodecError.self) { try unpack(compressor(algorithm), Self.header(0, 0, 300)) }
        #expect(throws: CodecError.self) { try unpack(compressor(algorithm), Self.header(9, 0, 300) + [UInt8](repeating: 1, count: 9)) }
        var generator = SeededGenerator(seed: 2)
        for _ in 0..<2000 {
            var damaged = packed
            damaged[Int.random(in: 0..<damaged.count, using: &generator)] ^= 1 << UInt8.random(in: 0..<8, using: &generator)
            _ = try? unpack(compressor(algorithm), damaged)
        }
    }

    @Test func `an answer goes on with the number of the command, and a stream with its own`() throws {
        let server = compressor(.zstd)
        let pong: [UInt8] = [1, 0, 0, 1, 0]
        func numbers(_ count: Int) -> [UInt8] { (0..<count).map { _ in server.pack(pong.span.bytes)[3] } }
        _ = try unpack(server, Self.header(5, 0, 0) + pong + Self.header(5, 1, 0) + pong)
        #expect(numbers(2) == [2, 3])
        _ = try unpack(server, Self.header(5, 0, 0) + pong)
        #expect(numbers(1) == [1])
        server.isStreaming = true
        _ = try unpack(server, Self.header(5, 0, 0) + pong)
        #expect(numbers(255).suffix(2) == [255, 0])
    }

    @Test func `each command of a client is packed by itself and numbered from 0`() throws {
        var writer = PacketWriter(sequence: 0)
        for count in [3, (1 << 24) - 1, 80] {
            writer.beginCommand()
            writer.append([UInt8](repeating: 6, count: count))
        }
        let packed = compressor(.zstd).pack(commands: writer.bytes.span.bytes)
        var (numbers, offset): ([UInt8], Int) = ([], 0)
        while offset < packed.count {
            numbers.append(packed[offset + 3])
            offset += 7 + (Int(packed[offset]) | Int(packed[offset + 1]) << 8 | Int(packed[offset + 2]) << 16)
        }
        // The second command is larger than one packet.
        #expect(numbers == [0, 0, 1, 0])
    }
}
