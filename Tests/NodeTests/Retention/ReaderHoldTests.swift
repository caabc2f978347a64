import Common
import LogStore
import NIOCore
import Testing

@testable import NodeServing

@Suite struct ReaderHoldTests {
    private let fixture: LogFixture
    private let segments: [Segment]
    private let now = NIODeadline.uptimeNanoseconds(1_000_000_000_000)

    init() throws {
        fixture = try LogFixture()
        for _ in 0..<3 { try fixture.roll() }
        segments = fixture.log.catalog.segments()
    }

    private func index(_ place: Int) -> UInt64 { segments[place].firstIndex }

    @Test func `a segment is needed until what was sent of it has been read`() {
        var place = ReaderHold(segment: segments[0])
        place.move(to: segments[0], sentBytes: 100, at: now)
        place.move(to: segments[1], sentBytes: 200, at: now)
        #expect(place.neededIndex(at: now) == index(0))
        #expect(place.neededIndex(at: now + .seconds(9)) == index(0))
        #expect(place.neededIndex(at: now + .seconds(10)) == index(1))
        // The node has sent more bytes after the first segment than sockets can hold, so the reader has all of that segment.
        place.move(to: segments[1], sentBytes: 200 + 64 << 20, at: now)
        #expect(place.neededIndex(at: now) == index(1))
    }

    @Test func `of several segments on their way the first is needed`() {
        var place = ReaderHold(segment: segments[0])
        place.move(to: segments[1], sentBytes: 100, at: now)
        place.move(to: segments[2], sentBytes: 200, at: now + .seconds(5))
        #expect(place.neededIndex(at: now + .seconds(9)) == index(0))
        #expect(place.neededIndex(at: now + .seconds(12)) == index(1))
        #expect(place.neededIndex(at: now + .seconds(15)) == index(2))
    }

    @Test func `a segment of which nothing was sent is not needed behind it`() {
        var place = ReaderHold(segment: segments[0])
        place.move(to: segments[1], sentBytes: 0, at: now)
        #expect(place.neededIndex(at: now) == index(1))
        place.move(to: segments[1], sentBytes: 100, at: now)
        place.move(to: segments[2], sentBytes: 100, at: now)
        #expect(place.neededIndex(at: now) == index(1))
        place.move(to: segments[3], sentBytes: 100, at: now)
        #expect(place.neededIndex(at: now) == index(1))
        #expect(place.neededIndex(at: now + .seconds(10)) == index(3))
    }

    @Test func `a segment is needed until a semi-synchronous replica has acknowledged something from a later one`() {
        var place = ReaderHold(segment: segments[0], isAcknowledged: true)
        place.move(to: segments[1], sentBytes: 100, at: now)
        place.move(to: segments[2], sentBytes: 200 + 64 << 20, at: now)
        #expect(place.neededIndex(at: now + .hours(1)) == index(0))
        place.acknowledge(segment: index(0), isLast: false)
        #expect(place.neededIndex(at: now) == index(0))
        place.acknowledge(segment: index(1), isLast: false)
        #expect(place.neededIndex(at: now) == index(1))
        place.acknowledge(segment: index(1), isLast: true)
        #expect(place.neededIndex(at: now) == index(2))
    }

    @Test func `purged files stay on disk for who reads them, and are counted`() {
        let place = ReaderHold(segment: segments[1])
        #expect(place.purgedBytes == 0)
        fixture.log.catalog.purge(below: index(3))
        #expect(place.purgedBytes == segments[1].byteCount + segments[2].byteCount)
    }
}
