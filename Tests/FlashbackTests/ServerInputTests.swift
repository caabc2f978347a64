import MySQLWire
import Testing

@testable import Undo

@Suite struct ServerInputTests {
    private static let server = "mysql://dba@db1:3306?ssl-mode=required"

    @Test(arguments: [
        ("mysql://dba@db1:3306/binlog.000002?ssl-mode=required", true), ("mysql://dba@db1?ssl-mode=required", true),
        ("mysql://dba@db1:3306/binlog.000002", false), ("mysql://other@db1:3306?ssl-mode=required", false), ("binlog.000002", false),
    ])
    func `the login of the target serves only the inputs with its user and options`(input: String, reads: Bool) throws {
        #expect(ServerInput.reads(input, from: try MySQLURL(parsing: Self.server)) == reads)
    }

    @Test(arguments: ["binlog.000002", "mysql@one-bin.000002"])
    func `a file of a server is read again with the user and the options of its input`(name: String) {
        let argument = ServerInput.argument(forFile: "mysql://db1:3306/\(name)", of: ["old.000001", "mysql://dba@db2", Self.server])
        #expect(argument == "mysql://dba@db1:3306/\(name)?ssl-mode=required")
    }
}
