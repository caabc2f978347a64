import Common
import Testing

@Suite struct DestinationTextTests {
    @Test func `a quote in SQL is escaped, also before a combining accent`() {
        #expect(SQLText.quoted("a'\u{301}\\\u{301}") == "'a''\u{301}\\\\\u{301}'")
        #expect(TableName(database: "shop", table: "a`\u{301}b").quoted == "`shop`.`a``\u{301}b`")
        #expect(SQLText.name(betweenBackticks: "a````\u{301}b") == "a``\u{301}b")
        #expect(SQLText.list(["a", "b'"]) == "'a', 'b'''")
    }

    @Test func `text that a shell would change is quoted`() {
        for plain in ["a.b-c", "mysql://kingbus@db1:3306", "--limit=5"] { #expect(ShellText.word(plain) == plain) }
        for text in ["", "id=42", "a b", "mysql://db1?a&b", "$HOME", "~", "shop.*"] { #expect(ShellText.word(text) == "'\(text)'") }
        #expect(ShellText.word("it'\u{301}s") == "'it'\\''\u{301}s'")
    }

    @Test func `a label stays in its line and in its quotes`() {
        #expect(MetricText.label("a\r\n\"\u{301}\\") == "a\r\\n\\\"\u{301}\\\\")
    }

    @Test func `a terminal gets lines, but no commands`() {
        #expect(TerminalText.lines("a\u{1b}[2J\r\n\tü\u{202e}") == "a?[2J?\n\tü?")
    }
}
