import Common
import Foundation
import LogFormat
import LogStore
import TestSupport
import Testing

@testable import NodeConsensus
@testable import NodeServing

/// A purged data directory of release 0.1.0, from a cluster of two: see the `NOTICE` next to it. ``ReleasedLogTests`` has other releases.
@Suite struct ReleasedDataTests {
    private static let source = "fd21993a-fc9e-11f1-9aa4-02fc00000001"
    private let directory = FileManager.default.temporaryDirectory.appending(path: "kingbus-released-\(UInt32.random(in: .min ... .max))")
        .path

    /// Opens a copy of the directory.
    private func withLog(_ body: (Log) throws -> Void) throws {
        try FileManager.default.copyItem(atPath: Corpus.path("data-0.1.0"), toPath: directory)
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let log = try Log.open(directory: directory, options: LogOptions(name: "n1"))
        defer { log.stop() }
        try body(log)
    }

    @Test func `the directory opens with everything in it, and new entries can be appended`() throws {
        try withLog { log in
            #expect(log.recovered.identity.name == "n1")
            let state = try #require(log.recovered.state)
            #expect((state.index, state.term, log.recovered.commitIndex, log.recovered.hardState.term) == (31, 3, 31, 4))
            #expect(state.executed.description == "\(Self.source):1-12")
            #expect(log.catalog.purgedSet(state).description == "\(Self.source):1-5")
            #expect(log.catalog.segments().map(\.firstIndex) == [10, 17, 23])

            let settings = state.settings
            #expect((settings.segmentSize, settings.retainBytes, settings.retainAge) == (1 << 30, 64 << 20, 365 * 86400))
            #expect((settings.upstream.urls, settings.upstream.isStarted) == (["mysql://up@127.0.0.1:22001"], true))
            #expect(settings.users.map(\.name) == ["repl"] && !settings.keyCheck.isEmpty && !settings.upstream.sealedPassword.isEmpty)
            #expect(settings.consumers.map(\.name) == ["cdc", "wide"])
            #expect(settings.consumers.map(\.holdBytes) == [1 << 20, 10 << 30])
            #expect(settings.consumers.map(\.expandCompressed) == [false, true])
            #expect(settings.featureLevel == .one)
            #expect(state.membership.members.map(\.name) == ["n1", "n2"])
            #expect(state.membership.members.map(\.role) == [.voter, .voter])
            #expect(state.membership.members.map(\.mysqlAddress) == ["127.0.0.1:22111", "127.0.0.1:22112"])

            var factory = EntryFactory(state: state)
            var file = SourceFile("binlog.000005")
            let bytes = file.transaction(1).flatMap(\.bytes)
            let batch = Batch(chunk: .whole, file: file.name, position: 4, payload: .bytes(bytes))
            log.submit(LogWrite(entries: [try factory.events(batch, term: 3, commitIndex: 31)]))
            _ = try log.step()
            log.stop()
            let again = try Log.open(directory: directory, options: LogOptions(name: "n1"))
            defer { again.stop() }
            #expect(again.recovered.state?.executed == state.executed.union(SourceFile.set("1")))
        }
    }

    @Test func `binlog files keep their names after an upgrade, and those of the next upstream have a prefix`() throws {
        try withLog { log in
            let state = try #require(log.recovered.state)
            var factory = EntryFactory(state: state)
            func write(_ entry: LogEntry) throws {
                log.submit(LogWrite(entries: [entry]))
                _ = try log.step()
            }
            func names() throws -> [String] {
                let snapshot = CommittedLog.Snapshot(
                    state: factory.state, visibleIndex: factory.state.visibleIndex, purged: log.catalog.purgedSet(factory.state))
                return BinlogFiles(log).files(in: log.catalog.segments(), snapshot).map { String(decoding: $0.name, as: UTF8.self) }
            }
            let before = try names()
            #expect(before.last == String(decoding: state.file, as: UTF8.self))
            var settings = state.settings
            settings.raiseFeatureLevel(to: .oldestWritten)
            try write(factory.settings(settings, term: 3, commitIndex: 31))
            #expect(try names() == before)
            var next = factory.state
            next.beginEpoch(next.nextEpoch)
            try write(factory.segment(next, term: 3, commitIndex: 32))
            #expect(try names() == before + ["e2-\(before.last ?? "")"])
        }
    }

    @Test func `its events are read as the upstream wrote them`() throws {
        try withLog { log in
            var gtids: [UInt64] = []
            var rows: [EventType] = []
            try log.catalog.forEachEntry(from: 10, through: 31) { header, payload in
                guard header.kind == .events else { return }
                #expect(CRC32C.checksum(of: payload) == header.payloadChecksum)
                var events = EventCursor(payload)
                while let event = try events.next() {
                    if event.type == .gtid {
                        // After the flags and the source's UUID.
                        var reader = ByteReader(events.event.extracting((EventHeader.byteCount + 17)..<events.event.byteCount))
                        gtids.append(try reader.uint64())
                    }
                    if [.writeRows, .updateRows, .deleteRows].contains(event.type) { rows.append(event.type) }
                }
            }
            #expect(gtids == Array(6...12))
            #expect(rows == [.updateRows, .writeRows, .deleteRows, .writeRows, .writeRows, .writeRows])
        }
    }
}
