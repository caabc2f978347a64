import LogFormat
import Testing

@testable import Archive

@Suite struct SearchRequestTests {
    @Test(arguments: 0..<5) func `a search lists the segments once, and opens none of them twice`(file: Int) throws {
        let (sample, log) = (try SampleArchive(), try SampleHistory(segments: 5))
        _ = try sample.write(log)
        let catalog = try sample.recorded(0..<5, of: log)
        sample.store.with { $0.listings = 0 }
        var found: ArchivedSegment?
        // These objects are so small that the first request gets all of their bytes.
        let reads = try sample.store.reads { found = try catalog.lastSegment { $0.index <= log.firstIndex(file) } }
        #expect(found?.name.firstIndex == log.firstIndex(file))
        #expect(sample.store.with { $0.listings } == 1 && Set(reads.map(\.name)).count == reads.count)
    }
}
