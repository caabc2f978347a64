import Foundation
import LogStore
import Testing

@testable import NodeOperations

@Suite struct SegmentFileTimeTests {
    @Test func `a segment's file tells when it was last written, until it is gone`() throws {
        let fixture = try LogFixture()
        let segment = try #require(fixture.log.catalog.segments().first)
        let time = Date(timeIntervalSince1970: 1_000_000_000)
        try FileManager.default.setAttributes([.modificationDate: time], ofItemAtPath: segment.path)
        #expect(segment.fileTime == 1_000_000_000)
        try FileManager.default.removeItem(atPath: segment.path)
        #expect(segment.fileTime == nil)
    }
}
