import Common
import LogFormat
import LogStore
import MySQLClient
import TestSupport
import Testing

@testable import NodeRows

/// The comparison's memory has limits in bytes, however long the keys are.
@Suite struct ComparisonMemoryTests {
    /// The longest key of InnoDB, in hexadecimal.
    private static let longKey = String(repeating: "A", count: 2 * 3072)
    private static let hash = "\(UInt64(1) << 60)"

    private func listing(of key: String, count: Int) -> [[String]]? {
        var listing = KeyListing()
        for _ in 0..<count { listing.append([key, Self.hash]) }
        return listing.rows
    }

    @Test func `a listing has room for the largest chunk of short keys, and only for a small chunk of long keys`() {
        #expect(listing(of: "\(UInt64.max)", count: 41_000)?.count == 41_000)
        #expect(listing(of: Self.longKey, count: 1002)?.count == 1002)
        #expect(listing(of: Self.longKey, count: 1500) == nil)
    }

    @Test(arguments: [("1234567", 9219), (longKey, 637)])
    func `a round takes fewer doubts if their keys are long`(key: String, count: Int) throws {
        let fixture = try LogFixture()
        let server = ComparedServer(name: "db1", serverUUID: "a", percent: 100, stopper: Stopper()) { _ throws(ClientError) in
            throw ClientError(.unsupported, at: "db1", "it is down")
        }
        let log = ClusterLog(committed: fixture.committed, catalog: fixture.log.catalog)
        var inquiry = Inquiry(about: .objects(in: "shop"), Round.Parties(primary: server, replica: server, isStrict: true, log: log))
        inquiry.add([RowKey](repeating: [key], count: count - 1))
        #expect(inquiry.doubtBytes < Inquiry.maxDoubtBytes)
        inquiry.add([RowKey](repeating: [key], count: 500))
        #expect(inquiry.doubtBytes > Inquiry.maxDoubtBytes)
        #expect(throws: ComparisonFailure.self) { try inquiry.advance() }
        #expect(inquiry.askedCount == count && inquiry.doubtCount == count + 499)
    }
}
