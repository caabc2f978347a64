import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// `KINGBUS_CASES` sets the number of tables. With it, or in the long run, all releases since 8.0 are tested.
    @Suite("Random stories of rows", .serialized) struct RowStories {
        private static let cases = ProcessInfo.processInfo.environment["KINGBUS_CASES"].flatMap { Int($0) } ?? (isLongRun ? 100 : nil)
        private static let releases = cases == nil ? [max(MySQLRelease.default, .v80)] : MySQLRelease.allCases.filter { $0 >= .v80 }

        @Test("each kind of input gives the story of a row, or names what it lacks", arguments: releases)
        func stories(on release: MySQLRelease) async throws {
            try await release.require()
            let place = try ArchivePlace()
            let options = ["--innodb-flush-log-at-trx-commit=0", "--sync-binlog=0", "--binlog-row-metadata=MINIMAL"]
            let site = try await Site([("primary", options)], release: release, nodes: 1, place: place).start(after: "CREATE DATABASE life")
            try await site.setArchive()
            var random = SeededGenerator(seed: 1, on: .mysql(release))
            let lives = (0..<(Self.cases ?? 8)).map { TableLife($0, logsCascades: release == .newest, &random) }
            for life in lives { try await site.primary.execute("USE life; FLUSH BINARY LOGS; \(life.script.joined(separator: ";\n"))") }
            try await site.waitUntilArchived()

            let server = site.primary.flashbackURL
            let node = "mysql://\(site.account.name):\(site.account.password.replacing(" ", with: "%20"))@127.0.0.1:\(site.node.mysqlPort)"
            let files = try await site.primary.query("SHOW BINARY LOGS").map { site.primary.folder.path("data/\($0[0])") }
            func ask(_ inputs: [String], expecting code: Int32 = 0) async throws -> (story: [String], errors: String) {
                let result = try await Command.run(
                    Repository.program("binlog-inspect"),
                    ["--history", "life.z*", "--where", "id=1", "--format", "json", "--schema", server] + inputs,
                    environment: RepairedServer.environment)
                #expect(result.status == .code(code), "\(inputs): \(result.errors)")
                let lines = try result.text.split(separator: "\n").map { try JSONSerialization.jsonObject(with: Data($0.utf8)) }
                return (lines.compactMap { ($0 as? [String: Any]).flatMap(TableLife.entry) }, result.errors)
            }
            let (right, directory) = (lives.flatMap(\.story), site.node.dataDirectory)
            for inputs in [
                files, [server], [node], [directory], [place.url], [directory, place.url], [server, directory], files + [node],
            ] {
                let (story, errors) = try await ask(inputs)
                let wrong = zip(story + ["the end"], right + ["the end"]).first { $0 != $1 }
                #expect(wrong == nil, "\(inputs.suffix(2)): \(errors)")
                #expect(errors.contains("cascades") == lives.contains(where: \.hasHiddenEnd), "\(errors)")
                #expect(!errors.contains(/missing|gap/) && errors.contains(/read \d+ transactions from/), "\(errors)")
            }
            var lacking = files
            let lost = lacking.remove(at: files.count / 2)
            #expect(try await ask(lacking, expecting: 64).errors.contains("a file is missing between"))
            #expect(try await ask(Array(files.drop { $0 != lost })).errors.contains("the log starts with \(lost)"))
            print("RowStories on \(release.rawValue): \(lives.count) tables, \(right.count) entries")
        }
    }
}
