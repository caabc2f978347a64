import Testing

@testable import MySQLClient

/// The lines have the forms that MySQL 5.7 to 9.7 and MariaDB print.
@Suite struct GrantsTests {
    @Test("a revoke counts only for its database and its privileges")
    func revokes() {
        let grants = Grants([
            "GRANT SELECT, INSERT, TRIGGER ON *.* TO `kb`@`%`", "REVOKE SELECT, INSERT ON `mysql`.* FROM `kb`@`%`",
            "REVOKE SELECT, TRIGGER ON `shop`.* FROM `kb`@`%`", "GRANT TRIGGER ON `shop`.`t` TO `kb`@`%`", "GRANT `ops`@`%` TO `kb`@`%`",
        ])
        #expect(grants.has("TRIGGER", database: "mysql") && grants.has("TRIGGER", database: "other", table: "t"))
        #expect(grants.has("TRIGGER", database: "shop", table: "t") && !grants.has("TRIGGER", database: "shop", table: "u"))
        #expect(grants.statement(for: ["INSERT", "TRIGGER"], database: "shop") == "GRANT TRIGGER ON `shop`.* TO `kb`@`%`")
        #expect(grants.statement(for: ["DROP"], database: "other") == "GRANT DROP ON *.* TO `kb`@`%`")
        #expect(grants.statementToSeeAllTables == nil)
    }

    @Test("a wildcard counts unless another grant for the database may be used instead")
    func wildcards() {
        let grants = Grants([
            "GRANT ALL PRIVILEGES ON `s%`.* TO `kb`@`%`", #"GRANT SELECT ON `st_re\_%`.* TO `kb`@`%`"#,
            "GRANT SELECT ON `sale`.* TO `kb`@`%`",
        ])
        #expect(["s", "shop", "stores"].allSatisfy { grants.has("TRIGGER", database: $0) })
        #expect(!["bus", "store_1", "sale"].contains { grants.has("TRIGGER", database: $0) })
    }

    @Test("a user sees all tables unless a database that is not the server's own is hidden")
    func hiddenTables() {
        let hidden = Grants(["GRANT SELECT ON *.* TO `kb`@`%`", "REVOKE SELECT ON `a``b`.* FROM `kb`@`%`"])
        #expect(hidden.statementToSeeAllTables == "GRANT SELECT ON `a``b`.* TO `kb`@`%`")
        let limited = Grants(["GRANT USAGE ON *.* TO 'kb'@'%'", "GRANT SELECT ON `shop`.* TO 'kb'@'%'"])
        #expect(limited.statementToSeeAllTables == "GRANT SELECT ON *.* TO 'kb'@'%'")
    }

    @Test(
        "privileges for a table are found in every form",
        arguments: [
            "GRANT ALL PRIVILEGES ON *.* TO 'kb'@'%' WITH GRANT OPTION", #"GRANT TRIGGER ON "my_shop".* TO "kb"@"%""#,
            #"GRANT ALL PRIVILEGES ON `my\_shop`.* TO `ops`"#, "GRANT TRIGGER ON my_shop.t TO kb@`%`",
            "GRANT SELECT (`a`, `b) ON *.* TO `), SHOW VIEW, TRIGGER ON `my_shop`.`t` TO `kb`@`%`",
        ])
    func forms(line: String) { #expect(Grants([line]).has("TRIGGER", database: "my_shop", table: "t")) }

    @Test(
        "privileges for columns, routines and other tables do not count for a table",
        arguments: [
            "GRANT SELECT (`a`) ON `shop`.`t` TO `kb`@`%`", "GRANT ALL PRIVILEGES ON PROCEDURE `shop`.`t` TO `kb`@`%`",
            "GRANT SELECT ON `shop`.`*` TO `kb`@`%`", "GRANT SELECT ON `shop.t`.* TO `kb`@`%`", "GRANT PROXY ON ``@`` TO `kb`@`%`",
            "GRANT ",
        ])
    func others(line: String) { #expect(!Grants([line]).has("SELECT", database: "shop", table: "t")) }

    @Test("the account is the user's, without its password")
    func account() {
        let grants = Grants([
            "GRANT `ops` TO `kb`@`%`", "GRANT USAGE ON *.* TO `kb`@`%` IDENTIFIED BY PASSWORD '*00'", "GRANT PROCESS ON *.* TO `ops`",
        ])
        #expect(grants.account == "`kb`@`%`")
        #expect(grants.has("PROCESS"))
    }
}
