import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// An archive in a folder that loses objects.
    @Suite("Archive check", .serialized) struct ArchiveCheck {
        @Test("a lost segment is repaired before the node purges it, and later holes are listed, reported and accepted")
        func holes() async throws {
            let archived = try await Site.withArchive()
            let (cluster, ctl) = (archived.cluster, try Repository.program("kingbus-ctl"))
            try await archived.write(megabytes: 7)
            try await archived.waitUntilHealthy()
            let objects = archived.place.files(containing: "/segments/")
            try FileManager.default.removeItem(atPath: objects[2])
            try await archived.purgeLocalLog()
            #expect(archived.place.files(containing: "/segments/") == objects)
            #expect(try await Command.succeed(ctl, ["archive", "verify", archived.place.url]).text.contains("none"))

            for object in [objects[0], objects[3]] { try FileManager.default.removeItem(atPath: object) }
            func holes(_ result: CommandResult) -> [Substring] {
                #expect(result.status == .code(65), "\(result.errors)")
                return result.text.matches(of: /from entry \d+: .*/).map(\.0)
            }
            let listed = holes(try await Command.run(ctl, ["archive", "verify", archived.place.url]))
            try #require(listed.count == 2 && !listed[1].contains("unknown"), "\(listed)")
            #expect(holes(try await cluster.tryControl(["archive", "verify"])) == listed)
            let status = try await cluster.tryControl(["archive", "status"])
            #expect(status.status == .code(2) && status.text.contains("[archive_damaged]"), "\(status.text)")
            let wait = ["wait", "--gtid", try await archived.primary.executedGTIDSet(), "--for", "archive", "--timeout", "3s"]
            #expect(try await cluster.tryControl(wait).status == .code(75))

            try await archived.expectRefusal(["archive", "accept", "0", "--yes"], naming: "no recorded archive gap")
            for hole in listed {
                try await cluster.control("archive", "accept", String(try #require(hole.firstMatch(of: /\d+/)).0), "--yes")
            }
            #expect(try await cluster.control("archive", "status").contains("accepted gap"))
            #expect(try await cluster.control("archive", "verify").contains("accepted gap"))
            try await archived.waitUntilArchived()
        }
    }
}
