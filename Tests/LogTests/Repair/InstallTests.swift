import Common
import TestSupport
import Testing

@testable import LogStore

/// Replacing a damaged file by another node's.
@Suite struct InstallTests {
    private let index = RepairSamples.firstIndexes[1]
    private let path = RepairSamples.path(1)

    private func repair(_ log: Log, with bytes: [UInt8]) throws -> Bool {
        let contents = try #require(log.catalog.closedSegment(at: index)?.contents)
        let incoming = try log.incomingSegment(contents)
        try RepairSamples.fetch(bytes, into: incoming)
        return try log.install(incoming)
    }

    @Test func `new readers get the new file, and old ones go on with the old one`() throws {
        let fileSystem = try RepairSamples.disk(batch: 2)
        let other = try RepairSamples.disk(batch: 3).contents(path)
        #expect(fileSystem.contents(path) != other)
        let log = try openLog(fileSystem)
        let old = try #require(log.catalog.closedSegment(at: index)?.segment)
        fileSystem.alter(path) { $0[$0.count / 2] ^= 4 }

        #expect(try repair(log, with: other))

        #expect(fileSystem.contents(path) == other)
        #expect(try log.segmentsUnderRepair() == [])
        try expectLog(log, holds: RepairSamples.sample.entries)
        let new = try #require(log.catalog.closedSegment(at: index)?.segment)
        #expect(new !== old)
        // Readers of the old one find everything after it, although the log before is purged.
        log.catalog.purge(below: RepairSamples.firstIndexes[3])
        #expect(old.successor?.firstIndex == RepairSamples.firstIndexes[2])
        #expect(new.successor?.firstIndex == RepairSamples.firstIndexes[2])
    }

    @Test func `readers of a purged file continue in the file that replaced the next one`() throws {
        let fileSystem = try RepairSamples.disk(batch: 2)
        let log = try openLog(fileSystem)
        let purged = log.catalog.segments()[0]
        log.catalog.purge(below: index)
        fileSystem.alter(path) { $0[$0.count / 2] ^= 4 }
        #expect(try repair(log, with: RepairSamples.disk(batch: 3).contents(path)))
        #expect(purged.successor === log.catalog.segments()[0])
    }

    @Test func `bytes that a failed sync may have lost must be sent again`() throws {
        let fileSystem = try RepairSamples.disk(batch: 2)
        let other = try RepairSamples.disk(batch: 3).contents(path)
        let log = try openLog(fileSystem)
        let contents = try #require(log.catalog.closedSegment(at: index)?.contents)
        let incoming = try log.incomingSegment(contents)
        try RepairSamples.fetch(other, into: incoming)
        fileSystem.fail(.sync, LogError(.io, file: path, "the sync failed"))
        #expect(throws: LogError.self) { try log.install(incoming) }
        let next = try log.incomingSegment(contents)
        #expect(next.byteCount == 0)
        try RepairSamples.fetch(other, into: next)
        #expect(try log.install(next))
        fileSystem.crash(.nothing)
        #expect(fileSystem.contents(path) == other)
    }

    @Test func `a crash at any moment leaves the old file or the new one`() throws {
        let other = try RepairSamples.disk(batch: 3).contents(path)
        let damaged = try RepairSamples.disk(batch: 2)
        damaged.alter(path) { $0[$0.count / 2] ^= 4 }
        let old = damaged.contents(path)
        var outcomes: [Bool: Int] = [:]
        for survival in SimulatedFileSystem.Survival.allCases {
            var isDone = false
            var operations = 1
            while !isDone {
                let fileSystem = damaged.copy()
                let log = try openLog(fileSystem)
                fileSystem.die(afterOperations: operations)
                isDone = (try? repair(log, with: other)) ?? false
                fileSystem.crash(survival)
                operations += 1

                let found = fileSystem.contents(path)
                #expect(found == old || found == other)
                #expect(!isDone || found == other)
                outcomes[found == other, default: 0] += 1
                let again = try openLog(fileSystem)
                // The received bytes may be complete or not.
                if found == old, let contents = again.catalog.closedSegment(at: index)?.contents {
                    let incoming = try again.incomingSegment(contents)
                    if (try? RepairSamples.fetch(other, into: incoming)) == nil {
                        try incoming.restart()
                        try RepairSamples.fetch(other, into: incoming)
                    }
                    #expect(try again.install(incoming))
                }
                try expectLog(again, holds: RepairSamples.sample.entries)
                #expect(try again.segmentsUnderRepair() == [])
                again.stop()
            }
        }
        #expect(outcomes[true, default: 0] > 2 && outcomes[false, default: 0] > 10, "\(outcomes)")
    }

    @Test func `that a file is damaged is known after a restart`() throws {
        let fileSystem = try RepairSamples.disk(batch: 2)
        let log = try openLog(fileSystem)
        _ = try log.incomingSegment(try #require(log.catalog.closedSegment(at: index)?.contents))
        fileSystem.crash(.nothing)
        let again = try openLog(fileSystem)
        #expect(try again.segmentsUnderRepair() == [index])
        try again.removeIncomingSegment(index)
        #expect(try again.segmentsUnderRepair() == [])
    }

    @Test func `a file that was purged meanwhile does not come back`() throws {
        let fileSystem = try RepairSamples.disk(batch: 2)
        let log = try openLog(fileSystem)
        let contents = try #require(log.catalog.closedSegment(at: index)?.contents)
        let incoming = try log.incomingSegment(contents)
        try RepairSamples.fetch(fileSystem.contents(path), into: incoming)
        log.catalog.purge(below: RepairSamples.firstIndexes[2])
        _ = try log.step()
        #expect(try !log.install(incoming))
        #expect(fileSystem.contents(path) == [])
        #expect(try log.segmentsUnderRepair() == [])
    }

    @Test func `a file that a user removed can be purged too`() throws {
        let fileSystem = try RepairSamples.disk(batch: 2)
        let log = try openLog(fileSystem)
        fileSystem.remove(RepairSamples.path(0))
        log.catalog.purge(below: RepairSamples.firstIndexes[2])
        _ = try log.step()
        #expect(fileSystem.contents(path) == [])
    }

    @Test func `a received file that is too long is discarded`() throws {
        let fileSystem = try RepairSamples.disk(batch: 2)
        let log = try openLog(fileSystem)
        let contents = try #require(log.catalog.closedSegment(at: index)?.contents)
        _ = try log.incomingSegment(contents)
        fileSystem.alter("/data/incoming" + path.dropFirst("/data/segments".count)) {
            $0 = [UInt8](repeating: 0, count: Int(contents.byteCount) + 1)
        }
        #expect(try log.incomingSegment(contents).byteCount == 0)
    }
}
