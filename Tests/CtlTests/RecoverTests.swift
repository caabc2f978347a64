import ArgumentParser
import ClusterAPI
import Common
import Foundation
import LogFormat
import TestSupport
import Testing

@testable import DataRecovery
@testable import kingbus_ctl

/// `kingbus-ctl recover` and `kingbus-ctl backup`.
@Suite struct RecoverTests {
    /// The log ends with an incomplete transaction.
    private func written() throws -> SampleDirectory {
        let directory = try SampleDirectory { log in
            try log.append(.events, log.transaction(1))
            try log.append(.events, chunk: .begin, log.gtid(2) + log.begin)
        }
        try directory.write()
        return directory
    }

    @Test func `the command shows what the node has, and does its work once`() throws {
        let directory = try written()
        let node = try RemainingNode(directory.path + "/")
        #expect(node.directory == directory.path && node.name == "n1" && !node.isDone)
        #expect(node.text.contains("last entry     3 of term 1\ntransactions   \(SampleDirectory.source):1\n"))
        #expect(node.text.contains("incomplete     \(SampleDirectory.source):2\n"))
        try RemainingNode.checkIsFree(node.directory)
        try node.forceNewCluster()

        let again = try RemainingNode(directory.path)
        #expect(again.isDone && again.text.contains("already the only member of its new cluster"))
        let result = again.result(isDone: true)
        #expect((result.lastTerm, result.lastIndex, result.done) == (2, 4, true))
        #expect(result.gtidSet == "\(SampleDirectory.source):1" && result.otherMembers.isEmpty)
    }

    @Test func `the option and a node's data directory are required`() throws {
        #expect(throws: (any Error).self) { try RecoverCommand.parse(["/data"]) }
        let folder = try TemporaryFolder()
        #expect(throws: ToolError.self) { try RemainingNode(folder.path("")) }
        #expect(try folder.names == [])
    }

    @Test func `a backup has the key, which only its owner can read`() async throws {
        let directory = try written()
        let key = URL(filePath: "\(directory.path)/secret")
        try Data("key\n".utf8).write(to: key)
        let target = directory.folder.path("copy")
        try await BackupCommand.parse([directory.path, target]).run()
        #expect(try Data(contentsOf: URL(filePath: "\(target)/secret")) == Data("key\n".utf8))
        #expect(try FileManager.default.attributesOfItem(atPath: "\(target)/secret")[.posixPermissions] as? Int == 0o600)
        #expect(try RemainingNode(target).result(isDone: false).lastIndex == 3)

        // Older parts of the copy may still need the former secret.
        try Data("new-key\n".utf8).write(to: key)
        for _ in 1...2 { try await BackupCommand.parse([directory.path, target]).run() }
        #expect(try Data(contentsOf: URL(filePath: "\(target)/secret")) == Data("new-key\nkey\n".utf8))
    }
}
