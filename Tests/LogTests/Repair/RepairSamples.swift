import Common
import LogFormat
import TestSupport
import Testing

@testable import LogStore

/// A log of four files on two nodes. The copies differ only in the durable marks.
struct RepairSamples {
    static let sample: SampleLog = {
        var sample = SampleLog()
        for _ in 0..<4 {
            sample.segment()
            for _ in 0..<3 { sample.transaction(rowBytes: 60) }
            sample.run(chunks: 3, rowBytes: 40)
            sample.noop()
        }
        return sample
    }()

    /// Indexes of the segment entries.
    static let firstIndexes = sample.entries.filter { $0.header.kind == .segment }.map(\.header.index)

    /// - Parameter batch: how many entries are written at once. The durable marks depend on it.
    static func disk(batch: Int, _ sample: SampleLog = sample) throws -> SimulatedFileSystem {
        let fileSystem = SimulatedFileSystem()
        let log = try openLog(fileSystem)
        for first in stride(from: 0, to: sample.entries.count, by: batch) {
            log.submit(LogWrite(entries: Array(sample.entries[first..<min(first + batch, sample.entries.count)])))
            _ = try log.step()
        }
        log.noteCommit(sample.state.index)
        _ = try log.step()
        log.stop()
        return fileSystem
    }

    static func path(_ number: Int) -> String { DataDirectory(path: "/data").segment(firstIndexes[number]) }

    /// The error of a scan of a closed segment; nil if it is sound.
    static func damage(_ log: Log, _ number: Int) -> LogError? {
        do {
            guard let contents = log.catalog.closedSegment(at: firstIndexes[number])?.contents else { return nil }
            let scan = try log.scan(contents)
            while try scan.advance(over: 100) {}
            return nil
        } catch {
            return error
        }
    }

    /// Gives a log the bytes of a file as another member would.
    static func fetch(_ bytes: [UInt8], into incoming: IncomingSegment) throws {
        while incoming.remainingBytes > 0 {
            let start = Int(incoming.byteCount)
            let piece = Array(bytes[start..<min(start + 300, bytes.count)])
            try incoming.append(piece.span.bytes)
        }
        try incoming.verify()
    }
}
