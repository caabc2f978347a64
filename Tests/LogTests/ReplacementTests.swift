import LogFormat
import TestSupport
import Testing

@testable import LogStore

@Suite("A node whose cluster was replaced") struct ReplacementTests {
    private static let generation: Generation = Generation(after: .first, at: 1_800_000_000, random: 7)
    private static let replaced: Replacement = Replacement(generation: generation, source: "server db2", incarnation: 5)

    private func open(_ fileSystem: SimulatedFileSystem, incarnation: UInt64 = 5) throws -> Log {
        try Log.open(directory: "/data", fileSystem: fileSystem, options: LogOptions(name: "n1", newIncarnation: incarnation))
    }

    /// A log with three segments, which has saved ``replaced``.
    private func member() throws -> (SimulatedFileSystem, Log) {
        let fileSystem = SimulatedFileSystem()
        var sample = SampleLog()
        for _ in 1...3 {
            sample.segment()
            sample.transaction()
        }
        let log = try open(fileSystem)
        log.submit(LogWrite(hardState: StoredHardState(term: 4, vote: 9), entries: sample.entries))
        _ = try log.step()
        try log.save(Self.replaced)
        return (fileSystem, log)
    }

    @Test func `it stays replaced after a crash, until it is recovered`() throws {
        let (fileSystem, _) = try member()
        fileSystem.crash(.nothing)
        let log = try open(fileSystem)
        #expect(log.recovered.replacement == Self.replaced && Self.replaced.applies(to: log.recovered.identity))
        #expect(!log.recovered.isReturning)
        try log.forceNewCluster()
        log.stop()
        let recovered = try open(fileSystem).recovered
        #expect(recovered.replacement == Self.replaced && !Self.replaced.applies(to: recovered.identity))
    }

    @Test("its return keeps the abandoned segments after a crash at any operation", arguments: SimulatedFileSystem.Survival.allCases)
    func crashes(survival: SimulatedFileSystem.Survival) throws {
        func bytes(_ path: String, _ fileSystem: SimulatedFileSystem) throws -> [UInt8] {
            try fileSystem.open(path, .read).bytes(at: 0, count: 1 << 16)
        }
        for operations in 1... {
            let (fileSystem, log) = try member()
            let own = log.catalog.segments().dropFirst()
            let contents = try own.map { try bytes($0.path, fileSystem) }
            var admitted = Self.replaced
            admitted.stage = .admitted(abandonsFrom: try #require(own.first).firstIndex)
            try log.save(admitted)
            fileSystem.kill()
            fileSystem.die(afterOperations: operations)
            let isDone = (try? open(fileSystem, incarnation: 6).stop()) != nil
            fileSystem.crash(survival)

            let recovered = try open(fileSystem, incarnation: 6).recovered
            #expect(recovered.isReturning && recovered.identity.incarnation == 6 && recovered.hardState.term == 0)
            let directory = log.abandonedDirectory(for: Self.generation)
            #expect(try fileSystem.list(directory).sorted().map { try bytes("\(directory)/\($0)", fileSystem) } == contents)
            if isDone { break }
        }
    }
}
