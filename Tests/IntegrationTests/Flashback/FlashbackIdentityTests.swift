import Foundation
import Testing

extension IntegrationTests {
    /// Which table of today a table of the binlog is, on real servers.
    @Suite("Flashback finds the right table", .serialized) struct FlashbackIdentity {
        private static func flashback(_ arguments: [String]) async throws -> CommandResult {
            try await Command.run(Repository.program("flashback"), arguments, environment: ["MYSQL_PWD": ""], within: .seconds(300))
        }

        @Test("letter case is asked of a server that ignores it, and is not guessed without one")
        func ignoredCase() async throws {
            let server = try await MariaDBServer.start(
                "identity", options: ["--lower-case-table-names=1", "--binlog-format=ROW", "--binlog-row-metadata=FULL"])
            try await server.query(
                """
                CREATE DATABASE Shop; USE Shop; CREATE TABLE Items (id INT PRIMARY KEY, low INT, high INT); INSERT INTO Items VALUES (1, 2, 3);
                FLUSH BINARY LOGS; DELETE FROM Items; DROP TABLE IF EXISTS Nothing;
                ALTER TABLE Shop.Items CHANGE low high INT, CHANGE high low INT; FLUSH BINARY LOGS
                """)
            let input = ["--type", "delete", server.binlog(2)]
            let open = try await Self.flashback(input)
            #expect(open.status == .code(4) && open.errors.contains("--lower-case-table-names"), "\(open.errors)")
            let told = try await Self.flashback(["--lower-case-table-names", "1"] + input)
            #expect(told.text.contains("(`id`, `high`, `low`) SELECT 1, 2, 3 FROM"), "\(told.text)\(told.errors)")
            let applied = try await Self.flashback(["--yes", "--whole-rows", "--repair", "mysql://root@127.0.0.1:\(server.port)"] + input)
            #expect(applied.status == .code(0), "\(applied.errors)")
            #expect(try await server.query("SELECT high, low FROM shop.items") == "2\t3\n")
        }

        @Test("tables whose names differ in letter case are kept apart, and a table is followed into its copy")
        func significantCase() async throws {
            let server = try await MariaDBServer.start("identity", options: ["--binlog-format=ROW"])
            try await server.query(
                """
                CREATE DATABASE shop; USE shop; CREATE TABLE items (id INT PRIMARY KEY, n INT); INSERT INTO items VALUES (1, 1), (2, 2), (3, 3);
                CREATE TABLE ITEMS (a INT, b INT); CREATE TABLE Items LIKE items; FLUSH BINARY LOGS;
                DELETE FROM items WHERE id = 1; RENAME TABLE Items TO spare;
                CREATE TABLE _items_gho LIKE items; ALTER TABLE _items_gho RENAME COLUMN n TO amount; INSERT INTO _items_gho SELECT * FROM items;
                UPDATE items SET n = 0 WHERE id = 2; UPDATE _items_gho SET amount = 0 WHERE id = 2;
                RENAME TABLE items TO _items_del, _items_gho TO items; DROP TABLE _items_del;
                UPDATE items SET amount = 9 WHERE id > 1; FLUSH BINARY LOGS
                """)
            let input = ["mysql://root@127.0.0.1:\(server.port)", "--type", "insert,update,delete", server.binlog(2)]
            for action in [["--verify"], ["--yes", "--whole-rows", "--repair"]] {
                let result = try await Self.flashback(action + input)
                #expect(result.status == .code(0), "\(result.text)\(result.errors)")
            }
            #expect(try await server.query("SELECT id, amount FROM shop.items UNION ALL SELECT * FROM shop.spare") == "1\t1\n2\t2\n3\t3\n")
        }
    }
}
