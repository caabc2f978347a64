import ArgumentParser
import ClusterAPI
import Common
import Foundation
import LogFormat
import LogStore
import TestSupport
import Testing

@testable import ClusterSetup
@testable import DataRecovery
@testable import kingbus_ctl

/// The key `regions`, the progress of a move, and a recovery from a node that did not vote.
@Suite struct RegionTests {
    private func regions(_ lines: [String]) throws(ToolError) -> Regions? {
        try ClusterFile(parsing: (["cluster: shop", "nodes: [kb1]"] + lines).joined(separator: "\n"), path: "f").regions
    }

    @Test func `the key is read as export writes it`() throws {
        let read = try #require(try regions(["regions: {east: [kb1, db1], west: 'kb4, db3'}"]))
        #expect(read.summary == "east: db1, kb1; west: db3, kb4")
        #expect(try regions(ExportCommand.lines(read)) == read)
        #expect(try regions(["regions: off"]) == Regions() && regions([]) == nil)
    }

    @Test(arguments: [
        ("regions: {east: [kb1]}", "there must be 2 regions, not 1"), ("regions: {east: [kb1], west: [kb1]}", "kb1 is in both regions"),
        ("regions: {east: [kb1], west: []}", "region west must list 1 to 41 names"),
        ("regions:", "regions must have two regions, or be off"),
    ])
    func `a mistake in the key is reported with its line`(line: String, reason: String) {
        #expect(#expect(throws: ToolError.self) { try regions([line]) }?.message == "f, line 3: \(reason)")
    }

    @Test func `the loss of a region needs the name of a server`() throws {
        #expect(throws: (any Error).self) { try FailoverCommand.Now.parse(["--region-lost"]) }
        #expect(try FailoverCommand.Now.parse(["--region-lost", "--to", "db3"]).regionLost)
    }

    @Test func `a switchover is not aborted while the votes move, however long that takes`() {
        let begin = ContinuousClock.now
        var progress = FailoverProgress(epoch: 1, beganAt: begin)
        var answer = ServersAnswer(
            servers: [], primary: PrimaryAnswer(server: "db1", address: "db1:1", epoch: 1, step: .open), automatic: true, waitsFor: nil)
        answer.moveTo = "db3"
        #expect(progress.take(answer, at: begin + .seconds(9)) == .waiting(for: "it waited for the move to the region of db3"))
        answer.moveTo = nil
        #expect(progress.take(answer, at: begin + .seconds(10)) == .aborted(primary: "db1", problems: []))
    }

    @Test(arguments: [Member.Role.learner, .voter])
    func `only a node that voted keeps what it does not know to be committed`(role: Member.Role) throws {
        var settings = ClusterSettings(segmentSize: 1 << 20)
        settings.raiseFeatureLevel(to: .nine)
        settings.failover.regions = Regions(names: ["east": ["n2"], "west": ["n1"]])
        let members = [("n1", role), ("n2", .voter)].map {
            Member(name: $0, incarnation: 5, role: $1, peerAddress: "a:1", mysqlAddress: "a:2", adminAddress: "a:3")
        }
        let directory = try SampleDirectory(members: ["n1", "n2"]) { log in
            try log.append(.settings, settings.encoded())
            try log.append(.membership, Membership(members: members).encoded())
            try log.append(.events, log.transaction(1))
            log.commitIndex = log.lastIndex
            try log.append(.events, log.transaction(2))
        }
        try directory.write()
        let (source, isKept) = (SampleDirectory.source, role == .voter)
        let plan = try RecoverPlan(RecoverRequest(directory: directory.path))
        #expect("\(plan.givenUp)" == (isKept ? "" : "\(source):2"))
        try plan.carryOut()
        let node = try RemainingNode(directory.path)
        #expect("\(node.state.executed)" == "\(source):1" + (isKept ? "-2" : "") && node.others.isEmpty)
        let saved = try? FileManager.default.contentsOfDirectory(atPath: "\(directory.path)/abandoned/1/segments")
        #expect(saved?.count == (isKept ? nil : 1))
    }
}
