import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// An archive in a folder that goes away, is damaged, or is shared with a second cluster.
    @Suite("Archive failures", .serialized) struct ArchiveFailures {
        /// Leaves an empty folder in the archive's place, as if it were not mounted.
        private func unmount(_ place: ArchivePlace) throws {
            let path = try #require(place.path)
            try FileManager.default.moveItem(atPath: path, toPath: path + ".away")
            try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: false)
        }

        /// - Throws: if something was written into the empty folder.
        private func mount(_ place: ArchivePlace) throws {
            let path = try #require(place.path)
            try #require(try FileManager.default.subpathsOfDirectory(atPath: path) == [])
            try FileManager.default.removeItem(atPath: path)
            try FileManager.default.moveItem(atPath: path + ".away", toPath: path)
        }

        @Test("nothing is written into a folder that is not mounted, nothing is purged meanwhile, and the alerts say what to do")
        func unmounted() async throws {
            let archived = try await Site.withArchive(nodes: 3, flags: ["--retain-bytes", "2MiB"])
            let cluster = archived.cluster
            try await archived.write(megabytes: 2)
            try await archived.waitUntilHealthy()
            try unmount(archived.place)
            try await archived.write(megabytes: 6)
            try await archived.waitUntilCommitted()
            #expect(try await archived.waitForAlert("archive_unreachable").message.contains("timeline.json"))
            let behind = try await archived.waitForAlert("archive_behind")
            #expect(behind.message.contains("will be full in about") && behind.hint.contains("--when-full purge"), "\(behind)")
            #expect(try await archived.cluster.tryControl(["archive", "status"]).status == .code(2))
            let executed = try await archived.primary.executedGTIDSet()
            #expect(
                try await archived.cluster.tryControl(["wait", "--gtid", executed, "--for", "archive", "--timeout", "1s"]).status
                    == .code(75))
            #expect(try await cluster.control("purge", "--keep-bytes", "1", "--yes").contains("held back by the archive"))
            for node in cluster.nodes { #expect(try node.segmentBytes > 6_000_000) }
            #expect(try await Promtool.alerts(after: [.held(await Scrape(of: cluster.nodes))])["KingbusArchiveBehind"] != nil)
            #expect(try await Promtool.problems(ofMetrics: try await cluster.waitForLeader().metrics()) == "")

            try mount(archived.place)
            try await archived.waitUntilHealthy()
            try await eventually("the log to shrink") { try cluster.nodes.allSatisfy { try $0.segmentBytes <= 2 << 20 } }
            try await archived.expectWholeHistory(at: cluster["n3"])
        }

        @Test("an emptied archive begins again only by force, and a forced purge leaves a gap that is reported")
        func emptied() async throws {
            let archived = try await Site.withArchive()
            let cluster = archived.cluster
            try await archived.write(megabytes: 2)
            try await archived.waitUntilHealthy()
            let first = try await archived.archiveStatus().timeline
            try unmount(archived.place)
            try await archived.write(megabytes: 2)
            try await archived.waitForAlert("archive_unreachable")
            try await archived.expectRefusal(["archive", "resume"], naming: "--force")
            try await cluster.control("archive", "resume", "--force", "--yes")
            try await archived.purgeLocalLog()
            #expect(try await archived.archiveStatus().timeline != first)
            try await archived.expectWholeHistory(at: cluster["n1"])

            try FileManager.default.removeItem(atPath: try #require(archived.place.path) + ".away")
            try unmount(archived.place)
            try await archived.write(megabytes: 3)
            try await archived.waitUntilCommitted()
            #expect(try await cluster.control("purge", "--keep-bytes", "1", "--force", "--yes").contains("the archive has a gap"))
            try await archived.waitForAlert("archive_gap")
            #expect(try await archived.dumpEverything(from: cluster["n1"]).errors.contains("purged"))
        }

        @Test(
            "a full disk stops the node and loses nothing, until --when-full purge gives up as few segments as are needed",
            .enabled("needs to mount a file system") { await SmallDisk.isPermitted() })
        func fullDisk() async throws {
            let archived = try await Site.forArchive(flags: ["--min-free", "4MiB", "--retain-bytes", "2MiB"])
            let (cluster, node) = (archived.cluster, archived.cluster["n1"])
            try FileManager.default.createDirectory(atPath: node.dataDirectory, withIntermediateDirectories: false)
            let disk = try await SmallDisk(on: node.dataDirectory, bytes: 24 << 20)
            try await cluster.startAll()
            try await archived.setArchive()
            try await archived.waitUntilHealthy()
            let unarchived = try #require(try node.segmentFiles.last)
            try unmount(archived.place)
            // Slowly, so that the node sees the disk fill.
            try await eventually("the disk to be full") {
                try await archived.write(megabytes: 1)
                return try await node.report().alerts.contains { $0.code == "disk_space" }
            }
            try await archived.waitForAlert("archive_unreachable")
            #expect(try node.segmentFiles.contains(unarchived))

            try await cluster.control("archive", "set", "--when-full", "purge")
            try await archived.waitForAlert("archive_gap")
            try await archived.waitUntilCommitted()
            try await eventually("twice --min-free to be free") { try node.segmentBytes <= 16 << 20 }
            // One segment has 1.25 MiB, and one more may be kept open by an upload.
            #expect(try node.segmentBytes > 13 << 20)

            try mount(archived.place)
            try await archived.write(megabytes: 1)
            try await eventually("the rest to be archived, and purged") { try node.segmentBytes <= 2 << 20 }
            try await node.stop()
            withExtendedLifetime(disk) {}
        }

        @Test(
            "a disk that fills drops what the archive has, in spite of the limit and of a consumer that is away",
            .enabled("needs to mount a file system") { await SmallDisk.isPermitted() })
        func archivedFirst() async throws {
            let archived = try await Site.forArchive(flags: ["--min-free", "4MiB", "--retain-bytes", "100GiB"])
            let (cluster, node) = (archived.cluster, archived.cluster["n1"])
            try FileManager.default.createDirectory(atPath: node.dataDirectory, withIntermediateDirectories: false)
            let disk = try await SmallDisk(on: node.dataDirectory, bytes: 16 << 20)
            try await cluster.startAll()
            try await archived.setArchive()
            try await cluster.control("consumers", "add", archived.account.name)
            #expect(try await node.report().alerts.contains { $0.code == "disk_too_small" && $0.hint.contains("--retain-bytes") })
            for _ in 0..<10 {
                try await archived.write(megabytes: 2)
                try await archived.waitUntilArchived()
            }
            let replica = try await MySQLServer.start("replica")
            try await replica.replicate(fromPort: node.mysqlPort, as: archived.account)
            try await replica.waitToApply(try await archived.primary.executedGTIDSet())
            #expect(try await replica.tableChecksums("shop") == archived.primary.tableChecksums("shop"))
            try await node.stop()
            withExtendedLifetime(disk) {}
        }

        @Test("a cluster from a copy is paused and says so, cannot resume while the original writes, and harms nothing")
        func secondCluster() async throws {
            let archived = try await Site.withArchive()
            let original = archived.cluster["n1"]
            try await archived.write(megabytes: 2)
            try await archived.purgeLocalLog()
            // The copy must not disconnect the original from the primary.
            try await archived.cluster.control("upstream", "stop", "--yes")
            let copy = try NodeProcess("n1", upstreamPort: nil, as: .init(), flags: ["--secret-file", archived.cluster.secretFile])
            let ctl = try Repository.program("kingbus-ctl")
            #expect(try await Command.succeed(ctl, ["backup", original.dataDirectory, copy.dataDirectory]).text.contains("paused"))
            let recovered = try await Command.succeed(ctl, ["recover", "--force-new-cluster", copy.dataDirectory, "--yes"]).text
            #expect(recovered.replacing("\n", with: " ").contains("kingbus-ctl archive resume"))
            try await archived.cluster.control("upstream", "start")
            try await copy.start()
            try await copy.waitToReport("the pause") { $0.alerts.contains { $0.code == "archive_paused" } }
            #expect(try await archived.dumpEverything(from: copy).text.contains("CREATE TABLE shop.t"))

            let objects = archived.place.files(containing: "/segments/")
            let purge = try await Command.run(ctl, ["archive", "purge", "--keep-bytes", "1", "--yes", "--admin", copy.adminURL])
            #expect(purge.status == .code(1) && purge.errors.contains("paused"), "\(purge.errors)")
            let writes = Task {
                while !Task.isCancelled {
                    try await archived.primary.execute("INSERT INTO shop.t (note) VALUES ('')")
                    try await Task.sleep(for: .milliseconds(100))
                }
            }
            try await archived.waitUntilArchived()
            let resume = try await Command.run(ctl, ["archive", "resume", "--admin", copy.adminURL])
            writes.cancel()
            _ = await writes.result
            #expect(resume.status == .code(1) && resume.errors.contains("--force"), "\(resume.errors)")
            #expect(archived.place.files(containing: "/segments/") == objects)
            try await archived.waitUntilHealthy()

            // The original is lost, and the copy continues its history.
            await original.kill()
            try await Command.succeed(ctl, ["upstream", "start", "--admin", copy.adminURL])
            try await Command.succeed(ctl, ["wait", "--gtid", try await archived.primary.executedGTIDSet(), "--admin", copy.adminURL])
            try await Command.succeed(ctl, ["archive", "resume", "--admin", copy.adminURL])
            try await archived.write(megabytes: 2)
            let executed = try await archived.primary.executedGTIDSet()
            try await Command.succeed(ctl, ["wait", "--gtid", executed, "--for", "archive", "--admin", copy.adminURL])
            try await copy.waitToHold(executed)
            try await archived.expectWholeHistory(at: copy)
        }

        @Test("a single node that returns to an older copy of its data finds newer objects, and pauses")
        func olderCopy() async throws {
            let archived = try await Site.withArchive()
            let node = archived.cluster["n1"]
            try await archived.waitUntilHealthy()
            try await node.stop()
            try FileManager.default.copyItem(atPath: node.dataDirectory, toPath: node.folder.path("copy"))
            try await node.start()
            try await archived.write(megabytes: 3)
            try await archived.waitUntilHealthy()
            try await node.stop()
            let objects = archived.place.files()
            try archived.cluster.wipe("n1")
            try FileManager.default.moveItem(atPath: node.folder.path("copy"), toPath: node.dataDirectory)
            try await node.start()
            try await archived.waitForAlert("archive_paused")
            #expect(archived.place.files() == objects)
            try await archived.cluster.control("archive", "resume")
            try await archived.purgeLocalLog()
            try await archived.expectWholeHistory(at: node)
        }

        @Test("a reader that finds the store unmounted raises the alert for the store, and none for a missing object")
        func unmountedForReader() async throws {
            let archived = try await Site.withArchive()
            let node = archived.cluster["n1"]
            try await archived.write(megabytes: 4)
            try await archived.purgeLocalLog()
            try await archived.expectWholeHistory(at: node)
            try await archived.waitUntilHealthy()
            try unmount(archived.place)
            #expect(try await archived.dumpEverything(from: node).status != .code(0))
            try await archived.waitForAlert("archive_unreachable")
            #expect(try await !node.report().alerts.contains { $0.code == "archive_damaged" })
            try mount(archived.place)
            try await archived.waitUntilHealthy()
        }

        enum Harm: CaseIterable { case missing, damaged, otherKey }

        @Test("a dump ends at an object that cannot be read, the alert names it, and nothing is skipped", arguments: Harm.allCases)
        func unreadableObject(harm: Harm) async throws {
            let archived = try await Site.withArchive(place: try await ArchivePlace().encrypted())
            let node = archived.cluster["n1"]
            try await archived.write(megabytes: 4)
            try await archived.purgeLocalLog()
            let whole = try await archived.dumpEverything(from: node)
            let object = archived.place.files(containing: "/segments/")[2]
            let saved = node.folder.path("object")
            try FileManager.default.copyItem(atPath: object, toPath: saved)
            let otherKey = try #require(try await archived.place.encrypted().keyFile)
            switch harm {
            case .missing: try FileManager.default.removeItem(atPath: object)
            case .damaged: try FileManager.default.damage(object)
            case .otherKey:
                let pipe = #"set -o pipefail; age -d -i "$1" <"$2" | age -e -i "$3" >"$4""#
                try await Command.succeed("/bin/bash", ["-c", pipe, "-", archived.place.keyFile ?? "", saved, otherKey, object])
            }
            // It must not answer from its memory.
            try await node.stop()
            try await node.start()

            func transactions(_ dump: CommandResult) -> [Substring] { dump.text.matches(of: /GTID_NEXT= '(\S+:\d+)'/).map(\.1) }
            let cut = try await archived.dumpEverything(from: node)
            #expect(cut.status != .code(0) && transactions(cut).count < transactions(whole).count, "\(cut.errors)")
            #expect(transactions(whole).starts(with: transactions(cut)))
            let number = try #require(URL(filePath: object).lastPathComponent.split(separator: "-").first)
            #expect(try await archived.waitForAlert("archive_damaged").message.contains(number))
            let tool = try await Command.run(
                try Repository.program("binlog-inspect"), ["--verify", archived.place.url] + archived.place.options)
            #expect(tool.status == .code(65), "\(tool.errors)")

            if harm == .otherKey {
                try await archived.cluster.control("archive", "set", "--old-key-file", otherKey)
            } else {
                try? FileManager.default.removeItem(atPath: object)
                try FileManager.default.moveItem(atPath: saved, toPath: object)
            }
            #expect(transactions(try await archived.dumpEverything(from: node)) == transactions(whole))
            // A damaged object is read again only after five minutes.
            if harm != .damaged { try await archived.waitUntilHealthy() }
        }
    }
}
