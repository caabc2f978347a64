import Archive
import Common
import Foundation
import LogFormat
import LogStore
import TestSupport
import Testing

extension IntegrationTests {
    /// `recover` with a data directory and an archive that were made without a node.
    @Suite("A recovery takes the newer of the node and the archive") struct RecoverNewerLog {
        private let place: ArchivePlace
        private var settings = ClusterSettings(segmentSize: 1 << 20)

        init() throws {
            place = try ArchivePlace()
            settings.raiseFeatureLevel(to: .eight)
            settings.archive = ArchiveSettings(
                url: place.url, timeline: .init(id: "\(WrittenArchive.timeline)", firstIndex: 1), purged: GTIDSet())
        }

        private func archive(segments: UInt64) throws -> WrittenArchive {
            try WrittenArchive(segments: segments, place: place, settings: settings)
        }

        /// A node of the same cluster.
        ///
        /// - Parameter own: a last transaction that the archive does not have.
        private func node(segments: UInt64, own: UInt64? = nil, isCommitted: Bool = true) throws -> SampleDirectory {
            try WrittenArchive(segments: segments, settings: settings, uncommitted: isCommitted ? 0 : 1) { log in
                if let own { try log.append(.events, log.transaction(own)) }
            }.directory
        }

        private func recover(_ node: SampleDirectory, _ options: String...) async throws -> CommandResult {
            let mode = options.contains("--from-archive") ? [] : ["--force-new-cluster"]
            return try await Command.run(try Repository.program("kingbus-ctl"), ["recover", node.path, "--yes"] + mode + options)
        }

        private func expect(
            _ node: SampleDirectory, through last: UInt64, after result: CommandResult, sourceLocation: SourceLocation = #_sourceLocation
        ) throws {
            try #require(result.status == .code(0), "\(result.errors)", sourceLocation: sourceLocation)
            let state = try StoredLog(directory: node.path).recovered().state
            #expect(state.map { "\($0.executed)" } == WrittenArchive.set(through: last), sourceLocation: sourceLocation)
            #expect(state?.settings.archive?.pause == .newCluster, sourceLocation: sourceLocation)
        }

        /// What `binlog-inspect` finds in the files that the recovery has kept.
        private func abandoned(_ node: SampleDirectory) async throws -> String {
            let directory = "\(node.path)/abandoned/1/segments"
            let files = try FileManager.default.contentsOfDirectory(atPath: directory).sorted().map { "\(directory)/\($0)" }
            return try await Command.succeed(try Repository.program("binlog-inspect"), files).text
        }

        @Test("the node keeps its log, and gets the rest", arguments: [1, 3, 5, 6] as [UInt64])
        func appends(segments: UInt64) async throws {
            let (archive, node) = (try archive(segments: 5), try node(segments: segments))
            let shown = try await recover(node, "--dry-run", "--output", "json").text
            let taken = segments < 5 ? "\(SourceID.sample):\(segments * 3 + 1)-15" : ""
            #expect(shown.contains(#""archive_gtid_set":"\#(taken)""#), "\(shown)")
            try expect(node, through: max(segments, 5) * 3, after: try await recover(node))
            #expect(try StoredLog(directory: node.path).recovered().firstIndex == 1)
            #expect(!FileManager.default.fileExists(atPath: "\(node.path)/abandoned"))
            #expect(try await recover(node).text.contains("already"))
            withExtendedLifetime(archive) {}
        }

        @Test func `a node that is far behind gets the end of the archive, and its log stays`() async throws {
            let (archive, node) = (try archive(segments: 12), try node(segments: 2))
            try expect(node, through: 36, after: try await recover(node))
            #expect(try StoredLog(directory: node.path).segments.count == 2)
            let kept = try StoredLog(directory: "\(node.path)/abandoned/1").recovered().state
            #expect(kept.map { "\($0.executed)" } == WrittenArchive.set(through: 6))
            withExtendedLifetime(archive) {}
        }

        @Test func `the archive replaces uncommitted entries that it contradicts`() async throws {
            let (archive, node) = (try archive(segments: 3), try node(segments: 2, own: 99, isCommitted: false))
            let result = try await recover(node)
            try expect(node, through: 9, after: result)
            #expect(result.text.contains(/abandoned +\S+:99\n/), "\(result.text)")
            #expect(try await abandoned(node).contains(":99"))
            withExtendedLifetime(archive) {}
        }

