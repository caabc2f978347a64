import Archive
import Common
import Foundation
import LogFormat
import LogStore
import TestSupport
import Testing

extension IntegrationTests {
    /// What the programs print for an archive that lacks objects, or has several timelines.
    @Suite("Archives with holes and timelines", .serialized) struct ArchiveTimelines {
        private let source = "\(SourceID.sample)"

        /// Four closed segments with the transactions 1 to 12, and pieces with 13 to 15 and with the settings that record the segments.
        private func recorded() throws -> WrittenArchive {
            try WrittenArchive(segments: 5) { log in
                var settings = ClusterSettings(segmentSize: 1 << 20)
                settings.featureLevel = .five
                settings.archive = ArchiveSettings(
                    url: "", timeline: .init(id: "\(WrittenArchive.timeline)", firstIndex: 1), purged: GTIDSet())
                settings.archive?.archivedBelow = log.lastIndex - 3
                settings.archive?.segmentCount = 4
                try log.append(.settings, settings.encoded())
            }
        }

        private func restore(_ written: WrittenArchive, _ options: String...) async throws -> (result: CommandResult, ArchiveSettings?) {
            let path = written.directory.folder.path("restored")
            let arguments = ["recover", "--from-archive", written.place.url, path, "--name", "r1", "--yes", "--output", "json"]
            let result = try await written.run("kingbus-ctl", arguments + options)
            return (result, try? StoredLog(directory: path).recovered().state?.settings.archive)
        }

        @Test func `a restore without the description names the holes, and keeps the true number of segments`() async throws {
            let written = try recorded()
            let segments = written.place.files(containing: "/segments/")
            for file in [segments[0], segments[2], "\(written.place.path ?? "")/\(WrittenArchive.timeline.fileKey)"] {
                try FileManager.default.removeItem(atPath: file)
            }
            let (result, archive) = try await restore(written, "--detached")
            #expect(result.text.contains(#""gtid_set":"\#(source):4-6:10-15""#), "\(result.text) \(result.errors)")
            #expect(result.text.contains(#""missing_gtid_set":"\#(source):1-3:7-9""#))
            #expect(archive?.floor == 1 && archive?.segmentCount == 3 && archive?.isDetached == true)
            #expect(try await written.run("kingbus-ctl", "archive", "list", written.place.url).status == .code(0))
        }

        @Test func `missing first segments fail a check, and other readers get a warning`() async throws {
            let written = try recorded()
            try FileManager.default.removeItem(atPath: written.place.files(containing: "/segments/")[0])
            for (options, code) in [(["--verify"], 65), ([], 0)] as [([String], Int32)] {
                let result = try await written.run("binlog-inspect", options + [written.place.url])
                #expect(result.status == .code(code) && result.errors.contains("are missing: \(source):1-3"), "\(result.errors)")
            }
            for (number, warns) in [(2, true), (5, false)] as [(UInt64, Bool)] {
                let since = "\(WrittenArchive.time(of: number))"
                let result = try await written.run("flashback", "--output", "binlog", "--since", since, written.place.url)
                #expect(result.errors.contains("before the archive") == warns && result.status == .code(warns ? 64 : 0), "\(result.errors)")
            }
        }

        @Test func `a restore can begin after a damaged last segment`() async throws {
            let written = try recorded()
            try Data().write(to: URL(filePath: written.place.files(containing: "/segments/")[3]))
            let failed = try await restore(written).result
            #expect(failed.status == .code(65) && failed.errors.contains("--after-hole"), "\(failed.errors)")
            let (result, archive) = try await restore(written, "--after-hole")
            #expect(
                result.text.contains(#""gtid_set":"\#(source):1-9:13-15""#) && archive?.segmentCount == 4, "\(result.text) \(result.errors)"
            )
        }

        @Test func `a restore does not count skipped transactions`() async throws {
            let skipped = try GTIDSet(parsing: "\(source):7-9")
            let written = try WrittenArchive(segments: 2) { try $0.appendSegment(losing: skipped) }
            let text = try await restore(written).result.text
            #expect(text.contains(#""gtid_set":"\#(source):1-6""#) && text.contains(#""skipped_gtid_set":"\#(skipped)""#), "\(text)")
        }

        @Test func `the tools name what the newest timeline lacks`() async throws {
            let written = try recorded()
            let old = try written.store.timeline(WrittenArchive.timeline)
            let index = try written.store.list(SegmentName.self, in: old.id)[3].name.firstIndex
            let newest = TimelineID(beganAt: 1_700_000_001, random: 2)
            try written.store.write(Timeline(id: newest, clusterID: old.clusterID, firstIndex: index, ancestors: old.lineage))
            let inspected = try await written.run("binlog-inspect", written.place.url)
            // Without a name, recover passes over a timeline that has no uploads.
            let recover = [
                "recover", written.directory.folder.path("restored"), "--name", "r1", "--dry-run", "--output", "json", "--from-archive",
            ]
            #expect(try await written.run("kingbus-ctl", recover + [written.place.url]).text.contains(#""gtid_set":"\#(source):1-15""#))
            let named = try await written.run("kingbus-ctl", recover + ["\(written.place.url)?timeline=\(newest)"])
            for (result, words) in [(inspected, "does not include"), (named, "is missing")] {
                #expect(result.errors.contains("\(words) \(source):10-15 in the timeline \(old.id)"), "\(result.errors)")
            }
        }

        @Test func `fetch continues its own files, and refuses those of another timeline`() async throws {
            let short = try WrittenArchive(segments: 2) { try $0.append(.events, $0.transaction(7)) }
            let long = try WrittenArchive(segments: 2) { log in
                for number: UInt64 in 7...8 { try log.append(.events, log.transaction(number)) }
            }
            let other = try WrittenArchive(segments: 2) { log in
                for number: UInt64 in 8...10 { try log.append(.events, log.transaction(number)) }
            }
            func fetch(_ written: WrittenArchive, _ folder: String) async throws -> Bool {
                try await written.run("kingbus-ctl", "archive", "fetch", written.place.url, short.directory.folder.path(folder)).status
                    == .code(0)
            }
            #expect(try await [fetch(short, "a"), fetch(long, "a"), fetch(other, "a")] == [true, true, false])
            #expect(try await [fetch(WrittenArchive(segments: 3), "b"), fetch(long, "b")] == [true, false])
        }

        @Test func `a search by time notices a missing segment that has arrived after that time`() async throws {
            // The third segment has a late transaction, and the two after it have early ones.
            let written = try WrittenArchive(segments: 2) { log in
                for number in 7...10 as ClosedRange<UInt64> {
                    try log.appendSegment(at: WrittenArchive.time(of: number * 100))
                    let events = EventEnvelope(
                        timestamp: UInt32(WrittenArchive.time(of: number == 7 ? 750 : 1)), serverID: 1, checksum: .crc32)
                    try log.append(.events, events.gtid(number) + log.begin + log.xid)
                }
            }
            try FileManager.default.removeItem(atPath: written.place.files(containing: "/segments/")[2])
            let folder = written.directory.folder.path("fetched")
            for (number, code) in [(750, 65), (850, 0)] as [(UInt64, Int32)] {
                let arguments = ["archive", "fetch", written.place.url, folder, "--since", "\(WrittenArchive.time(of: number))"]
                #expect(try await written.run("kingbus-ctl", arguments).status == .code(code))
            }
        }
    }
}
