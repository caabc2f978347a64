/// A transaction of one or several statements, on a table without a key, whose rows fill many entries of the log.
struct BigTransaction {
    private static let rowBytes = 60_000

    let number: Int
    let isXA: Bool
    var statements = 4
    let bytes: Int

    var sql: String {
        let rows = bytes / Self.rowBytes / statements
        let inserts = (0..<statements).map { statement in
            """
            INSERT INTO kills.big (batch, part, filler)
            WITH RECURSIVE n AS (SELECT 1 AS i UNION ALL SELECT i + 1 FROM n WHERE i < \(rows))
            SELECT \(number), \(statement), REPEAT(CHAR(97 + i % 26), \(Self.rowBytes)) FROM n;
            """
        }.joined(separator: "\n")
        return "SET SESSION cte_max_recursion_depth = \(rows); "
            + (isXA
                ? "XA START 'big\(number)'; \(inserts) XA END 'big\(number)'; XA PREPARE 'big\(number)'; XA COMMIT 'big\(number)';"
                : "START TRANSACTION; \(inserts) COMMIT;")
    }
}

extension Site {
    /// The transactions in one call of ``mixedClient(seed:)``. With a new session for each one, faults would meet less traffic.
    static let mixedBatchRows = 25

    /// Creates the database `kills`, and returns a client that commits numbered rows of mixed sizes at the primary.
    ///
    /// `keyless` and `big` have no key. If a row is replicated twice, they have it twice.
    func mixedClient(seed: UInt64) async throws -> WritingClients {
        try await primary.execute(
            """
            CREATE DATABASE kills;
            CREATE TABLE kills.numbered (id INT PRIMARY KEY AUTO_INCREMENT, note LONGBLOB);
            CREATE TABLE kills.keyless (number INT, note VARCHAR(100));
            CREATE TABLE kills.big (batch INT, part INT, filler LONGBLOB);
            CREATE PROCEDURE kills.write_rows(seed INT, batch INT)
            BEGIN
                DECLARE i INT DEFAULT (batch - 1) * \(Self.mixedBatchRows);
                WHILE i < batch * \(Self.mixedBatchRows) DO
                    SET i = i + 1;
                    START TRANSACTION;
                    INSERT INTO kills.numbered (note) VALUES (REPEAT(CHAR(97 + i % 26), POW(10, RAND(seed + i) * 5)));
                    IF i % 3 = 0 THEN INSERT INTO kills.keyless VALUES (i, REPEAT('k', i % 100)), (-i, NULL); END IF;
                    IF i % 5 = 0 THEN UPDATE kills.keyless SET note = 'updated' WHERE number = i - 2; END IF;
                    IF i % 7 = 0 THEN DELETE FROM kills.numbered WHERE id = i - 5; END IF;
                    IF i % 11 = 0 THEN ROLLBACK; ELSE COMMIT; END IF;
                    IF i % 50 = 0 THEN CREATE TABLE kills.passing (id INT); DROP TABLE kills.passing; END IF;
                    DO SLEEP(\(isLongRun ? 0.002 : 0.02));
                END WHILE;
            END;
            """)
        let writer = Writer(
            target: .server(primary.name), timeout: .seconds(600), transaction: { "CALL kills.write_rows(\(seed % 1000), \($0))" })
        return WritingClients(of: self, [writer])
    }
}
