import Common
import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// `--from`, with archives that were made without a server.
    @Suite("Archive as the source") struct ArchiveSource {
        private static func gtid(_ number: Int) -> String { "\(SourceID.sample):\(number)" }

        private static func locate(
            _ archive: WrittenArchive, _ options: String..., environment: [String: String?] = [:]
        ) async throws -> CommandResult {
            let scratch = try TemporaryFolder("scratch")
            let arguments = ["locate", "--from", archive.place.url, "--temp-dir", scratch.url.path] + options + archive.place.options
            let result = try await Command.run(try Repository.program("kingbus-ctl"), arguments, environment: environment)
            #expect(try FileManager.default.contentsOfDirectory(atPath: scratch.url.path) == [] && processes(using: scratch) == [])
            return result
        }

        /// The command lines of the programs that have a file in a folder as an argument.
        private static func processes(using folder: TemporaryFolder) -> [String] {
            ((try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []).filter { Int($0) != nil }
                .compactMap { try? String(contentsOfFile: "/proc/\($0)/cmdline", encoding: .utf8) }
                .filter { $0.contains(folder.path("kingbus-")) }
        }

        private static func listing(of place: ArchivePlace) throws -> [String] {
            let path = try #require(place.path)
            return try FileManager.default.subpathsOfDirectory(atPath: path).sorted().map { name in
                "\(name) \(try FileManager.default.attributesOfItem(atPath: "\(path)/\(name)")[.modificationDate] ?? "")"
            }
        }

        @Test("locate reads an archive without changing it, and takes no option of a node from the environment", arguments: [false, true])
        func reading(isEncrypted: Bool) async throws {
            let archive = try WrittenArchive(segments: 4, place: isEncrypted ? try await ArchivePlace().encrypted() : nil)
            let before = try Self.listing(of: archive.place)
            let environment = ["KINGBUS_CONFIG": "/nowhere", "KINGBUS_FAILOVER_HOOK": "/nowhere", "KINGBUS_ADMIN": "no address"]
            let around = try await Self.locate(
                archive, "--time", "\(WrittenArchive.time(of: 4))", "--around", "2", environment: environment)
            #expect(
                around.text.matches(of: /(before|after) .*:(\d+)\s/).map { "\($0.1) \($0.2)" } == [
                    "before 2", "before 3", "after 4", "after 5",
                ])
            #expect(
                around.errors.contains("is 2023-11-14 22:20:00 UTC") && around.errors.contains("the archive ends at"), "\(around.errors)")
            let table = try await Self.locate(archive, "--table", "shop.t", "--gtid", Self.gtid(3))
            #expect(table.text.ranges(of: "rows of shop.t").count == 2 && table.status == .code(0), "\(table.errors)")
            #expect(try Self.listing(of: archive.place) == before)
        }

        @Test("a wrong key and a missing kingbus-node are named")
        func causes() async throws {
            let archive = try WrittenArchive(segments: 2, place: try await ArchivePlace().encrypted())
            let (folder, program) = (try TemporaryFolder("alone"), try Repository.program("kingbus-ctl"))
            let arguments = ["locate", "--gtid", Self.gtid(2), "--from", archive.place.url, "--temp-dir", folder.url.path]
            let wrong = try await Command.run(program, arguments + (try await archive.place.encrypted()).options)
            #expect(wrong.status == .code(65) && wrong.errors.contains("key"), "\(wrong.errors)")
            try FileManager.default.copyItem(atPath: program, toPath: folder.path("kingbus-ctl"))
            let alone = try await Command.run(folder.path("kingbus-ctl"), arguments, environment: ["PATH": folder.url.path])
            #expect(alone.status == .code(1) && alone.errors.contains("requires kingbus-node"), "\(alone.errors)")
        }

        @Test("a lost or damaged piece is not the end of the log, and the log before it can be read", arguments: [false, true])
        func holeAtTheEnd(isDamaged: Bool) async throws {
            let archive = try WrittenArchive(segments: 3)
            let piece = try #require(archive.place.files(containing: "/tail/").dropLast().last)
            try isDamaged ? FileManager.default.damage(piece) : FileManager.default.removeItem(atPath: piece)
            let early = try await Self.locate(archive, "--gtid", Self.gtid(7))
            #expect(early.status == .code(0) && early.errors.contains("can be read only up to a gap"), "\(early.errors)")
            for (option, value) in [("--time", "\(WrittenArchive.time(of: 9))"), ("--gtid", Self.gtid(9)), ("--table", "shop.t")] {
                let late = try await Self.locate(archive, option, value)
                #expect(late.status == .code(65) && !late.text.contains("end of the log"), "\(option): \(late.errors)")
            }
        }

        @Test("the log on both sides of a lost or damaged last segment can be read", arguments: [false, true])
        func holeBeforeThePieces(isDamaged: Bool) async throws {
            let archive = try WrittenArchive(segments: 3)
            let segment = try #require(archive.place.files(containing: "/segments/").last)
            try isDamaged ? FileManager.default.damage(segment) : FileManager.default.removeItem(atPath: segment)
            for number in [2, 9] {
                let found = try await Self.locate(archive, "--gtid", Self.gtid(number))
                #expect(found.status == .code(0), "\(found.errors)")
            }
            let across = try await Self.locate(archive, "--table", "shop.t")
            #expect(across.status == .code(65) && across.text.contains(Self.gtid(9)), "\(across.errors)")
        }

        @Test("the node ends after kill -9 of the command")
        func killed() async throws {
            let (archive, scratch) = (try WrittenArchive(segments: 2), try TemporaryFolder("scratch"))
            // Nobody reads this pipe, and it is full. So the command waits when it prints.
            let pipe = scratch.path("output")
            mkfifo(pipe, 0o600)
            let end = open(pipe, O_RDWR | O_NONBLOCK | O_CLOEXEC)
            defer { close(end) }
            while write(end, "x", 1) == 1 {}
            let command = try ChildProcess(
                try Repository.program("kingbus-ctl"),
                ["locate", "--around", "1", "--from", archive.place.url, "--temp-dir", scratch.url.path],
                standardOutput: pipe)
            try await eventually("the node to run") { !Self.processes(using: scratch).isEmpty }
            await command.kill()
            try await eventually("the node to end") { Self.processes(using: scratch).isEmpty }
        }
    }
}
