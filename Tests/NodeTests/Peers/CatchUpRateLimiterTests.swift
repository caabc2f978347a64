import Foundation
import LogStore
import NIOCore
import Testing

@testable import NodePeers

/// How fast the leader sends entries to a member that is behind.
@Suite struct CatchUpRateLimiterTests {
    private let log: Log
    private var maker = SampleEntries()

    init() throws {
        let name = "kingbus-pace-tests-\(UInt32.random(in: .min ... .max))"
        log = try Log.open(directory: FileManager.default.temporaryDirectory.appending(path: name).path, options: LogOptions(name: "n1"))
        log.submit(LogWrite(hardState: StoredHardState(term: 2, vote: 1), entries: [maker.segment()]))
        _ = try log.step()
    }

    private func end() {
        log.stop()
        try? FileManager.default.removeItem(atPath: log.directory)
    }

    /// The number of bytes that a leader sends in ten seconds if it asks every millisecond whether it may.
    private func sent(_ rateLimiter: inout CatchUpRateLimiter, from start: NIODeadline, eachSecond write: () throws -> Void = {}) throws
        -> Int
    {
        var sent = 0
        for millisecond in 0..<10_000 {
            if millisecond % 1000 == 0 { try write() }
            let now = start + .milliseconds(Int64(millisecond))
            while rateLimiter.wait(at: now) <= .zero {
                rateLimiter.note(sent: 1000, at: now, log.catalog)
                sent += 1000
            }
        }
        return sent
    }

    @Test func `it is kept, after what may be sent at once`() throws {
        defer { end() }
        var rateLimiter = CatchUpRateLimiter(leastBytesPerSecond: 1_000_000)
        let start = NIODeadline.now()
        let expected = 10_000_000...10_260_000
        #expect(expected.contains(try sent(&rateLimiter, from: start)))
        // However long a pause was, the leader may not send more after it than usual.
        #expect(expected.contains(try sent(&rateLimiter, from: start + .hours(1))))
    }

    @Test func `it is twice what the log grows by`() throws {
        defer { end() }
        var rateLimiter = CatchUpRateLimiter(leastBytesPerSecond: 100_000)
        var maker = maker
        let start = NIODeadline.now()
        let sent = try sent(&rateLimiter, from: start) {
            log.submit(LogWrite(entries: [maker.entry(1_000_000)]))
            _ = try log.step()
        }
        #expect(rateLimiter.bytesPerSecond > 1_900_000)
        #expect(sent > 15_000_000)
    }
}
