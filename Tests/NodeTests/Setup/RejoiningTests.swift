import ClusterAPI
import Common
import Foundation
import Hummingbird
import Logging
import NodeBase
import TestSupport
import Testing

@testable import NodeAdmin
@testable import NodeOperations
@testable import kingbus_node

@Suite struct RejoiningTests {
    @Test(.enabled(if: runsAllTests))
    func `a node asks to be added until it has a leader, and then never again`() async throws {
        let fixture = AdminFixture()
        try await fixture.server().whileRunning { bound in
            let joining = Joining(
                urls: ["http://\(bound)"], addition: MemberAddition(name: "n4", peer: "kb4:7707"), token: nil, authority: nil)
            try await Rejoining(
                hasLeader: { true }, joining: { joining }, directory: "/nonexistent", end: { _ in }, logger: AdminFixture.logger
            ).run()
            try await Rejoining(
                hasLeader: { false }, joining: { nil }, directory: "/nonexistent", end: { _ in }, logger: AdminFixture.logger
            ).run()
            #expect(fixture.changed.isEmpty)
            try await Rejoining(
                hasLeader: { !fixture.changed.isEmpty }, joining: { joining }, directory: "/nonexistent", end: { _ in },
                logger: AdminFixture.logger
            ).run()
            #expect(Set(fixture.changed) == ["add n4 kb4:7707"])
        }
    }

    @Test(.enabled(if: runsAllTests))
    func `a removed node moves its data directory aside, and deletes nothing`() async throws {
        let parent = FileManager.default.temporaryDirectory.appending(path: "kingbus-rejoin-\(UInt32.random(in: .min ... .max))").path
        try FileManager.default.createDirectory(atPath: parent + "/data/log", withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: parent) }
        let fixture = AdminFixture()
        fixture.follow { _ throws(AdminError) in
            throw AdminError(.conflict, code: .notEmpty, message: "'n4' belongs to a cluster already", hint: "Empty it.")
        }
        let message = Reloadable<String>("")
        try await fixture.server().whileRunning { bound in
            let joining = Joining(
                urls: ["http://\(bound)"], addition: MemberAddition(name: "n4", peer: "kb4:7707"), token: nil, authority: nil)
            let deadline = ContinuousClock.now + .seconds(60)
            let rejoining = Rejoining(
                hasLeader: { !message.value.isEmpty || ContinuousClock.now > deadline }, joining: { joining }, directory: parent + "/data/",
                end: { message.set($0) }, logger: AdminFixture.logger)
            try await rejoining.run()
        }
        let name = try #require(try FileManager.default.contentsOfDirectory(atPath: parent).first)
        #expect(name.hasPrefix("data.removed-") && message.value.contains(name))
        #expect(FileManager.default.fileExists(atPath: "\(parent)/\(name)/log"))
    }
}
