import Testing

@testable import NodeServing

@Suite struct CatalogQueryTests {
    private func passed(_ text: String, mode: String = "", database: String? = "information_schema") -> String? {
        CatalogQuery(parsing: Array(text.utf8), version: 80033, sqlMode: mode, database: database)?.statement
    }

    @Test func `names are quoted, and strings become hexadecimal`() {
        #expect(
            passed(#"select distinct c.a x, Count(*) from columns c where not b in ('\'', 1) or (d is not null) order by 1 desc limit 2;"#)
                == "SELECT DISTINCT `c`.`a` AS `x`, Count(*) FROM information_schema.`columns` AS `c` WHERE NOT (`b` IN (_utf8mb4 X'27', 1))"
                + " OR (`d` IS NOT NULL) ORDER BY 1 DESC LIMIT 2")
    }

    @Test func `a statement is read by the rules of the client's session`() {
        let text: String = #"select * from tables where "a" like '\_'"#
        #expect(passed(text)?.hasSuffix("_utf8mb4 X'61' LIKE _utf8mb4 X'5c5f' ESCAPE _utf8mb4 X'5c'") == true)
        #expect(passed(text, mode: "ANSI_QUOTES,NO_BACKSLASH_ESCAPES")?.contains("`a` LIKE _utf8mb4 X'5c5c5f'") == true)
        #expect(passed(text, database: "shop") == nil && passed(text, database: nil) == nil)
    }

    @Test(arguments: [
        "* from shop.tables", "* from column_statistics", "* from processlist", "* from tables, shop.t", "* from tables join t",
        "(select a from shop.t) from tables", "sleep(1) from tables", "shop.f() from tables", "@a from tables", "@@datadir from tables",
        "* from tables where a in (select a from shop.t)", "* from tables where a in (table t)", "* from tables where a = `f`()",
        "* from tables union select 1", "* from tables into outfile 'f'", "* from tables for update", "* from tables; select 1",
        "* from tables /*! , shop.t */", "`a``, b` from tables", "a as `商` from tables", "* from tables order by f()",
        "* from tables where a = x'61'", "* from tables where", "",
    ]) func `nothing else is passed on`(rest: String) { #expect(passed("select \(rest)") == nil) }

    @Test(arguments: ["(", "not "]) func `deep conditions are refused`(part: String) {
        #expect(passed("select * from tables where " + String(repeating: part, count: 9000) + "a = 1") == nil)
    }

    @Test func `a table that the upstream may have is never reported as missing`() {
        var client = SQLFixture()
        #expect(client.ask("select * from shop.orders").hasPrefix("ERROR 1142"))
        client.facts.getsDefinitions = true
        #expect(client.ask("select max(a) from information_schema.tables").hasPrefix("ERROR 1235"))
    }
}
