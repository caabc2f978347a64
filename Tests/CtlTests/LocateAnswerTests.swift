import ClusterAPI
import Common
import DataRecovery
import Testing

@Suite struct LocateAnswerTests {
    private static let found = LocatedTransaction(
        gtid: "\(SampleStatus.source):7", time: "T7", microseconds: 7, file: "b.1", position: 4, serverID: 1, summary: "")

    @Test("a time is refused if no retained transaction is older, and others are purged")
    func beforeTheLog() throws {
        var point = LocateAnswer(transaction: Self.found, previous: nil, gtidSetBefore: "", purgedGTIDSet: "")
        try point.checkTimeIsRetained(gtidOption: "--gtid")
        point.purgedGTIDSet = "\(SampleStatus.source):1-6"
        let error = #expect(throws: ToolError.self) { try point.checkTimeIsRetained(gtidOption: "--gtid") }
        #expect(error?.hint?.hasSuffix("--gtid \(Self.found.gtid)") == true)
        point.previous = Self.found
        try point.checkTimeIsRetained(gtidOption: "--gtid")
    }

    @Test("a node without a leader can name a transaction, but not the end of the log")
    func withoutLeader() throws {
        var point = LocateAnswer(transaction: Self.found, previous: nil, gtidSetBefore: "", purgedGTIDSet: "")
        try point.checkEndIsKnown(hasLeader: false) { $0 }
        point.transaction = nil
        try point.checkEndIsKnown(hasLeader: true) { $0 }
        #expect(#expect(throws: ToolError.self) { try point.checkEndIsKnown(hasLeader: false) { $0 } }?.code == .unreachable)
    }
}
