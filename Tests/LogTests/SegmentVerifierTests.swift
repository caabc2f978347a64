import Common
import LogFormat
import TestSupport
import Testing

@testable import LogStore

@Suite struct SegmentVerifierTests {
    private let sample: SampleLog = {
        var sample = SampleLog()
        sample.segment()
        sample.append(.events, SampleEvents.formatDescription() + SampleEvents.transaction(77, rowBytes: 300))
        sample.run(chunks: 3)
        sample.noop()
        return sample
    }()
    private let bytes: [UInt8]

    init() throws {
        let fileSystem = SimulatedFileSystem()
        let log = try openLog(fileSystem)
        log.submit(LogWrite(entries: sample.entries))
        _ = try log.step()
        bytes = fileSystem.contents(segmentPath)
    }

    /// The verifier after all of the bytes, which it was given in pieces.
    private func verified(_ bytes: [UInt8], pieceBytes: Int) throws -> SegmentVerifier {
        var verifier = SegmentVerifier()
        var position = 0
        while position < bytes.count {
            let end = min(position + pieceBytes, bytes.count)
            position += try verifier.take(bytes.span.bytes.extracting(position..<end))
        }
        try verifier.end()
        return verifier
    }

    @Test("the same state comes of a file however its bytes are cut")
    func pieces() throws {
        for pieceBytes in [1, 2, 18, 19, 20, 27, 100, 128, 500, bytes.count] {
            #expect(try verified(bytes, pieceBytes: pieceBytes).state == sample.state, "pieces of \(pieceBytes) bytes")
        }
    }

    @Test("a file is sound only if it ends with an entry")
    func ends() throws {
        let ends = (0...bytes.count).filter { (try? verified(Array(bytes[..<$0]), pieceBytes: 64)) != nil }
        #expect(ends.count == sample.entries.count && ends.last == bytes.count)
    }

    @Test("no damage traps, and none is taken for a sound file")
    func damage() throws {
        var random = SeededGenerator(seed: 5)
        for _ in 0..<2000 {
            var damaged = bytes
            for _ in 0...random.next() % 4 {
                damaged[Int.random(in: 0..<bytes.count, using: &random)] = UInt8.random(in: 0...255, using: &random)
            }
            guard damaged != bytes else { continue }
            #expect(throws: SegmentFlaw.self) { try verified(damaged, pieceBytes: Int.random(in: 1...300, using: &random)) }
        }
    }

    @Test("an intact entry of another log is a contradiction, not damage")
    func contradiction() throws {
        var other = SampleLog(clusterID: SourceID(high: 8, low: 8))
        other.segment()
        let fileSystem = SimulatedFileSystem()
        let log = try openLog(fileSystem)
        log.submit(LogWrite(entries: other.entries))
        _ = try log.step()
        // Both clusters' segment entries are of the same length.
        let first = fileSystem.contents(segmentPath)
        let flaw = #expect(throws: SegmentFlaw.self) { try verified(first + bytes[first.count...], pieceBytes: 64) }
        #expect(flaw?.kind == .contradiction && flaw?.index == 2 && flaw?.offset == UInt64(first.count))
    }
}
