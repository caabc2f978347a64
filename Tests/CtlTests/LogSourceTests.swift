import ClusterAPI
import Common
import TestSupport
import Testing

@testable import Archive
@testable import DataRecovery
@testable import kingbus_ctl

private let source = "3e11fa47-71ca-11e1-9e33-c80aa9429562"

private func transaction(_ number: Int, _ summary: String = "rows of shop.t") -> LocatedTransaction {
    var transaction = LocatedTransaction(
        gtid: "\(source):\(number)", time: "T\(number)", microseconds: 0, file: "f", position: 4, serverID: 1, summary: summary)
    transaction.effect = summary.hasPrefix("rows of ") ? .rows : .init(statement: summary)
    return transaction
}

/// The cut after a transaction.
private func cut(after number: Int, isEnd: Bool = false) -> LocateAnswer {
    LocateAnswer(
        transaction: isEnd ? nil : transaction(number + 1), previous: transaction(number), gtidSetBefore: "\(source):1-\(number)",
        purgedGTIDSet: "")
}

@Suite struct LogSourceTests {
    @Test func `a replay is refused across a hole and up to one at the end, and not beside them`() async throws {
        let cause = ArchiveError(.missing, "object", "it is gone")
        let hole = ArchiveHole(indexes: 4..<7, gtids: try GTIDSet(parsing: "\(source):4-6"), cause: cause, isCold: false)
        let (early, late) = (try GTIDSet(parsing: "\(source):1"), try GTIDSet(parsing: "\(source):1-6"))
        let codes = try await AdminClient.with([], tool: "test") { client async throws(ToolError) in
            let log = LogSource(client: client, holes: [hole], lastHole: cause)
            return [(early, cut(after: 3)), (late, cut(after: 8)), (early, cut(after: 8)), (late, cut(after: 8, isEnd: true))].map {
                held, cut in
                do throws(ToolError) { try log.checkReplay(after: held, to: cut) } catch { return error.code.exitCode }
                return 0
            }
        }
        #expect(codes == [0, 0, 65, 65])
    }

    @Test func `the private node gets the variables for the store, and none of a node`() {
        let names = ["AWS_PROFILE", "https_proxy", "HOME", "KINGBUS_CONFIG", "KINGBUS_UPSTREAM", "MYSQL_PWD", "NOTIFY_SOCKET"]
        #expect(names.filter(PrivateNode.isPassedOn) == ["AWS_PROFILE", "https_proxy", "HOME"])
    }

    @Test func `a server on this machine gets a port on loopback`() throws {
        let port = try LocalAddress.freePort(at: try LocalAddress.host(towards: HostPort(host: "localhost", port: 3306)))
        #expect(port.host == "127.0.0.1" && port.port > 0)
    }

    @Test(
        .enabled(if: runsAllTests),
        arguments: [
            "locate", "locate --table coupons", "locate --around 0", "locate --table a.b --around 1", "locate --table a.b --key-file k",
            "locate --table a.b --from /mnt/archive", "locate --time 14:05 --time-zone BST", "locate --table a.b --time-zone UTC",
            "locate --time -1h --all",
        ])
    func `wrong options of locate are refused`(line: String) {
        #expect(throws: (any Error).self) { try TypedCommand(line.split(separator: " ").map(String.init)).parsed() }
    }
}

@Suite struct TableSearchTests {
    /// Each answer has searched ten transactions, and the log begins with a hole.
    ///
    /// - Parameter segments: how many each answer has searched; nil for a node that does not report it.
    private static func search(_ changes: [LocatedTransaction], timeout: Duration, segments: UInt64? = nil, isWhole: Bool = false) async
        -> TableSearch
    {
        func page(before number: Int) -> LocateAnswer {
            var page = cut(after: number - 1)
            page.earlier = changes.filter { change in (number - 10..<number).contains { change.gtid == transaction($0).gtid } }
            page.searchedFrom = transaction(number - 10)
            page.searchedSegments = segments
            return page
        }
        return await TableSearch(after: page(before: 50), isWhole: isWhole, timeout: timeout) { gtid async throws(ToolError) in
            guard gtid.number > 10 else { throw ToolError(.damaged, "a hole") }
            return page(before: Int(gtid.number))
        }
    }

    @Test func `it goes on past rows and other statements to a TRUNCATE`() async {
        let statements = [transaction(22, "TRUNCATE shop.t"), transaction(33, "ALTER TABLE shop.t")]
        let rows = (37...44).map { transaction($0) }
        let search = await Self.search([transaction(12)] + statements + rows, timeout: .seconds(3600))
        #expect(search.answer.earlier == statements + rows.suffix(5) && search.failure == nil)
        #expect(search.text(of: "shop.t").hasSuffix("back to T20. To continue, use --gtid \(source):20\n"))
    }

    @Test func `its timeout ends it, and it is undecided only if it has found nothing`() async {
        let found = await Self.search([transaction(12), transaction(45)], timeout: .zero)
        #expect(found.answer.earlier == [transaction(45)] && !found.isUndecided)
        #expect(await Self.search([transaction(12)], timeout: .zero).isUndecided)
    }

    @Test func `without a change in some segments it ends, and says how far it has come and how to go on`() async {
        let search = await Self.search([transaction(12)], timeout: .seconds(3600), segments: LocateListing.maxSegments / 2)
        #expect(search.isUndecided && search.failure == nil && search.answer.searchedSegments == LocateListing.maxSegments)
        let text = search.text(of: "shop.t")
        #expect(text.contains("back to T30. The older part of the log was not searched"))
        #expect(text.contains("--all") && text.hasSuffix(":30\n"))
    }

    @Test func `a search of the whole log has no limit`() async {
        let drop = transaction(12, "DROP TABLE shop.t")
        let search = await Self.search([drop], timeout: .zero, segments: LocateListing.maxSegments, isWhole: true)
        #expect(search.answer.earlier == [drop] && !search.isUndecided)
    }

    @Test func `what it has found before an error is kept`() async {
        let search = await Self.search([transaction(25)], timeout: .seconds(3600))
        #expect(search.answer.earlier == [transaction(25)] && search.failure?.code == .damaged && search.answer.searchedFrom != nil)
    }
}
