import Testing

@Suite("Hints") struct HintTests {
    @Test("each sentence of a hint is a step, and alternatives are kept apart")
    func steps() {
        let hint = Hint(
            "db2 leaves out shop.orders. Remove replicate_do_db and replicate_ignore_table from the my.cnf of db2, and restart it",
            """
            Run on the primary: GRANT SELECT ON *.* TO a; DO 1.5. Write sync_binlog=1 into its my.cnf, and restart it. Start db3 again. \
            Give db2 a new copy of another server's data. That takes a while. If it stays so, run kingbus-ctl failover --force. \
            Or run there: STOP REPLICA. Run kingbus-ctl servers rejoin db2.
            """)
        #expect(
            hint.steps == [
                .configure(.named("db2"), removing: ["replicate_do_db", "replicate_ignore_table"]),
                .sql("GRANT SELECT ON *.* TO a; DO 1.5", on: .primary), .configure(.there, writing: ["sync_binlog=1"]),
                .start(.named("db3")), .copy(to: .named("db2")), .control("servers rejoin db2"),
            ])
        #expect(hint.alternatives == [.control("failover --force"), .sql("STOP REPLICA", on: .there)])
    }
}