        @Test func `two committed histories of one generation need --force`() async throws {
            let (archive, node) = (try archive(segments: 3), try node(segments: 2, own: 99))
            let refused = try await recover(node)
            #expect(refused.status == .code(1) && refused.errors.contains(":99") && refused.errors.contains(":7-9"), "\(refused.errors)")
            #expect(try await recover(node, "--force").status == .code(0))
            #expect(
                try StoredLog(directory: node.path).recovered().state.map { "\($0.executed)" } == WrittenArchive.set(through: 6) + ":99")
            withExtendedLifetime(archive) {}
        }

        @Test("a higher generation in the archive wins, unless the operator keeps the node's log", arguments: [false, true])
        func higherGeneration(isForced: Bool) async throws {
            let (archive, node) = (try archive(segments: 3), try node(segments: 2, own: 99))
            let (old, generation) = (
                try archive.store.timeline(WrittenArchive.timeline), Generation(after: .first, at: 4_000_000_000, random: 1)
            )
            try archive.store.write(Timeline(id: old.id, clusterID: old.clusterID, firstIndex: 1, ancestors: [], generation: generation))
            let result = isForced ? try await recover(node, "--force") : try await recover(node)
            let state = try #require(try StoredLog(directory: node.path).recovered().state)
            #expect(
                "\(state.executed)" == (isForced ? WrittenArchive.set(through: 6) + ":99" : WrittenArchive.set(through: 9)),
                "\(result.errors)")
            #expect(state.settings.failover.generation == generation)
            if !isForced { #expect(try await abandoned(node).contains(":99")) }
        }

        @Test func `a timeline without uploads does not hide the one before it`() async throws {
            let (archive, node) = (try archive(segments: 3), try node(segments: 2))
            let id = TimelineID(beganAt: WrittenArchive.timeline.beganAt + 1, random: 1)
            try archive.store.write(Timeline(id: id, clusterID: SourceID(high: 1, low: 2), firstIndex: 1, ancestors: []))
            try expect(node, through: 9, after: try await recover(node))
            try FileManager.default.removeItem(atPath: node.path)
            try expect(node, through: 9, after: try await recover(node, "--from-archive", place.url, "--name", "n1"))
        }

        @Test func `a gap in the newest uploads needs --force, which takes what is before it`() async throws {
            let (archive, node) = (try archive(segments: 3), try node(segments: 1))
            try FileManager.default.removeItem(atPath: archive.place.files(containing: "/tail/")[2])
            let refused = try await recover(node)
            #expect(refused.status != .code(0) && refused.errors.contains("--force"), "\(refused.errors)")
            try expect(node, through: 7, after: try await recover(node, "--force"))
        }

        @Test func `after a recovery without the archive, the same command takes its transactions`() async throws {
            let node = try node(segments: 2)
            let refused = try await recover(node)
            #expect(refused.status == .code(1) && refused.errors.contains("--force"), "\(refused.errors)")
            try expect(node, through: 6, after: try await recover(node, "--force"))
            let archive = try archive(segments: 3)
            try expect(node, through: 9, after: try await recover(node))
            withExtendedLifetime(archive) {}
        }

        @Test("--from-archive uses the newer of both, and needs the node's name", arguments: [2, 4] as [UInt64])
        func fromArchive(segments: UInt64) async throws {
            let (archive, node) = (try archive(segments: 3), try node(segments: segments))
            #expect(try await recover(node, "--from-archive", archive.place.url, "--name", "n2").status == .code(64))
            try expect(
                node, through: max(segments, 3) * 3, after: try await recover(node, "--from-archive", archive.place.url, "--name", "n1"))
        }

        @Test func `--from-archive keeps a log that cannot be read`() async throws {
            let (archive, node) = (try archive(segments: 3), try node(segments: 3))
            try FileManager.default.removeItem(atPath: node.segments[1])
            let result = try await recover(node, "--from-archive", archive.place.url, "--name", "n1")
            try expect(node, through: 9, after: result)
            #expect(result.text.contains("cannot be read"), "\(result.text)")
            #expect(try StoredLog(directory: "\(node.path)/abandoned/1").segments.count == 2)
        }
    }
}
