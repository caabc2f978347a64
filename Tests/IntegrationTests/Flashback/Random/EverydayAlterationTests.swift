import Testing

extension IntegrationTests.AlteredFlashback {
    @Test("nearly all everyday alterations leave earlier changes reversible, and none makes their undo wrong")
    func everydayAlterations() async throws {
        async let newest = EverydayAlteration.results(on: .mysql(.newest), metadata: ["MINIMAL", "FULL"])
        let older = try await EverydayAlteration.results(on: .mysql(.v57)) + EverydayAlteration.results(on: .mariadb)
        let columns = try await newest + older
        print(EverydayAlteration.table(of: columns))
        for column in columns {
            for case (let alteration, .wrong(let text)) in zip(EverydayAlteration.all, column.results) {
                Issue.record("\(column.title), \(alteration.title): \(text)")
            }
            #expect(column.undoneCount >= (column.server == .mysql(.newest) ? 9 : 7), "\(column.title)")
        }
    }
}

/// A change of a table that teams make every week. It follows a transaction with a DELETE, an UPDATE and an INSERT, which is then undone by
/// SQL with the server as `--schema`. The table was created in an older binlog file.
private struct EverydayAlteration {
    enum Result: Equatable {
        case undone
        case refused(ExitStatus)
        case wrong(String)

        var text: String {
            switch self {
            case .undone: "undone"
            case .refused(let status): status == .code(3) ? "exit 3" : "exit 4"
            case .wrong: "WRONG"
            }
        }
    }

    /// The results of all alterations with one setting of a server.
    struct Column {
        let server: TestedServer
        let title: String
        let results: [Result]

        var undoneCount: Int { results.prefix(EverydayAlteration.commonCount).count { $0 == .undone } }
    }

    let title: String
    /// The statements for a table.
    let statements: @Sendable (String) -> [String]

    /// The first so many are the most common ones.
    static let commonCount = 10
    static let all = [
        alter("add a nullable column", "ADD note VARCHAR(50)"),
        alter("add a column with a default", "ADD priority INT NOT NULL DEFAULT 3"),
        alter("add an index", "ADD INDEX (customer)"),
        alter("widen a VARCHAR", "MODIFY customer VARCHAR(200)"),
        alter("INT to BIGINT", "MODIFY k BIGINT"),
        alter("rename by CHANGE", "CHANGE amount total INT"),
        alter("append an ENUM label", "MODIFY state ENUM('open','sent','lost')"),
        alter("convert to utf8mb4", "CONVERT TO CHARACTER SET utf8mb4"),
        alter("drop a column", "DROP legacy"),
        EverydayAlteration(title: "gh-ost swap") { table in
            let columns = ["k", "customer", "amount", "state", "legacy"].map { (old: $0, new: $0) }
            return GhostSwap(table: table, changes: "ADD INDEX (amount)", columns: columns).statements()
        },
        alter("add with a default, then drop the default", "ADD priority INT NOT NULL DEFAULT 7", "ALTER priority DROP DEFAULT"),
        alter("INT to BIGINT UNSIGNED", "MODIFY k BIGINT UNSIGNED"),
        alter("add with DEFAULT CURRENT_TIMESTAMP", "ADD changed TIMESTAMP NOT NULL DEFAULT CURRENT_TIMESTAMP ON UPDATE CURRENT_TIMESTAMP"),
        alter("only a new COMMENT on an INT", "MODIFY amount INT COMMENT 'in cents'"),
    ]

    private static func alter(_ title: String, _ changes: String...) -> EverydayAlteration {
        EverydayAlteration(title: title) { table in changes.map { "ALTER TABLE \(table) \($0)" } }
    }

    // MARK: - On a server

    /// - Parameter metadata: values of `binlog_row_metadata`; nil stands for the server's default.
    /// - Returns: a column for each value, or none if the server cannot run here.
    static func results(on tested: TestedServer, metadata: [String?] = [nil]) async throws -> [Column] {
        guard try await tested.isAvailable() else { return [] }
        let server = try await tested.start()
        var columns: [Column] = []
        for value in metadata {
            if let value { try await server.run("SET GLOBAL binlog_row_metadata=\(value);") }
            let results = try await results(on: server, in: "shop\(columns.count)")
            columns.append(Column(server: tested, title: "\(tested)\(value.map { " \($0)" } ?? "")", results: results))
        }
        return columns
    }

    private static func script(in database: String) -> String {
        // An earlier time shows whether a row gets the time of the ALTER or that of the undo.
        var statements = ["CREATE DATABASE \(database)", "USE \(database)", "SET timestamp=\(RandomZone.now)"]
        let rows = [(1, "'Ada', 120, 'open', 1"), (2, "'Ben', 75, 'sent', 0"), (3, "'Cleo', 9, 'sent', NULL")]
            .map { "(\($0), \($1)), (\($0 + TwinTable.distance), \($1))" }
        for number in all.indices {
            statements += [
                "CREATE TABLE t\(number) (k INT PRIMARY KEY, customer VARCHAR(30), amount INT, state ENUM('open','sent'), legacy INT) "
                    + "CHARACTER SET utf8mb3",
                "INSERT INTO t\(number) VALUES \(rows.joined(separator: ", "))",
            ]
        }
        statements.append("FLUSH BINARY LOGS")
        for (number, alteration) in all.enumerated() {
            let table = "t\(number)"
            statements += [
                "BEGIN", "DELETE FROM \(table) WHERE k = 1", "UPDATE \(table) SET customer = 'Bo', amount = 0, state = 'open' WHERE k = 2",
                "INSERT INTO \(table) VALUES (4, 'Dan', 40, 'open', 1)", "COMMIT",
            ]
            statements += alteration.statements(table)
        }
        return statements.map { "\($0);\n" }.joined()
    }

    private static func results(on server: ScriptedServer, in database: String) async throws -> [Result] {
        try await server.run(script(in: database))
        let binlog = try server.newestBinlog()
        try await server.run("FLUSH BINARY LOGS;")
        var refusals: [Int: Result] = [:]
        var undo = ""
        for number in all.indices {
            let selection = ["--type", "insert,update,delete", "--table", "\(database).t\(number)", binlog]
            let result = try await Command.flashback(["--schema", server.url] + selection)
            switch result.status {
            case .code(0): undo += result.text
            case .code(3), .code(4): refusals[number] = .refused(result.status)
            default: refusals[number] = .wrong("flashback ended with \(result.status): \(result.errors)")
            }
        }
        try await server.run(undo)
        let tables = all.indices.map { TwinTable(name: "t\($0)") }
        return try await TwinTable.compare(tables, in: database, zone: RandomZone.utc, on: server).enumerated().map { number, comparison in
            if let refusal = refusals[number] { return refusal }
            return if case .different(let rows) = comparison { .wrong(rows) } else { .undone }
        }
    }

    /// The results as a table in Markdown.
    static func table(of columns: [Column]) -> String {
        var rows = all.enumerated().map { number, alteration in [alteration.title] + columns.map { $0.results[number].text } }
        rows.insert(["**undone of these ten**"] + columns.map { "**\($0.undoneCount)**" }, at: commonCount)
        rows = [["ALTER"] + columns.map(\.title), ["---"] + columns.map { _ in "---" }] + rows
        return rows.map { "| \($0.joined(separator: " | ")) |" }.joined(separator: "\n")
    }
}
