import Common
import Glibc
import LogFormat
import LogStore

@testable import NodeConsensus

/// Reads one node's committed segments, as a replica's dump does, and compares every byte with the source's.
final class SegmentFollower {
    private let catalog: SegmentCatalog
    private var segment: Segment
    private var reader: SegmentReader
    private var isSkippingRun = false
    /// The transactions before the log's first entry; nil after the first events were found at their place in the source.
    private var executedBefore: GTIDSet?
    /// Bytes of the source's events that were read.
    private(set) var byteCount = 0

    struct Difference: Error, CustomStringConvertible {
        var description: String
    }

    init(_ catalog: SegmentCatalog) {
        self.catalog = catalog
        segment = catalog.segments()[0]
        reader = SegmentReader(segment: segment)
        if segment.startState.epoch > 0 { executedBefore = segment.startState.executed }
    }

    /// Whether its segment was removed before its first read. Only a reader that has begun keeps the file open.
    var isTooLate: Bool { reader.header == nil && segment.firstIndex < catalog.segments()[0].firstIndex }

    /// Reads new entries up to `visible`.
    func advance(through visible: UInt64, _ source: Source) throws {
        while true {
            guard let header = try reader.nextEntry(through: visible) else {
                guard let next = catalog.segment(after: segment), next.firstIndex <= visible else { return }
                // The log continues after a gap. A replica would get the missing transactions from another node.
                if !segment.isFollowed(by: next) { executedBefore = next.startState.executed }
                segment = next
                reader = SegmentReader(segment: next)
                continue
            }
            guard header.kind == .events else { continue }
            switch header.chunk {
            case .whole: isSkippingRun = false
            case .begin: isSkippingRun = segment.abortedRunIndex == header.index
            case .middle, .end: break
            }
            if !isSkippingRun { try compare(header, source) }
        }
    }

    private func compare(_ header: EntryHeader, _ source: Source) throws {
        while try reader.verifyPayload() > 0 {}
        if let executed = executedBefore {
            executedBefore = nil
            let last = executed.lastNumber(source: Source.id) ?? 0
            guard let place = source.offset(file: header.file, position: header.position), source.places(after: last).contains(place)
            else {
                throw Difference(description: "entry \(header.index), the first with events, does not continue after transaction \(last)")
            }
            byteCount = place
        }
        while reader.payloadRemaining > 0 {
            let count = try reader.fillPayload()
            guard byteCount + count <= source.bytes.count,
                isEqual(reader.payload(count), source, at: byteCount)
            else {
                throw Difference(description: "entry \(header.index) does not continue the source's events at byte \(byteCount)")
            }
            reader.consumePayload(count)
            byteCount += count
        }
    }

    private func isEqual(_ bytes: RawSpan, _ source: Source, at offset: Int) -> Bool {
        bytes.withUnsafeBytes { bytes in
            source.bytes.withUnsafeBytes { memcmp(bytes.baseAddress!, $0.baseAddress! + offset, bytes.count) == 0 }
        }
    }
}
