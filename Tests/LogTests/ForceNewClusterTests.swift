import LogFormat
import TestSupport
import Testing

@testable import LogStore

@Suite("A node that leaves its cluster") struct ForceNewClusterTests {
    /// The node's incarnation in its first cluster, in the next one, and in the one after that.
    private static let old: UInt64 = 5
    private static let new: UInt64 = 70
    private static let newer: UInt64 = 700

    private static let first = members([("n1", old), ("n2", 6), ("n3", 7)])

    /// A member of three, with entries that are not known to be committed. The last one begins a transaction.
    private func member() throws -> (SimulatedFileSystem, SampleLog) {
        let fileSystem = SimulatedFileSystem()
        var sample = SampleLog()
        sample.segment()
        sample.append(.membership, Self.first.encoded())
        sample.transaction()
        sample.openRun()
        let log = try open(fileSystem)
        log.submit(LogWrite(hardState: StoredHardState(term: 4, vote: 9), entries: sample.entries))
        _ = try log.step()
        log.noteCommit(2)
        _ = try log.step()
        log.stop()
        return (fileSystem, sample)
    }

    private static func members(_ identities: [(String, UInt64)]) -> Membership {
        Membership(
            members: identities.map { name, incarnation in
                Member(
                    name: name, incarnation: incarnation, role: .voter, peerAddress: "\(name):1", mysqlAddress: "\(name):2",
                    adminAddress: "\(name):3")
            })
    }

    private func open(_ fileSystem: SimulatedFileSystem) throws -> Log {
        try Log.open(directory: "/data", fileSystem: fileSystem, options: LogOptions(name: "n1", newIncarnation: Self.old))
    }

    private func force(_ fileSystem: SimulatedFileSystem, _ incarnation: UInt64 = Self.new) throws {
        let log = try open(fileSystem)
        defer { log.stop() }
        try log.forceNewCluster(incarnation: incarnation)
    }

    private func expectAlone(_ recovered: RecoveredLog, _ sample: SampleLog, sourceLocation: SourceLocation = #_sourceLocation) {
        #expect(recovered.identity == MemberIdentity(name: "n1", incarnation: Self.new), sourceLocation: sourceLocation)
        #expect(recovered.formerMembers == Self.first.members, sourceLocation: sourceLocation)
        #expect(recovered.state?.membership == Self.members([("n1", Self.new)]), sourceLocation: sourceLocation)
        #expect(recovered.state?.executed == sample.state.executed, sourceLocation: sourceLocation)
        #expect(recovered.state?.openRun == sample.state.openRun, sourceLocation: sourceLocation)
        #expect(recovered.lastIndex == sample.state.index + 1, sourceLocation: sourceLocation)
        // The member voted in term 4 of the old cluster.
        #expect(recovered.state?.term ?? 0 > 4, sourceLocation: sourceLocation)
        #expect(recovered.state?.term == recovered.hardState.term && recovered.hardState.vote == 0, sourceLocation: sourceLocation)
    }

    @Test func `it is the only member, and everything in its log is committed`() throws {
        let (fileSystem, sample) = try member()
        try force(fileSystem)
        let log = try open(fileSystem)
        expectAlone(log.recovered, sample)
        #expect(log.recovered.commitIndex == log.recovered.lastIndex)
        #expect(log.recovered.committedState == log.recovered.state)
        #expect(try Array(storedEntries(log).map(\.header).dropLast()) == sample.entries.map(\.header))
        log.stop()
        #expect(try open(fileSystem).recovered.identity.incarnation == Self.new)
    }

    @Test("it is in the old cluster or in the new one after a crash at any operation", arguments: SimulatedFileSystem.Survival.allCases)
    func crashes(survival: SimulatedFileSystem.Survival) throws {
        var (before, after) = (0, 0)
        for operations in 1... {
            let (fileSystem, sample) = try member()
            fileSystem.die(afterOperations: operations)
            let isDone = (try? force(fileSystem)) != nil && (try? open(fileSystem).stop()) != nil
            fileSystem.crash(survival)

            // Tools that only read see the same as the node does.
            let seen = try StoredLog(directory: "/data", fileSystem: fileSystem).recovered()
            let log = try open(fileSystem)
            #expect(log.recovered.identity == seen.identity && log.recovered.formerMembers == seen.formerMembers)
            if log.recovered.identity.incarnation == Self.old {
                #expect(!isDone)
                #expect(log.recovered.state == sample.state && log.recovered.formerMembers == [])
                before += 1
                log.stop()
                try force(fileSystem)
                expectAlone(try open(fileSystem).recovered, sample)
            } else {
                after += 1
                expectAlone(log.recovered, sample)
            }
            if isDone { break }
        }
        #expect(before > 3 && after > 1, "\(before) and \(after)")
    }

    @Test(
        "after a crash at any operation, it has the new settings exactly if it is in the new cluster",
        arguments: SimulatedFileSystem.Survival.allCases)
    func crashesWithSettings(survival: SimulatedFileSystem.Survival) throws {
        var (before, completed) = (0, 0)
        for operations in 1... {
            let (fileSystem, sample) = try member()
            var settings = sample.state.settings
            settings.retainAge = 77
            fileSystem.die(afterOperations: operations)
            let isDone = (try? open(fileSystem).forceNewCluster(incarnation: Self.new, settings: settings)) != nil
            fileSystem.crash(survival)

            let stored = try StoredLog(directory: "/data", fileSystem: fileSystem).recovered()
            let recovered = try open(fileSystem).recovered
            if recovered.identity.incarnation == Self.old {
                #expect(!isDone && recovered.state == sample.state)
                before += 1
            } else {
                #expect(recovered.state?.settings == settings && recovered.lastIndex == sample.state.index + 2)
                if stored.lastIndex < recovered.lastIndex { completed += 1 }
            }
            #expect(try !fileSystem.exists("/data/next-settings"))
            if isDone { break }
        }
        #expect(before > 3 && completed > 0, "\(before) and \(completed)")
    }

    @Test func `it can leave the new cluster too, when that has grown and lost its majority`() throws {
        let (fileSystem, _) = try member()
        try force(fileSystem)
        let log = try open(fileSystem)
        let state = try #require(log.recovered.state)
        var encoder = EntryEncoder(chain: state.chain)
        let grown = encoder.entry(
            .membership, term: state.term, index: state.index + 1, epoch: state.epoch, file: state.file, position: state.position,
            commitIndex: state.index, payload: .bytes(Self.members([("n1", Self.new), ("n4", 8)]).encoded()))
        log.submit(LogWrite(entries: [grown]))
        _ = try log.step()
        log.stop()
        #expect(try open(fileSystem).recovered.formerMembers == Self.first.members)
        fileSystem.kill()

        try force(fileSystem, Self.newer)
        let again = try open(fileSystem).recovered
        #expect(again.identity.incarnation == Self.newer)
        #expect(again.formerMembers == Self.first.members + Self.members([("n1", Self.new), ("n4", 8)]).members)
        #expect(again.state?.membership == Self.members([("n1", Self.newer)]))
    }

    @Test func `an empty log is refused`() throws {
        let fileSystem = SimulatedFileSystem()
        #expect(throws: LogError.self) { try force(fileSystem) }
        fileSystem.kill()
        #expect(try open(fileSystem).recovered.identity.incarnation == Self.old)
    }
}
