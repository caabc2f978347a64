import TestSupport
import Testing
import YAML

@Suite struct YAMLTests {
    @Test(arguments: ["mysql://k@db1:3306?ssl-mode=required", "mysql://k@[::1]:3306", "0123", "on", "~", "5%", "a*", "a#b", "a'b", "1e3"])
    func `a value without quotes is its text`(text: String) throws {
        #expect(
            try YAMLNode(parsing: "a: \(text)\nb:\t\(text)\t# c").withoutLines
                == YAMLNode(parsing: "{a: &v \(YAMLNode.quoted(text)), b: *v}").withoutLines)
        #expect(try YAMLNode(parsing: "a: \(text)").text("a") == text)
    }

    @Test(arguments: [
        "", "*", "%", "a: b", "a #b", " a ", "it's", "\"\\", "a\tb", "a\nb\\\"", "\u{1}\u{7f}\u{85}\u{2028}", "kb1:8707", "é\u{a0}😀", "...",
        "-",
    ])
    func `a quoted text is read back in every place`(text: String) throws {
        let quoted = YAMLNode.quoted(text)
        let root = try YAMLNode(parsing: "a: \(quoted)\nb: [\(quoted), x]\nc: {d: \(quoted)}")
        #expect([root.text("a"), root.list("b")[0].text, root.text("c.d")] == [text, text, text])
    }

    @Test(arguments: ["", "# nothing", "---", "---\n...\n", "\t\n"]) func `a file without values is an empty mapping`(text: String) throws {
        #expect(try YAMLNode(parsing: text).content == .mapping([]))
    }

    @Test(arguments: ["\n", "\r\n", "\r"]) func `a value has the line of its key, and tabs may precede a comment`(end: String) throws {
        let root = try YAMLNode(parsing: ["a: 1", "\t", "\t# b", "c:", "  - d", "  - e", "---"].joined(separator: end))
        #expect(root.at("c").line == 4 && root.list("c").map(\.line) == [5, 6])
    }

    @Test func `a mapping's own keys win over merged ones`() throws {
        let root = try YAMLNode(parsing: "a: &a {x: 1, y: 1}\nb: &b {y: 2, z: 2}\nc: {x: 3, <<: [*a, *b]}")
        #expect(root.texts("c") == ["x": "3", "y": "1", "z": "2"])
    }

    private static let bomb = "a0: &a0 [x, x]\n" + (1...30).map { "a\($0): &a\($0) [*a\($0 - 1), *a\($0 - 1)]\n" }.joined()
    private static let chain = "a0: &a0 []\n" + (1...40).map { "a\($0): &a\($0) [*a\($0 - 1)]\n" }.joined()

    @Test(arguments: [
        ("a: 1\na: hidden", 2, "a is specified twice"), ("a://hidden: 1\na://hidden: 2", 2, "the key is specified twice"),
        ("a: 1\n---\nb: 2", 2, "a second YAML document"), ("a: 1\n[b]: 2", 2, "a key must be a name"), ("a: {<<: b}", 1, "<< must be"),
        ("a: " + String(repeating: "[", count: 100_000), 1, "the value is nested"), (chain, 32, "the value is nested"),
        (bomb, 20, "the aliases expand"), ("a: &a [*a]", 1, "a value cannot begin with *"), ("a: *", 1, "a value that begins with *"),
        ("a: %hidden", 1, "a value cannot begin with %"), ("a: !hidden", 1, "a value cannot begin with !"),
        ("a: - b", 1, "a value that begins with"), ("a:\n-\tb", 2, "a tab"), ("a: [b,\n\tc\n\t]", 3, "a tab"),
        ("a: 'hidden\nb: 1\n", 1, "the quotes are not closed"), ("a: [b\nc: 1\n", 1, "a comma or the closing ]"),
        (#"a: "C:\hidden""#, 1, "unsupported backslash"), ("a: 1\n# \u{1b}", 2, "control characters"),
        ("a:\n\u{a0}\u{a0}b: 1", 2, "the line has a non-breaking"), ("a: 1\nb:\u{a0}2\nc: 3", 2, "the line has a non-breaking"),
        ("a:\u{a0}1\nb: 2", 1, "the line has a non-breaking"), ("a: b\u{a0}", 1, "the line has a non-breaking"),
    ])
    func `a mistake has its line and its cause, and shows no value`(text: String, line: Int, reason: String) throws {
        let problem = try #require(throws: YAMLNode.Problem.self) { try YAMLNode(parsing: text) }
        #expect(problem.line == line && problem.reason.hasPrefix(reason) && !problem.reason.contains("hidden"), "\(problem)")
    }
}
