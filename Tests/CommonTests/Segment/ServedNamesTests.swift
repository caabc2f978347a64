import LogFormat
import Testing

@Suite struct ServedNamesTests {
    private func state(epoch: UInt64 = 1, file: String = "binlog.000002") throws -> LogState {
        var state = try SegmentSamples.begun()
        state.epoch = epoch
        state.file = Array(file.utf8)
        return state
    }

    private func served(_ state: LogState) -> String { String(decoding: state.servedFile, as: UTF8.self) }

    @Test func `files keep the upstream's names until it is changed, and then have the epoch before them`() throws {
        var state = try state(epoch: 0)
        for expected in ["binlog.000002", "e2-binlog.000002", "e3-binlog.000002"] {
            state.beginEpoch(state.nextEpoch)
            #expect(served(state) == expected)
        }
        var names = ServedNames(state)
        for file in ["binlog.000002", "binlog.000003", "binlog.000003", "binlog.000002"] {
            #expect(names.name(of: Array(file.utf8)) == Array("e3-\(file)".utf8))
        }
    }

    @Test func `an epoch that release 0.1.0 began keeps the names that consumers know`() throws {
        var state = try state(epoch: 2)
        #expect(served(state) == "binlog.000002")
        state.beginEpoch(3)
        #expect(served(state) == "e3-binlog.000002")
        #expect(try served(LogState(decoding: state.encoded().span.bytes)) == "e3-binlog.000002")
    }

    @Test func `names of a cluster that is the upstream of another do not come again`() throws {
        var state = try state(file: "e4-binlog.000002")
        #expect(served(state) == "e4-binlog.000002")
        state.beginEpoch(state.nextEpoch)
        #expect(served(state) == "e5-e4-binlog.000002")
        #expect(state.nextEpoch == 6)
    }

    @Test(arguments: [
        ("e2-binlog.000002", 2), ("e123456789-b.1", 123_456_789), ("e1234567890-b.1", 0), ("binlog.000002", 0), ("e-b.1", 0), ("e2", 0),
        ("e2x-b.1", 0), ("e+2-b.1", 0), ("", 0), ("-", 0), ("e", 0),
    ])
    func `the epoch is read from a name`(name: String, epoch: UInt64) {
        #expect(ServedNames.epoch(of: Array(name.utf8)) == epoch)
    }

    @Test func `files after a recovery have names that the old cluster cannot have used`() throws {
        var state = try state(file: "binlog.000005")
        func beginEpoch() throws -> String {
            let before = served(state)
            state.beginEpoch(state.nextEpoch, with: Array("binlog.000001".utf8))
            #expect(before < served(state) && !state.needsNamesOfGeneration)
            #expect(BinlogName(state.servedFile).map { Array($0.stem) } == Array("binlog".utf8))
            #expect(try LogState(decoding: state.encoded().span.bytes) == state)
            return served(state)
        }
        func recover(at time: UInt64) {
            var recovery = Recovery(generation: Generation(after: .first, at: time, random: 0xabcd_ef01), former: .first, forkIndex: 1)
            recovery.stage = .claimed
            state.settings.failover.recovery = recovery
            #expect(state.needsNamesOfGeneration)
        }
        #expect(try beginEpoch() == "binlog_kb.000006" && !state.isOfReplacedCluster(Array("binlog_kb_kb.000009".utf8)))
        recover(at: 0x6b40_b62d)
        #expect(try beginEpoch() == "binlog_kb_g6b40b62def01.000007")
        #expect(try beginEpoch() == "binlog_kb_g6b40b62def01.000008")
        #expect(state.isOfReplacedCluster(Array("binlog_kb.000009".utf8)))
        #expect(!state.isOfReplacedCluster(Array("binlog_kb_g6b40b62def01.000009".utf8)))
        recover(at: 0x6b40_b700)
        #expect(try beginEpoch() == "binlog_kb_g6b40b700ef01.000009")
        let earlier = state.fileNumbering?.earlierFile(calledBy: Array("binlog_kb_g6b40b700ef01.000008".utf8))
        #expect(earlier == Array("binlog_kb_g6b40b62def01.000008".utf8))
    }

    @Test func `later files have later names, whatever the servers call them`() throws {
        var state = try state(file: "mysql-bin.000005")
        let steps: [(beginsEpoch: Bool, file: String, served: String)] = [
            (true, "mysql-bin.000001", "mysql-bin_kb.000006"), (false, "mysql-bin.000003", "mysql-bin_kb.000008"),
            (true, "db3.000700", "mysql-bin_kb.000009"), (false, "db3_kb.000701", "mysql-bin_kb.000010"),
            (false, "a.000700", "mysql-bin_kb_e3-a.000700"), (true, "a.000001", "mysql-bin_kb_e3-a_kb.000701"),
        ]
        for step in steps {
            let (before, file) = (served(state), Array(step.file.utf8))
            if step.beginsEpoch { state.beginEpoch(state.nextEpoch, with: file) } else { state.file = file }
            #expect(served(state) == step.served && before < step.served)
            #expect(try LogState(decoding: state.encoded().span.bytes) == state)
        }
    }
}
