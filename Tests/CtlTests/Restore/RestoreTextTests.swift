import ArgumentParser
import Common
import Testing

@testable import DataRecovery
@testable import kingbus_ctl

@Suite struct RestoreTextTests {
    @Test func `statements beyond ASCII begin with their character set`() {
        #expect(PastedSQL.text(of: ["DO 'grüße';"]) == "  SET NAMES utf8mb4;\n  DO 'grüße';\n")
        #expect(PastedSQL.text(of: ["DO 1;", PastedSQL.characterSet, "DO 2;"]) == "  SET NAMES utf8mb4;\n  DO 1;\n  DO 2;\n")
    }

    @Test func `each line of a statement is indented, and its strings keep their values`() {
        #expect(PastedSQL.text(of: ["DO -- it's\r\n'a\nb';"]) == "  DO -- it's\n  'a\\nb';\n")
        #expect(PastedSQL.delimited(["DO 1;\n", "DO ';;'"]) == ["DO 1;", "DELIMITER ;;;", "DO ';;';;;", "DELIMITER ;"])
    }

    @Test func `the error of an applier is cut before a password's hash`() {
        let failure = ApplierFailure(gtid: nil, number: 1396, message: "Query: 'ALTER USER 'a'@'%' IDENTIFIED WITH 'x' AS '$A$005$hash''")
        #expect(failure.message == "Query: 'ALTER USER 'a'@'%' IDENTIFIED …")
    }

    @Test func `names do not control the terminal, and a changed statement is marked`() {
        var report = RestoreReport(spare: "db9:3306")
        report.leftOut = ["shop.\u{1b}[2J"]
        #expect(!report.resultText.utf8.contains(0x1b))
        #expect(PastedSQL.text(of: ["CREATE DATABASE `\u{1b}[2J`;"]).contains("-- Do not run this"))
    }

    @Test func `a path in a printed command is one word`() {
        let kept = RestoreReport.KeptServer(processID: 7, socket: "/my data/s/sock", folder: "/my data/s")
        #expect(kept.text.hasSuffix("rm -r '/my data/s'"))
    }

    @Test func `an accent does not hide the character before it`() {
        #expect(TableSelection.name(parsing: "shop.`a``\u{301}b`") == TableName(database: "shop", table: "a`\u{301}b"))
        #expect(ReplayFilter(databases: ["a_\u{301}"]).rules["REPLICATE_WILD_DO_TABLE"] == "'a\\\\_\u{301}.%'")
    }

    @Test(arguments: [
        ("--to-end", true), ("--to-end --yes", true), ("--to-end --run", false), ("--to-end --run --dry-run", true), ("--abort", false),
        ("--abort --dry-run", true),
    ])
    func `pitr changes a server only with --run or --abort`(options: String, isDryRun: Bool) throws {
        let command = try PitrCommand.parse(["mysql://root@db9"] + options.split(separator: " ").map(String.init))
        #expect(command.isDryRun == isDryRun)
    }
}
