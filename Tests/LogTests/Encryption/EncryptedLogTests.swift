import Common
import LogFormat
import TestSupport
import Testing

@testable import LogStore

/// What an encrypted log reveals, and how it is recovered and rewritten.
@Suite struct EncryptedLogTests {
    private static let marker = Array("CARD-MARKER-".utf8)
    private let newSecret = LogSecret([UInt8](101...132))

    /// A transaction whose rows repeat the marker with its own number.
    private func markedEvents(_ number: UInt64) -> [UInt8] {
        let rows = repeatElement(Self.marker + Array(String(1000 + number).utf8), count: 40).flatMap(\.self)
        return SampleEvents.gtid(number) + EventEnvelope.sample.event(.writeRows, rows) + SampleEvents.commit
    }

    /// Three segments with marked rows.
    private func markedSample() -> SampleLog {
        var sample = SampleLog()
        for number in 1...6 as ClosedRange<UInt64> {
            if number % 2 == 1 { sample.segment() }
            sample.append(.events, markedEvents(number))
        }
        return sample
    }

    private func write(_ entries: some Sequence<LogEntry>, to log: Log) throws {
        for entry in entries {
            log.submit(LogWrite(entries: [entry]))
            _ = try log.step()
        }
    }

    private func hasMarker(_ files: some Sequence<[UInt8]>) -> Bool { files.contains { $0.firstRange(of: Self.marker) != nil } }

    private func rewriteAll(_ log: Log) throws {
        for file in log.outdatedSegments() + (try log.otherOutdatedFiles()) {
            guard let rewrite = try log.rewrite(file, committed: .max) else { continue }
            while try rewrite.advance(over: 1000) {}
            try rewrite.install()
        }
    }

    // MARK: - What the disk reveals

    @Test(arguments: [false, true]) func `no write of the log, a repair or a backup contains a row`(isEncrypted: Bool) throws {
        let disk = SimulatedFileSystem(isEncrypted: isEncrypted)
        let log = try openLog(disk)
        func revealsRows(_ work: () throws -> Void) throws -> Bool {
            disk.recordWrites()
            try work()
            return hasMarker(disk.writes)
        }
        #expect(try revealsRows { try write(markedSample().entries, to: log) } == !isEncrypted)
        let (segment, contents) = try #require(log.catalog.closedSegment(at: 1))
        let bytes = try segment.file.bytes(at: 0, count: Int(segment.byteCount))
        #expect(try revealsRows { try RepairSamples.fetch(bytes, into: log.incomingSegment(contents)) } == !isEncrypted)
        #expect(try revealsRows { _ = try LogBackup(of: "/data", in: "/copy", fileSystem: disk).update() } == !isEncrypted)
        #expect(try revealsRows { _ = try LogBackup(of: "/data", in: "/plain", decrypts: true, fileSystem: disk).update() })
        #expect(try !revealsRows { try Spool(directory: log.spoolDirectory, fileSystem: disk).append(markedEvents(9).span.bytes) })
        for directory in ["/data", "/copy"] {
            #expect(disk.contents("\(directory)/identity").starts(with: (isEncrypted ? "KBI2" : "KBI1").utf8))
        }
    }

    @Test func `rows that replace others at the same offset get another keystream`() throws {
        let disk = SimulatedFileSystem(isEncrypted: true)
        var log = try openLog(disk)
        var sample = SampleLog()
        try write([sample.segment()], to: log)
        var rowsByKeystream: [[UInt8]: [UInt8]] = [:]
        let alphabet = Set(Self.marker + Array("0123456789".utf8))
        for number in 1...40 as ClosedRange<UInt64> {
            // Every tenth entry stays, so that the cuts fall on different places of a block.
            let kept = 1 + number / 10
            sample.rewind(to: min(kept, sample.state.index), term: 1)
            log.submit(LogWrite(truncateAfter: sample.state.index, entries: [sample.append(.events, markedEvents(number))]))
            _ = try log.step()
            let stored = Array(disk.contents(segmentPath)[disk.segmentStart...])
            let plain = try disk.openDecrypting(segmentPath).bytes(at: 0, count: stored.count)
            for start in stride(from: 0, to: plain.count - 15, by: 16) where plain[start..<start + 16].allSatisfy(alphabet.contains) {
                let rows = Array(plain[start..<start + 16])
                let earlier = rowsByKeystream.updateValue(rows, forKey: zip(rows, stored[start...]).map { $0 ^ $1 })
                #expect(earlier ?? rows == rows, "transaction \(number), byte \(start)")
            }
            guard number % 3 == 0 else { continue }
            disk.crash(.everything)
            log = try openLog(disk)
        }
        #expect(rowsByKeystream.count > 40 * 30)
    }

