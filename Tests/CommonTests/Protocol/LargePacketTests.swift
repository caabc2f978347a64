import Common
import MySQLWire
import Testing

/// Payloads that are too large and are skipped.
@Suite struct LargePacketTests {
    @Test("a payload that is too long is dropped while it arrives, and the next one is read", arguments: [1, 7, 50, 5000])
    func dropped(pieceBytes: Int) throws {
        var writer = PacketWriter(sequence: 0)
        writer.append([UInt8](repeating: 1, count: 10))
        writer.append([UInt8](repeating: 2, count: 3000))
        writer.append([3, 4])
        var parser = PacketParser(maxPayloadBytes: .max)
        parser.maxKeptBytes = 10
        var found: [[UInt8]?] = []
        for start in stride(from: 0, to: writer.bytes.count, by: pieceBytes) {
            parser.feed(writer.bytes.span.bytes.extracting(start..<min(start + pieceBytes, writer.bytes.count)))
            while true {
                do throws(PacketError) {
                    guard let range = try parser.next() else { break }
                    found.append(parser.payload(range).array)
                } catch {
                    #expect(error == .tooLarge(limitBytes: 10))
                    // The answer gets the sequence number after the payload's last packet.
                    #expect(parser.nextSequence == 2)
                    found.append(nil)
                }
            }
            // The parser keeps at most the allowed payload, the next header and the piece that arrived last.
            #expect(parser.bufferedByteCount <= 10 + PacketFraming.headerByteCount + pieceBytes)
        }
        #expect(found == [[UInt8](repeating: 1, count: 10), nil, [3, 4]])
    }

    @Test("the packets of a payload count together, however many are dropped")
    func joined() throws {
        let full = PacketFraming.maxPacketPayloadBytes
        var writer = PacketWriter(sequence: 0)
        writer.append([UInt8](repeating: 0, count: 2 * full))
        writer.append([5])
        var parser = PacketParser(maxPayloadBytes: .max)
        parser.maxKeptBytes = full
        parser.feed(writer.bytes.span.bytes)
        #expect(throws: PacketError.tooLarge(limitBytes: full)) { try parser.next() }
        let next = try #require(try parser.next())
        #expect(parser.payload(next).array == [5])
    }
}
