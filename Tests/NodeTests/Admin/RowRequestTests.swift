import ClusterAPI
import Common
import LogFormat
import MySQLClient
import Testing

@testable import NodeAdmin
@testable import NodeOperations
@testable import NodeRows

/// How the marks of servers affect an operator's requests, and how those requests change the results of the comparison.
@Suite final class RowRequestTests {
    private static let orders = RowRecord.Difference(table: TableName(database: "shop", table: "orders"), summary: "3 missing rows")

    /// All servers were compared, and db1 is the primary.
    private var settings = ServerSamples.settings { settings in
        settings.featureLevel = .nine
        for name in ServerSamples.names { settings.failover.rows[ServerSamples.uuid(name)].comparedAt = 1 }
    }

    private subscript(name: String) -> RowRecord.Result {
        get { settings.failover.rows[ServerSamples.uuid(name)] }
        set { settings.failover.rows[ServerSamples.uuid(name)] = newValue }
    }

    private func server(_ name: String) throws -> RegisteredServer { try #require(settings.failover[name]) }

    private var compared: [String] { ServerSamples.names.filter { self[$0].comparedAt != nil } }

    @Test(arguments: ["db1", "db2"]) func `accepting the primary discards all results, and accepting a replica none`(name: String) throws {
        self[name].differences = [Self.orders]
        let (server, shown) = (try server(name), self[name].findings)
        try settings.applyAcceptance(of: server, shown: shown, hasFilter: false)
        #expect(!self[name].isMarked && compared == (name == "db1" ? [] : ServerSamples.names))
        #expect(settings.failover.rows.isPassRequested == (name == "db1"))
    }

    @Test(arguments: [("db1", []), ("db2", ["db1", "db3"])] as [(String, [String])])
    func `a suspect server loses its result, and a suspect primary all results`(name: String, kept: [String]) throws {
        self["db3"].differences = [Self.orders]
        let server = try server(name)
        settings.discardComparisons(afterCrashOf: server)
        #expect(compared == kept && self["db3"].differs)
    }

    @Test func `a marked replica is refused as a donor`() throws {
        (self["db2"].differences, self["db3"].hadFilter) = ([Self.orders], true)
        try settings.failover.checkDonor("db1", serverUUID: ServerSamples.uuid("db1"))
        for name in ["db2", "db3"] {
            let error = #expect(throws: AdminError.self) { try settings.failover.checkDonor(name, serverUUID: ServerSamples.uuid(name)) }
            #expect(error?.code == "no_donor")
        }
    }

    @Test func `a rejoin without findings is refused only for the mark of a filter`() throws {
        (self["db2"].differences, self["db3"].hadFilter) = ([Self.orders], true)
        try settings.failover.requireNoFilterMark(at: server("db2"))
        let error = #expect(throws: AdminError.self) { try settings.failover.requireNoFilterMark(at: server("db3")) }
        #expect(error?.code == "changes_data" && error?.hint.contains("row_findings") == true)
    }

    @Test func `an old client cannot begin a clone to a complete server while the primary is marked`() {
        func refusal(_ name: String, reason: String = "it gets a copy of the data") -> String? {
            var failover = settings.failover
            let request = MaintenanceRequest(server: name, seconds: 7 * 86_400, reason: reason)
            do throws(AdminError) { try failover.begin(request, at: 5, by: "ann", completeEpoch: 1) } catch { return error.message }
            return nil
        }
        #expect(refusal("db2") == nil)
        (self["db1"].differences, self["db3"].differences) = ([Self.orders], [Self.orders])
        #expect(refusal("db2") == "cannot clone to db2: it may have rows that the primary db1 lacks (shop.orders: 3 missing rows)")
        #expect(refusal("db3") == nil && refusal("db2", reason: "it is being cloned") == nil)
    }

    @Test(arguments: [("db1:3306", true), ("db3:3306", false), (nil, true)] as [(String?, Bool)])
    func `a clone of a marked primary gets its marks, so it cannot prove the primary repaired`(donor: String?, isMarked: Bool) throws {
        (self["db1"].differences, self["db2"].hadFilter) = ([Self.orders], true)
        var facts = ObservedServer()
        facts.persisted = donor.map { ["clone_valid_donor_list": "\($0),\(ObservedServer.copyMarker)"] }
        let server = try server("db2")
        settings.failover.recordClone(server, facts)
        #expect(self["db2"].findings == (isMarked ? ["shop.orders: it differed on the clone donor db1"] : []))
        #expect(settings.failover.rows.mayDiffer(server.serverUUID, in: Self.orders.table) == isMarked)
        #expect(compared == ["db1", "db3"] && self["db1"].differences == [Self.orders])
    }
}