    @Test func `each file has its own salt, and so has a download that begins again`() throws {
        let disk = SimulatedFileSystem(isEncrypted: true)
        let log = try openLog(disk)
        try write(markedSample().entries, to: log)
        var salts = log.catalog.segments().map { disk.contents($0.path)[16..<48] }
        let incoming = try log.incomingSegment(try #require(log.catalog.closedSegment(at: 1)).contents)
        for _ in 0..<2 {
            salts.append(disk.contents(incoming.path)[16..<48])
            try incoming.restart()
        }
        #expect(Set(salts).count == 5)
    }

    // MARK: - Recovery

    @Test func `a damaged header of a busy last file is not taken for an unfinished file`() throws {
        let disk = SimulatedFileSystem(isEncrypted: true)
        // The log is never idle, so only a new file brings its hard state up to date.
        try write(markedSample().entries, to: openLog(disk))
        disk.crash(.everything)
        for offset in 0..<disk.segmentStart {
            let copy = disk.copy()
            copy.alter(DataDirectory(path: "/data").segment(7)) { $0[offset] ^= 1 }
            let before = copy.snapshot()
            #expect(openingError(copy)?.code == .corruption && copy.snapshot() == before, "byte \(offset)")
        }
    }

    @Test(arguments: 0..<16) func `damage just before the last entry does not hide its mark`(rowBytes: Int) throws {
        let disk = SimulatedFileSystem(isEncrypted: true)
        let log = try openLog(disk)
        var sample = SampleLog()
        try write([sample.segment(), sample.transaction(rowBytes: rowBytes)], to: log)
        let end = disk.contents(segmentPath).count
        try write([sample.transaction()], to: log)
        disk.crash(.everything)
        for offset in end - 20..<end {
            let copy = disk.copy()
            copy.alter(segmentPath) { $0[offset] ^= 1 }
            let error = openingError(copy)
            #expect(error?.code == .corruption && error?.index == 2, "byte \(offset)")
        }
    }

    @Test func `a missing secret is not damage, and nothing is changed`() throws {
        let disk = SimulatedFileSystem(isEncrypted: true)
        let (log, entries) = (try openLog(disk), markedSample().entries)
        try write(entries[..<6], to: log)
        log.encryption.use(newSecret)
        try write(entries[6...], to: log)
        disk.crash(.everything)
        // A copy knows only the first secret.
        let copy = disk.copy()
        let error = try #require(openingError(copy))
        #expect(error.code == .noSecret && error.reason.contains("\(newSecret.fingerprint)") && copy.snapshot() == disk.snapshot())
        copy.remove(segmentPath)
        let refusal = #expect(throws: LogError.self) { try DamagedLog(directory: "/data", fileSystem: copy) }
        #expect(refusal?.code == .noSecret)
    }

    // MARK: - Rewriting

    @Test func `a crash during a rewrite loses nothing, and afterwards the old secret is not needed`() throws {
        let sample = markedSample()
        let original = SimulatedFileSystem(isEncrypted: true)
        let first = try openLog(original)
        first.encryption.use(newSecret)
        try write(sample.entries[..<6], to: first)
        first.encryption.use(SimulatedFileSystem.sampleSecret)
        try write(sample.entries[6...], to: first)
        original.crash(.everything)
        #expect(openingError(original.copy())?.code == .noSecret)
        for operations in 1... {
            var isDone = false
            for survival in SimulatedFileSystem.Survival.allCases {
                let disk = original.copy()
                disk.keyring.add([newSecret])
                let log = try openLog(disk)
                disk.die(afterOperations: operations)
                isDone = (try? rewriteAll(log)) != nil
                disk.crash(survival)
                let again = try openLog(disk)
                try expectLog(again, holds: sample.entries)
                #expect(try again.segmentsUnderRepair().isEmpty)
                try rewriteAll(again)
                disk.crash(.nothing)
                try expectLog(try openLog(disk.copy()), holds: sample.entries)
            }
            if isDone { break }
        }
    }

    @Test func `a plain log is encrypted while a reader continues, and so is its next backup`() throws {
        let disk = SimulatedFileSystem()
        let log = try openLog(disk)
        var sample = markedSample()
        try write(sample.entries, to: log)
        let backup = LogBackup(of: "/data", in: "/copy", fileSystem: disk)
        var (first, again) = (0, 0)
        let copied = try backup.update { first += $0 }.copiedBytes
        _ = try backup.update { again += $0 }
        #expect(first == copied && again == first)
        var reader = SegmentReader(segment: log.catalog.segments()[0])
        log.encryption.use(newSecret)
        log.encryption.isOn = true
        #expect(log.outdatedLastSegment == 7 && log.outdatedSegments().count == 3)
        try write([sample.segment()], to: log)
        // The last plain segment may still grow, if the next one is not committed.
        #expect(try log.rewrite(try #require(log.outdatedSegments().last), committed: 9) == nil)
        try rewriteAll(log)
        #expect(try reader.nextEntry(through: 1)?.index == 1 && log.outdatedSegments().isEmpty)
        try expectLog(log, holds: sample.entries)

        // A file of the same size must be copied again after a change of the secret.
        for secret in [newSecret, SimulatedFileSystem.sampleSecret] {
            log.encryption.use(secret)
            try rewriteAll(log)
            _ = try backup.update()
            #expect(try disk.openDecrypting("/copy/segments/00000000000000000001.binlog").secretFingerprint == secret.fingerprint)
            #expect(!hasMarker(disk.snapshot().values))
        }
    }

    @Test func `a damaged segment is not rewritten`() throws {
        let disk = SimulatedFileSystem(isEncrypted: true)
        let log = try openLog(disk)
        try write(markedSample().entries, to: log)
        disk.alter(segmentPath) { $0[20] ^= 1 }
        let before = disk.snapshot()
        log.encryption.use(newSecret)
        let error = #expect(throws: LogError.self) { try rewriteAll(log) }
        #expect(error?.code == .corruption && error?.file == segmentPath && disk.snapshot() == before)
    }

    @Test func `saved transactions are rewritten, unless they are saved again meanwhile`() throws {
        let (folder, disk) = (try TemporaryFolder(), RealFileSystem())
        let log = try Log.open(directory: folder.path("data"), options: LogOptions(name: "n1"))
        defer { log.stop() }
        for name in ["surplus", "surplus/db1", "abandoned", "abandoned/1", "abandoned/1/segments"] {
            try disk.createDirectory("\(log.directory)/\(name)")
        }
        let names = ["surplus/db1/surplus.000001", "surplus/db1/flashback.log", "abandoned/1/segments/00000000000000000001.binlog"]
        let paths = (names + ["surplus/db1/notes.txt"]).map { "\(log.directory)/\($0)" }
        for path in paths { try disk.open(path, .create).writeFully(Self.marker, at: 0) }
        log.encryption.use(newSecret)
        log.encryption.isOn = true
        let overtaken = try #require(try log.rewrite(try log.otherOutdatedFiles()[0], committed: 0))
        log.encryption.saving {}
        try overtaken.install()
        #expect(try log.otherOutdatedFiles().count == 3)
        try rewriteAll(log)
        #expect(try paths.map { hasMarker([try disk.open($0, .read).bytes(at: 0, count: 1000)]) } == [false, false, false, true])
        for path in paths { #expect(try disk.openDecrypting(path).bytes(at: 0, count: 1000) == Self.marker) }
    }
}
