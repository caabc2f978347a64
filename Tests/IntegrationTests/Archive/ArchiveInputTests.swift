import Archive
import Common
import Foundation
import LogFormat
import LogStore
import TestSupport
import Testing

extension IntegrationTests {
    /// The programs that read an archive without a cluster.
    @Suite("Archives as inputs", .serialized) struct ArchiveInputs {
        private func expectSame(_ written: WrittenArchive, _ program: String, _ options: [String]) async throws {
            let local = try await written.run(program, options + [written.directory.path])
            let archived = try await written.run(program, options + [written.place.url])
            #expect(local.status == .code(0) && archived.status == .code(0), "\(options): \(local.errors) \(archived.errors)")
            let isSame =
                options.contains("binlog")
                ? archived.output.withoutEventTimes == local.output.withoutEventTimes : archived.textWithoutFiles == local.textWithoutFiles
            #expect(!local.output.isEmpty && isSame, "\(options): \(local.errors) \(archived.errors)")
        }

        private func restore(_ written: WrittenArchive, _ options: String...) async throws -> (result: CommandResult, path: String) {
            let path = written.directory.folder.path("restored")
            let arguments = ["recover", "--from-archive", written.place.url, path, "--name", "r1"]
            return (try await written.run("kingbus-ctl", arguments + options), path)
        }

        @Test("the tools print the same as for the data directory", arguments: [1, 4] as [UInt64])
        func sameOutput(segments: UInt64) async throws {
            let written = try WrittenArchive(segments: segments, place: try await ArchivePlace().encrypted())
            let last = segments * 3
            let schema = try written.directory.folder.write(Array("USE shop; CREATE TABLE t (id INT PRIMARY KEY);".utf8), "schema.sql")
            let since = ["--since", "\(WrittenArchive.time(of: last - 2))"]
            for options in [
                ["--verify"], ["--format", "json", "--schema", schema], since, ["--until", "\(WrittenArchive.time(of: 3))"],
                ["--gtid", "\(SourceID.sample):\(last / 2)"],
            ] { try await expectSame(written, "binlog-inspect", options) }
            try await expectSame(written, "flashback", ["--schema", schema])
            try await expectSame(written, "flashback", ["--output", "binlog"] + since)
        }

        @Test func `segments far from the selection are not opened`() async throws {
            let written = try WrittenArchive(segments: 210)
            let objects = written.place.files(containing: "/segments/")
            try Data("damaged".utf8).write(to: URL(filePath: objects[2]))
            try await expectSame(written, "binlog-inspect", ["--since", "\(WrittenArchive.time(of: 600))"])
            try await expectSame(written, "binlog-inspect", ["--gtid", "\(SourceID.sample):600"])
            try await expectSame(written, "flashback", ["--output", "binlog", "--since", "\(WrittenArchive.time(of: 600))"])

            try Data("damaged".utf8).write(to: URL(filePath: objects[207]))
            let middle = ["--since", "\(WrittenArchive.time(of: 315))", "--until", "\(WrittenArchive.time(of: 317))"]
            try await expectSame(written, "binlog-inspect", middle)
            // flashback must see all later changes.
            let undone = try await written.run("flashback", ["--output", "binlog", written.place.url] + middle)
            #expect(undone.status == .code(65) && undone.errors.contains(objects[207]), "\(undone.errors)")
        }

        enum Fault: CaseIterable { case missingSegment, missingLastSegment, missingPiece, damagedSegment, damagedPiece, noKey }

