import LogFormat
import TestSupport
import Testing

@testable import LogStore

@Suite("A log that begins again with a segment entry") struct BeginAnewTests {
    /// The cluster's log: segments begin at entries 1, 5, 20 and 23.
    private let full = {
        var sample = SampleLog()
        for index in 1...25 {
            if [1, 5, 20, 23].contains(index) { sample.segment() } else { sample.transaction(rowBytes: 700) }
        }
        return sample
    }()

    /// A follower that has the cluster's log up to entry 8, and after it entries of another leader.
    private func behind(through last: Int = 10) throws -> (SimulatedFileSystem, Log) {
        let fileSystem = SimulatedFileSystem()
        let log = try openLog(fileSystem)
        var stale = full
        stale.rewind(to: 8, term: 1)
        for index in 9...last { if [9, 20].contains(index) { stale.segment() } else { stale.noop() } }
        log.submit(LogWrite(hardState: StoredHardState(term: 3, vote: 2), entries: stale.entries))
        _ = try log.step()
        log.noteCommit(8)
        _ = try log.step()
        return (fileSystem, log)
    }

    private func submit(_ log: Log) throws {
        log.submit(LogWrite(truncateAfter: 8, installsSnapshot: true, entries: Array(full.entries[19..<24])))
        #expect(try log.step().map(\.lastIndex) == [24])
    }

    /// The second log goes past the entry with which the new log begins, and has a file of the same name.
    @Test("holds the old one or the new one after a crash at any operation", arguments: SimulatedFileSystem.Survival.allCases, [10, 21])
    func crashes(survival: SimulatedFileSystem.Survival, last: Int) throws {
        var (old, new) = (0, 0)
        for operations in 1... {
            let (fileSystem, log) = try behind(through: last)
            fileSystem.die(afterOperations: operations)
            let isDone = (try? submit(log)) != nil
            fileSystem.crash(survival)
            let again = try openLog(fileSystem)
            let recovered = again.recovered
            #expect(recovered.hardState.term == 3 && recovered.hardState.vote == 2)
            if recovered.firstIndex == 1 {
                let committed = try storedEntries(again, through: 8).map(\.header)
                #expect(!isDone && committed == full.entries[..<8].map(\.header))
                #expect(recovered.lastIndex >= min(last, 18), "entries that it has confirmed are gone")
                old += 1
                try submit(again)
            } else {
                try expectLog(again, holds: Array(full.entries[19..<Int(recovered.lastIndex)]))
                #expect(recovered.termRuns == [TermRun(firstIndex: 19, term: 1)])
                #expect(recovered.commitIndex >= 19)
                new += 1
                again.submit(LogWrite(entries: Array(full.entries[Int(recovered.lastIndex)..<24])))
                _ = try again.step()
            }
            try expectLog(again, holds: Array(full.entries[19..<24]))
            #expect(fileSystem.snapshot().keys.count { $0.hasSuffix(".binlog") } == 2)
            again.submit(LogWrite(entries: [full.entries[24]]))
            _ = try again.step()
            fileSystem.crash(.nothing)
            #expect(try openLog(fileSystem).recovered.state == full.state)
            if isDone { break }
        }
        #expect(old > 5 && new > 1, "\(old) and \(new)")
    }

    @Test("shows readers of the old one nothing above the last visible entry")
    func readers() throws {
        let (_, log) = try behind(through: 21)
        let segments = log.catalog.segments()
        log.submit(LogWrite(truncateAfter: 6, installsSnapshot: true, entries: Array(full.entries[22...])))
        _ = try log.step()
        var indexes: [UInt64] = []
        for segment in segments[..<2] {
            var reader = SegmentReader(segment: segment)
            while let header = try reader.nextEntry(through: .max) { indexes.append(header.index) }
        }
        #expect(indexes == Array(1...6) && log.catalog.segments().map(\.firstIndex) == [23])
    }

    @Test("is found by tools that only read, without the rest of the old one")
    func storedLog() throws {
        for operations in 1... {
            let (fileSystem, log) = try behind()
            fileSystem.die(afterOperations: operations)
            let isDone = (try? submit(log)) != nil
            fileSystem.crash(.everything)
            let first = try StoredLog(directory: "/data", fileSystem: fileSystem).segments.first?.firstIndex
            #expect(first == 20 || (first == 1 && !isDone))
            if isDone { break }
        }
    }

    @Test("is empty after a crash or has begun, if it was empty before", arguments: SimulatedFileSystem.Survival.allCases)
    func empty(survival: SimulatedFileSystem.Survival) throws {
        for operations in 1... {
            let fileSystem = SimulatedFileSystem()
            let log = try openLog(fileSystem)
            fileSystem.die(afterOperations: operations)
            log.submit(LogWrite(hardState: StoredHardState(term: 1), installsSnapshot: true, entries: Array(full.entries[19...])))
            let isDone = (try? log.step()) != nil
            fileSystem.crash(survival)
            let again = try openLog(fileSystem)
            #expect(again.recovered.state == nil || again.recovered.firstIndex == 20)
            if isDone {
                #expect(again.recovered.state == full.state)
                break
            }
        }
    }

    /// A log that is purged up to its second file, while a reader holds the first.
    private func purged() throws -> (SimulatedFileSystem, Log, held: Segment) {
        let fileSystem = SimulatedFileSystem()
        let log = try openLog(fileSystem)
        log.submit(LogWrite(entries: Array(full.entries[..<8])))
        _ = try log.step()
        let held = log.catalog.segments()[0]
        log.catalog.purge(below: 5)
        return (fileSystem, log, held)
    }

    @Test(
        "is the old one or the new one after a crash while it begins again for the second time",
        arguments: SimulatedFileSystem.Survival.allCases)
    func again(survival: SimulatedFileSystem.Survival) throws {
        var found: [UInt64: Int] = [:]
        for operations in 1... {
            let (fileSystem, log, held) = try purged()
            log.submit(LogWrite(installsSnapshot: true, entries: Array(full.entries[19..<21])))
            _ = try log.step()
            fileSystem.die(afterOperations: operations)
            log.submit(LogWrite(truncateAfter: 20, installsSnapshot: true, entries: Array(full.entries[22...])))
            let isDone = (try? log.step()) != nil
            withExtendedLifetime(held) {}
            fileSystem.crash(survival)
            let again = try openLog(fileSystem)
            found[again.recovered.firstIndex, default: 0] += 1
            #expect(!isDone || again.recovered.state == full.state)
            again.stop()
            if isDone { break }
        }
        #expect(Set(found.keys) == [20, 23] && found[20, default: 0] > 3, "\(found)")
    }

    @Test("is found after a purged file that a reader held, also when its own first file is purged")
    func heldFile() throws {
        let (fileSystem, log, held) = try purged()
        var full = full
        full.append(.purge, [23, 0, 0, 0, 0, 0, 0, 0])
        log.submit(LogWrite(installsSnapshot: true, entries: Array(full.entries[19...])))
        _ = try log.step()
        log.catalog.purge(below: 23)
        _ = try log.step()
        fileSystem.crash(.everything)
        #expect(fileSystem.snapshot().keys.contains(held.path))
        let again = try openLog(fileSystem)
        #expect(again.recovered.firstIndex == 23 && again.recovered.state == full.state)
        #expect(!fileSystem.snapshot().keys.contains(held.path))
    }
}
