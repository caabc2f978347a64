import Common
import LogFormat
import TestSupport
import Testing

@testable import LogStore

@Suite("A data directory that is restored from segments") struct RestoreTests {
    private let fileSystem = SimulatedFileSystem()
    private var sample = SampleLog()
    private var segments: [Log.RestoredSegment] = []

    /// A log of four segments, which ends inside a transaction.
    init() throws {
        for _ in 0..<4 {
            sample.segment()
            for _ in 0..<3 { sample.transaction() }
        }
        sample.openRun()
        let source = SimulatedFileSystem()
        let log = try openLog(source, directory: "/old")
        log.submit(LogWrite(hardState: StoredHardState(term: 1), entries: sample.entries))
        _ = try log.step()
        segments = log.catalog.segments().map { Log.RestoredSegment(firstIndex: $0.firstIndex, file: $0.file) }
    }

    private func restore(_ segments: some Sequence<Log.RestoredSegment>, on fileSystem: SimulatedFileSystem, ends: Bool = true) throws {
        let options = LogOptions(name: "r1", newIncarnation: 70)
        try Log.restore(Array(segments), in: "/data", fileSystem: fileSystem, options: options, endsFormerMembers: ends) { state in
            var settings = state.settings
            settings.retainAge = 77
            return settings
        }
    }

    private func expectRestored(_ recovered: RecoveredLog, from first: Int, sourceLocation: SourceLocation = #_sourceLocation) throws {
        let state = try #require(recovered.state, sourceLocation: sourceLocation)
        #expect(recovered.identity == MemberIdentity(name: "r1", incarnation: 70), sourceLocation: sourceLocation)
        #expect(state.membership.members.map(\.incarnation) == [70], sourceLocation: sourceLocation)
        #expect(state.executed == sample.state.executed && state.openRun == sample.state.openRun, sourceLocation: sourceLocation)
        #expect(state.settings.retainAge == 77 && state.purgeFloor == segments[first].firstIndex, sourceLocation: sourceLocation)
        #expect(recovered.firstIndex == segments[first].firstIndex && recovered.committedState == state, sourceLocation: sourceLocation)
    }

    @Test("its node is the only member, and has the last segments", arguments: [0, 2, 3]) func restores(first: Int) throws {
        try restore(segments[first...], on: fileSystem)
        let log = try openLog(fileSystem)
        try expectRestored(log.recovered, from: first)
        let kept = sample.entries.map(\.header).filter { $0.index >= segments[first].firstIndex }
        #expect(try Array(storedEntries(log).map(\.header).dropLast(3)) == kept)
        #expect(log.recovered.formerMembers.contains { $0.name == "n1" })
    }

    @Test func `a copy beside the old cluster does not end its members`() throws {
        try restore(segments[2...], on: fileSystem, ends: false)
        #expect(try openLog(fileSystem).recovered.formerMembers.map(\.name) == ["r1"])
    }

    @Test(
        "after a crash at any operation no node starts on a part, and it can be repeated", arguments: SimulatedFileSystem.Survival.allCases)
    func crashes(survival: SimulatedFileSystem.Survival) throws {
        var refusals = 0
        for operations in 1... {
            let fileSystem = SimulatedFileSystem()
            fileSystem.die(afterOperations: operations)
            let isDone = (try? restore(segments[1...], on: fileSystem)) != nil
            fileSystem.crash(survival)
            if let error = openingError(fileSystem.copy()) {
                #expect(!isDone && error.reason.contains("has not finished"), "\(error)")
                #expect(throws: LogError.self) { try StoredLog(directory: "/data", fileSystem: fileSystem) }
                refusals += 1
            } else if try openLog(fileSystem.copy()).recovered.state != nil {
                try expectRestored(try openLog(fileSystem).recovered, from: 1)
                if isDone { break }
                continue
            }
            try #require(!isDone)
            // The archive has grown in the meantime.
            try restore(segments[2...], on: fileSystem)
            try expectRestored(try openLog(fileSystem).recovered, from: 2)
        }
        #expect(refusals > 20)
    }

    @Test func `a directory with data is left as it is`() throws {
        try restore(segments[2...], on: fileSystem)
        let before = fileSystem.snapshot()
        let error = #expect(throws: LogError.self) { try restore(segments[2...], on: fileSystem) }
        #expect(error?.reason.contains("not empty") == true && fileSystem.snapshot() == before)
    }

    @Test func `a segment that does not follow the one before, or has another name, is refused`() throws {
        let misnamed = Log.RestoredSegment(firstIndex: 2, file: segments[1].file)
        for wrong in [[segments[0], segments[2]], [misnamed]] {
            let error = #expect(throws: LogError.self) { try restore(wrong, on: fileSystem) }
            #expect(error?.code == .corruption && error?.file == wrong.last?.file.path)
            #expect(openingError(fileSystem.copy()) != nil)
        }
    }
}