        @Test("an object that cannot be used is named, and nothing after it is read", arguments: Fault.allCases)
        func faults(fault: Fault) async throws {
            let written = try WrittenArchive(segments: 4, place: fault == .noKey ? try await ArchivePlace().encrypted() : nil)
            let (segments, pieces) = (written.place.files(containing: "/segments/"), written.place.files(containing: "/tail/"))
            let object =
                switch fault {
                case .missingPiece, .damagedPiece: pieces[2]
                case .missingLastSegment, .noKey: segments[2]
                case .missingSegment, .damagedSegment: segments[1]
                }
            var bytes = try Data(contentsOf: URL(filePath: object))
            bytes[bytes.count / 8] ^= 1
            switch fault {
            case .missingSegment, .missingLastSegment, .missingPiece: try FileManager.default.removeItem(atPath: object)
            case .damagedSegment, .damagedPiece: try bytes.write(to: URL(filePath: object))
            case .noKey: break
            }
            let index = String(try #require(object.split(separator: "/").last).prefix(20))
            let (url, folder) = (written.place.url, written.directory.folder.path("fetched"))
            for (program, arguments) in [
                ("binlog-inspect", [url]), ("binlog-inspect", ["--verify", url]), ("flashback", ["--output", "binlog", url]),
                ("kingbus-ctl", ["archive", "fetch", url, folder]),
            ] {
                let result = try await Command.run(try Repository.program(program), arguments)
                #expect(result.status == .code(65) && result.errors.contains(index), "\(program): \(result.errors)")
                #expect(!result.text.contains("\(SourceID.sample):12") && (program != "flashback" || result.output.isEmpty))
                if program == "binlog-inspect", fault != .noKey { #expect(result.text.contains("\(SourceID.sample):3")) }
            }
        }

        @Test func `several timelines, following, positions and wrong places are refused`() async throws {
            let written = try WrittenArchive(segments: 2)
            let url = written.place.url
            for arguments in [["--follow", url], ["--start-position", "4", url], ["file://relative"]] {
                #expect(try await written.run("binlog-inspect", arguments).status == .code(64), "\(arguments)")
            }
            let empty = try await written.run("binlog-inspect", try ArchivePlace().url + "/none")
            #expect(empty.status == .code(1), "\(empty.errors)")

            // The older timeline gets an object after the newer one has begun.
            let other = TimelineID(beganAt: 1_700_000_001, random: 2)
            try written.store.write(Timeline(id: other, clusterID: SourceID(high: 1, low: 2), firstIndex: 1, ancestors: []))
            let piece = try #require(written.place.files(containing: "/tail/").last)
            try FileManager.default.setAttributes([.modificationDate: Date(timeIntervalSinceNow: 60)], ofItemAtPath: piece)
            for result in [
                try await written.run("binlog-inspect", url), try await written.run("flashback", url),
                try await restore(written, "--yes").result,
            ] {
                #expect(result.status == .code(64) && result.errors.contains("\(WrittenArchive.timeline), \(other)"), "\(result.errors)")
            }
            let chosen = try await written.run("binlog-inspect", "\(url)?timeline=\(WrittenArchive.timeline)")
            #expect(chosen.status == .code(0) && chosen.text.contains("\(SourceID.sample):6"))
            let listed = try await written.run("kingbus-ctl", "archive", "list", url).text.split(separator: "\n").map {
                $0.split(separator: " ")
            }
            #expect(listed.map(\.first) == ["TIMELINE", "\(WrittenArchive.timeline)", "\(other)"])
            #expect(listed[1].dropFirst().prefix(5) == ["-", "2023-11-14T22:15:00Z", "2023-11-14T22:18:20Z", "1", "4"])
            let segments = try await written.run("kingbus-ctl", "archive", "list", url, "--segments", "--output", "json").text
            #expect(segments.contains(#""first_index":1,"#) && segments.contains(#""segment_count":1"#), "\(segments)")
        }

        @Test func `fetch writes the files of the data directory, and overwrites no others`() async throws {
            let written = try WrittenArchive(segments: 4)
            func fetch(_ folder: String, _ options: String...) async throws -> (result: CommandResult, files: [Data]) {
                let path = written.directory.folder.path(folder)
                let result = try await written.run("kingbus-ctl", ["archive", "fetch", written.place.url, path] + options)
                let names = try FileManager.default.contentsOfDirectory(atPath: path).sorted()
                return (result, try names.map { try Data(contentsOf: URL(filePath: "\(path)/\($0)")) })
            }
            let files = try written.directory.segments.map { try Data(contentsOf: URL(filePath: $0)) }
            let times = ([5, 8] as [UInt64]).map { "\(WrittenArchive.time(of: $0))" }
            #expect(try await fetch("all", "--since", times[0], "--until", times[1]).files.prefix(2) == files[1...2])
            #expect(try await fetch("first", "--until", times[0]).files == Array(files[...1]))
            #expect(try await fetch("last", "--since", "\(WrittenArchive.time(of: 11))").files == [files[3]])
            let all = try await fetch("all")
            #expect(all.files == files && all.result.text.contains("up to date"))

            let foreign = try written.directory.folder.write([1, 2, 3], "all/00000000000000000001.binlog")
            #expect(try await fetch("all").result.status == .code(1) && Data(contentsOf: URL(filePath: foreign)).count == 3)
            #expect(try await fetch("data/segments").result.status == .code(64))
        }

        @Test("a restore has all that the archive has", arguments: [(1, true), (4, true), (4, false)] as [(UInt64, Bool)])
        func restores(segments: UInt64, hasPieces: Bool) async throws {
            let written = try WrittenArchive(segments: segments, hasPieces: hasPieces) { log in
                try log.append(.events, chunk: .begin, log.gtid(99) + log.begin)
            }
            let set = WrittenArchive.set(through: (hasPieces ? segments : segments - 1) * 3)
            let (shown, path) = try await restore(written, "--dry-run")
            #expect(shown.text.contains(set) && !FileManager.default.fileExists(atPath: path), "\(shown.text) \(shown.errors)")
            #expect(try await restore(written).result.status == .code(64))

            let result = try await restore(written, "--yes").result
            #expect(result.text.contains("archive resume") && result.text.contains("secret"), "\(result.text) \(result.errors)")
            #expect(result.text.contains("incomplete") == hasPieces)
            let recovered = try StoredLog(directory: path).recovered()
            let (state, archive) = (try #require(recovered.state), try #require(recovered.state?.settings.archive))
            #expect("\(state.executed)" == set && state.membership.members.map(\.name) == ["r1"])
            #expect(archive.url == written.place.url && archive.pause == .newCluster && archive.purged.isEmpty)
            #expect((archive.floor, archive.archivedBelow, state.purgeFloor) == (1, recovered.firstIndex, recovered.firstIndex))
            #expect(archive.segmentCount == (segments == 1 ? 0 : 2))

            let again = try await restore(written, "--yes").result
            #expect(again.status == .code(0) && again.text.contains("already"), "\(again.text) \(again.errors)")
            #expect(try StoredLog(directory: path).recovered().state == state)
        }

        @Test func `a restore ends before a hole, and says so`() async throws {
            let written = try WrittenArchive(segments: 2)
            try FileManager.default.removeItem(atPath: written.place.files(containing: "/tail/")[2])
            let (result, path) = try await restore(written, "--yes", "--output", "json")
            #expect(result.text.contains(#""hole":"#) && result.text.contains(#""last_commit":"2023-11-14T22:20:00Z""#), "\(result.text)")
            #expect(try StoredLog(directory: path).recovered().state.map { "\($0.executed)" } == WrittenArchive.set(through: 4))
        }
    }
}
