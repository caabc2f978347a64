import ClusterAPI
import Common
import LogFormat
import LogStore
import TestSupport
import Testing

@testable import NodeOperations

@Suite struct SegmentsAnswerTests {
    @Test func `the brief answer has a long GTID set once, and the whole answer has it for each segment`() throws {
        let fixture = try LogFixture(fileSystem: SimulatedFileSystem())
        var old = GTIDSet()
        for server in UInt64(1)...100 { old.insert(source: SourceID(high: server, low: 9), range: 1...1000) }
        try fixture.skip(old)
        let envelope = EventEnvelope.sample
        for number in UInt64(1)...20 {
            try fixture.append([SourceEvent(bytes: envelope.gtid(number) + envelope.query("DO 1"), file: Array("b.1".utf8), position: 4)])
            try fixture.roll()
        }
        let catalog = fixture.log.catalog
        catalog.purge(below: catalog.segments()[1].firstIndex)
        let (whole, brief) = (catalog.segmentsAnswer(isBrief: false), catalog.segmentsAnswer(isBrief: true))
        #expect(whole.map(\.gtidSetBefore) == catalog.segments().map { "\($0.startState.executed)" })
        #expect(whole.allSatisfy { $0.gtidSetAdded == nil })
        #expect(brief.compactMap(\.gtidSetBefore) == ["\(old)"])
        #expect(brief.map(\.gtidSetAdded) == [nil] + (1...20).map { "\(SourceID.sample):\($0)" })
    }
}
