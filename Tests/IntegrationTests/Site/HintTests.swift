import Testing

@Suite("Hints") struct HintTests {
    @Test("each sentence of a hint is a step, and alternatives are kept apart")
    func steps() {
        let hint = Hint(
            "db2 filters shop.orders. Remove replicate_do_db and replicate_ignore_table from the my.cnf of db2, and restart the server",
            """
            Run on the primary: GRANT SELECT ON *.* TO a; DO 1.5. Add sync_binlog=1 to its my.cnf, and restart the server. \
            Start db3 again. Re-clone db2: it needs a new copy of another server's data. That takes a while. \
            Or promote another server with kingbus-ctl failover --force. Or run on that server: STOP REPLICA. \
            Then run kingbus-ctl servers rejoin db2. If it should be the primary, run kingbus-ctl servers adopt db2. \
            To re-clone db2 and resume its replication in one step, run kingbus-ctl servers add db2 URL --clone.
            """)
        #expect(
            hint.steps == [
                .configure(.named("db2"), removing: ["replicate_do_db", "replicate_ignore_table"]),
                .sql("GRANT SELECT ON *.* TO a; DO 1.5", on: .primary), .configure(.there, writing: ["sync_binlog=1"]),
                .start(.named("db3")), .copy(to: .named("db2")), .control("servers rejoin db2"),
            ])
        #expect(
            hint.alternatives == [.control("failover --force"), .sql("STOP REPLICA", on: .there), .control("servers add db2 URL --clone")])
    }

    @Test(
        "a command that does not end the refusal, or gives up semi-sync, is no step",
        arguments: [
            "run kingbus-ctl archive verify; a newer backup needs less of the cluster log",
            "run on the primary: SET GLOBAL rpl_semi_sync_source_enabled = OFF",
        ])
    func remark(text: String) { #expect(Hint("", text) == Hint("", "")) }
}
