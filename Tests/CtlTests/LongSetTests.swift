import ClusterAPI
import Common
import TestSupport
import Testing

@testable import kingbus_ctl

/// The GTID set of a site that has had many servers.
@Suite struct LongSetTests {
    private let set = (UInt64(1)...100).reduce(into: GTIDSet()) { $0.insert(source: SourceID(high: $1, low: 9), range: 1...1000) }

    @Test func `wait reads it from a file, as the mysql client prints it`() throws {
        let folder = try TemporaryFolder()
        let path = try folder.write("\(set)".replacing(",", with: ",\\n") + "\n", to: "gtids")
        #expect(try (TypedCommand(["wait", "--gtid", "@\(path)"]).parsed() as? WaitCommand)?.gtid == set)
        // A command that has failed leaves an empty file. Every cluster has the empty set.
        for wrong in [try folder.write("", to: "empty"), try folder.write("0-1-42", to: "mariadb"), folder.path("missing")] {
            #expect(throws: (any Error).self) { try GTIDSet(typedOrInFile: "@\(wrong)") }
        }
    }

    @Test func `locate prints its size`() async {
        let cut = LocateAnswer(transaction: nil, previous: nil, gtidSetBefore: "\(set)", purgedGTIDSet: "\(set)")
        let search = await TableSearch(after: cut) { _ in cut }
        for text in [LocateCommand.text(cut, isAtTime: false), search.text(of: "shop.t")] {
            #expect(text.hasSuffix("100000 transactions of 100 servers; --output json has the set\n"))
        }
    }
}
