import Common
import LogFormat
import TestSupport
import Testing

@testable import LogStore

/// A log that cannot be opened, and that other nodes can repair.
@Suite struct DamagedLogTests {
    private let other: SimulatedFileSystem

    init() throws { other = try RepairSamples.disk(batch: 3) }

    /// Replaces files until the log opens; returns which ones.
    private func mend(_ fileSystem: SimulatedFileSystem) throws -> [UInt64] {
        var replaced: [UInt64] = []
        while true {
            do {
                let log = try Log.open(directory: "/data", fileSystem: fileSystem, options: LogOptions(name: "n1", newIncarnation: 9))
                defer { log.stop() }
                try expectLog(log, holds: RepairSamples.sample.entries)
                return replaced
            } catch let error as LogError {
                #expect(error.code == .corruption)
                let damaged = try #require(try DamagedLog(directory: "/data", fileSystem: fileSystem))
                let contents = try #require(damaged.contents, "\(error)")
                #expect(damaged.state.membership.members.map(\.name) == ["n1"])
                let incoming = try damaged.incomingSegment(contents)
                try RepairSamples.fetch(other.contents(DataDirectory(path: "/data").segment(contents.firstIndex)), into: incoming)
                try damaged.install(incoming)
                replaced.append(contents.firstIndex)
            }
        }
    }

    @Test func `files that are missing, cut, or damaged at their beginnings are named, the last first`() throws {
        let indexes = RepairSamples.firstIndexes
        let changes: [(what: String, change: (SimulatedFileSystem, String) -> Void)] = [
            ("missing", { $0.remove($1) }),
            ("cut", { $0.alter($1) { $0.removeLast(40) } }),
            ("empty", { $0.alter($1) { $0 = [] } }),
            ("damaged", { $0.alter($1) { $0[2] ^= 1 } }),
        ]
        for (what, change) in changes {
            for number in 0..<3 {
                let fileSystem = try RepairSamples.disk(batch: 2)
                change(fileSystem, RepairSamples.path(number))
                #expect(try mend(fileSystem) == [indexes[number]], "file \(number) is \(what)")
            }
            let fileSystem = try RepairSamples.disk(batch: 2)
            for number in 0..<3 { change(fileSystem, RepairSamples.path(number)) }
            #expect(try mend(fileSystem) == [indexes[2], indexes[1], indexes[0]], "three files are \(what)")
        }
    }

    @Test func `a file that all members have purged is left out, also after a crash`() throws {
        for operations in 0..<20 {
            let fileSystem = try RepairSamples.disk(batch: 2)
            fileSystem.remove(RepairSamples.path(1))
            let damaged = try #require(try DamagedLog(directory: "/data", fileSystem: fileSystem))
            let contents = try #require(damaged.contents)
            fileSystem.die(afterOperations: operations)
            let isDone = (try? damaged.leaveOut(contents)) != nil
            fileSystem.crash(.nothing)

            if let log = try? openLog(fileSystem) {
                #expect(log.catalog.segments().map(\.firstIndex) == Array(RepairSamples.firstIndexes[2...]))
                log.stop()
            } else {
                #expect(!isDone)
                #expect(try mend(fileSystem) == [RepairSamples.firstIndexes[1]])
            }
        }
    }

    @Test func `the commit index comes from entries if the hard state has an older one`() throws {
        var sample = SampleLog()
        sample.segment()
        for _ in 0..<3 { sample.transaction(rowBytes: 60) }
        sample.segment()
        sample.commitIndex = 4
        sample.noop()
        let fileSystem = SimulatedFileSystem()
        let log = try openLog(fileSystem)
        log.submit(LogWrite(entries: sample.entries))
        _ = try log.step()
        log.stop()
        fileSystem.remove(DataDirectory(path: "/data").segment(1))
        let damaged = try #require(try DamagedLog(directory: "/data", fileSystem: fileSystem))
        #expect(damaged.contents?.lastIndex == 4 && damaged.commitIndex == 4)
    }

    @Test func `damage that other members cannot repair names no file`() throws {
        let fileSystem = try RepairSamples.disk(batch: 2)
        fileSystem.alter(RepairSamples.path(3)) { $0[$0.count / 2] ^= 1 }
        #expect(openingError(fileSystem)?.code == .corruption)
        let damaged = try #require(try DamagedLog(directory: "/data", fileSystem: fileSystem))
        #expect(damaged.contents == nil)
        #expect(damaged.catalog.segments().map(\.firstIndex) == RepairSamples.firstIndexes)
    }
}
