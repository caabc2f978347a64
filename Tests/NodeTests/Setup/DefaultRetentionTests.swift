import ArgumentParser
import ClusterAPI
import LogFormat
import NIOCore
import NodeResources
import Testing

@testable import NodeStatus
@testable import kingbus_node

/// The limit of a new cluster, and the alert of an existing one.
@Suite struct DefaultRetentionTests {
    private static let gib: UInt64 = 1 << 30

    /// - Parameter rooms: in GiB.
    private func settings(_ options: [String] = [], rooms: [UInt64?]) throws -> ClusterSettings {
        let command = try #require(try KingbusNode.parseAsRoot(["--name", "n1"] + options) as? KingbusNode)
        return try NodeConfiguration(command).firstSettings(rooms: rooms.map { $0.map { LogRoom(byteCount: $0 * Self.gib) } })
    }

    /// - Parameter rooms: of n1 and n2, in GiB.
    private func alerts(_ settings: ClusterSettings, rooms: [UInt64?] = [400, 100]) -> [AlertAnswer] {
        var (own, other) = (ClusterFixture.report("n1", role: .leader), ClusterFixture.report("n2"))
        (own.logRoomBytes, other.logRoomBytes) = (rooms[0].map { $0 * Self.gib }, rooms[1].map { $0 * Self.gib })
        return ClusterFixture.view(own: own, leader: "n1", heard: [(other, .seconds(1))]).retentionAlerts(settings)
    }

    @Test func `a new cluster keeps three quarters of its smallest disk, in segments that fit`() throws {
        let usual = try settings(rooms: [400, 100, nil, 0])
        #expect(usual.retainBytes == 75 * Self.gib && usual.segmentSize == Self.gib)
        #expect(try settings(rooms: [1]).segmentSize == 192 << 20)
        #expect(try settings(["--segment-size", "2MiB"], rooms: [1]).segmentSize == 2 << 20)
    }

    @Test func `an option replaces the default, even if it is none`() throws {
        #expect(try settings(["--retain-bytes", "500GiB"], rooms: [100]).retainBytes == 500 * Self.gib)
        // An age alone does not keep a disk from filling.
        #expect(try settings(["--retain-age", "30d"], rooms: [100]).retainBytes == 75 * Self.gib)
        #expect(try settings(["--retain-bytes", "none"], rooms: [100]).sizeLimit == nil)
        // An older node would report that its disk is too small.
        #expect(try settings(["--retain-bytes", "none"], rooms: [100, nil]).retainBytes == nil)
    }

    @Test func `an existing cluster without a limit gets an alert with the command, after its last node is upgraded`() throws {
        let alert = try #require(alerts(ServerSamples.settings()).first)
        #expect(alert.code == "disk_too_small" && alert.message.contains("room for 100 GiB"))
        #expect(alert.hint.hasPrefix("Run kingbus-ctl retention set --retain-bytes 76800MiB."))
        #expect(alerts(ServerSamples.settings(), rooms: [400, nil]).isEmpty)
    }

    @Test func `there is no alert after a decision, or if no commit waits for the cluster`() throws {
        let chosen = try settings(["--retain-bytes", "none"], rooms: [100]).retainBytes
        #expect(alerts(ServerSamples.settings { $0.retainBytes = chosen }).isEmpty)
        #expect(alerts(ServerSamples.settings { $0.retainAge = 86400 }).isEmpty)
        #expect(alerts(ClusterSettings(segmentSize: Self.gib)).isEmpty)
    }
}
