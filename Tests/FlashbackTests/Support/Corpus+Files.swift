import Common
import TestSupport
import Testing

extension Corpus {
    /// A file with row changes.
    struct File: CustomTestStringConvertible {
        var name: String
        /// Transactions that cannot be undone because of their minimal images, or are not because an XA ROLLBACK follows.
        var refused = ""
        /// The end of the part that the tests read: the next transaction has no GTID of MySQL, or drops a table.
        var end: Int?

        var testDescription: String { name }
        var excluded: GTIDSet? { get throws { refused.isEmpty ? nil : try GTIDSet(parsing: refused) } }

        /// The part of the file that is read.
        func path(_ folder: TemporaryFolder) throws -> String {
            guard let end else { return Corpus.path(name) }
            return try folder.write(Array(try Corpus.bytes(name)[..<end]), name)
        }
    }

    static let files = [
        File(name: "mysql-5.5-form.000001", end: 1941), File(name: "mysql-5.7-form-gtid.000001"), File(name: "mysql-5.7-form-gtid.000002"),
        File(name: "mysql-5.7-form-gtid.000003"), File(name: "mysql-5.7-form-nochecksum.000002"),
        File(name: "mysql-9.7.4-anonymous.000001"), File(name: "mysql-9.7.4-relay.000002"), File(name: "mysql-9.7.4-shapes.000002"),
        File(name: "mysql-9.7.4-shapes.000001", refused: "d3cbdedb-e555-11f1-a893-02fc00000001:9-10", end: 11248),
        File(name: "mysql-9.7.4-statements.000001"),
        File(name: "rows-mysql-9.7.4-full.000001", refused: "bea2301e-e585-11f1-805c-02fc00000001:23-24"),
        File(name: "rows-mysql-9.7.4-minimal.000001", refused: "bea2301e-e585-11f1-805c-02fc00000001:53-54"),
        File(name: "mariadb-10.11.19-shapes.000001", end: 1558), File(name: "mariadb-10.11.19-compressed.000002", end: 2019),
        File(name: "mariadb-10.11.19-nochecksum.000004"), File(name: "rows-mariadb-10.11.000001"),
        File(name: "rows-mariadb-10.11.000002", end: 2333),
    ]
}
