import Common
import Foundation
import Logging
import Testing

@testable import NodeBase
@testable import kingbus_node

@Suite struct OptionTests {
    @Test(arguments: [
        ("512", 512 as UInt64), ("1KiB", 1024), ("64MiB", 64 << 20), ("1GiB", 1 << 30), ("2TiB", 2 << 40), ("1kb", 1000),
        ("3MB", 3_000_000),
        ("1gb", 1_000_000_000), ("7B", 7), ("0", 0),
    ])
    func `sizes are read`(text: String, bytes: UInt64) throws {
        #expect(try Quantities.bytes(text, option: "x") == bytes)
    }

    @Test(arguments: ["", "MiB", "-1", "1,5GiB", "1.5", "99999999999TiB", "18446744073709551616", "x", "1QiB"])
    func `the error for a wrong size names its option`(text: String) {
        let error = #expect(throws: NodeError.self) { try Quantities.bytes(text, option: "segment-size") }
        #expect(error?.exitCode == 64)
        #expect(error?.description.contains("--segment-size") == true)
    }

    @Test(arguments: [
        ("100ms", 100_000_000 as Int64), ("5s", 5_000_000_000), ("2m", 120_000_000_000), ("1h", 3_600_000_000_000),
        ("7d", 604_800_000_000_000), ("9us", 9000),
    ])
    func `durations are read`(text: String, nanoseconds: Int64) throws {
        #expect(try Quantities.nanoseconds(text, option: "x") == nanoseconds)
    }

    @Test(arguments: ["", "5", "-1s", "1,5s", "s", "9999999999999d"]) func `a wrong duration is refused`(text: String) {
        #expect(throws: NodeError.self) { try Quantities.nanoseconds(text, option: "x") }
    }

    @Test func `free space is a share or a size`() throws {
        #expect(try MinimumFree(parsing: "5%").bytes(of: 1000) == 50)
        #expect(try MinimumFree(parsing: "0%").bytes(of: 1000) == 0)
        #expect(try MinimumFree(parsing: "10GiB").bytes(of: 1000) == 10 << 30)
        for text in ["100%", "%", "-1%", "x", ""] { #expect(throws: NodeError.self) { try MinimumFree(parsing: text) } }
    }

    private func withFile(_ text: String, _ body: (String) throws -> Void) throws {
        let path = FileManager.default.temporaryDirectory.appending(path: "kingbus-options-\(UInt32.random(in: .min ... .max)).yaml").path
        try text.write(toFile: path, atomically: false, encoding: .utf8)
        defer { try? FileManager.default.removeItem(atPath: path) }
        try body(path)
    }

    @Test func `the environment overrides the file`() throws {
        try withFile("name: f\ndata-dir: /f\nupstream: [mysql://a@x, mysql://b@y]\ninsecure: yes\n") { path in
            let sources = try OptionSources(
                environment: ["KINGBUS_DATA_DIR": "/e", "KINGBUS_NAME": ""], path: path,
                known: ["name", "data-dir", "upstream", "insecure", "mysql-require-tls"])
            #expect(sources.value("data-dir") == "/e")
            #expect(sources.value("name") == "f")
            #expect(sources.values("upstream") == ["mysql://a@x", "mysql://b@y"])
            let isInsecure = try sources.flag("insecure")
            #expect(isInsecure)
            let isRequired = try sources.flag("mysql-require-tls")
            #expect(!isRequired)
        }
        let sources = try OptionSources(environment: ["KINGBUS_UPSTREAM": "mysql://a@x,mysql://b@y"], path: nil, known: [])
        #expect(sources.values("upstream") == ["mysql://a@x", "mysql://b@y"])
    }

    @Test(arguments: ["? *a\n: 1", "? [*a]\n: 1", "data-dir: {*a : 1}", "data-dir: [*a: 1]"])
    func `an alias in a key is refused`(text: String) throws {
        try withFile("name: &a [x]\n\(text)\n") { path in
            let error = #expect(throws: NodeError.self) { try OptionSources(environment: [:], path: path, known: ["name", "data-dir"]) }
            #expect(error?.description.contains("a YAML alias") == true)
        }
    }

    @Test func `an alias can be a value`() throws {
        try withFile("name: &a '*x: y'\ndata-dir: *a\n") { path in
            let sources = try OptionSources(environment: [:], path: path, known: ["name", "data-dir"])
            #expect(sources.value("data-dir") == "*x: y")
        }
    }

    @Test(arguments: [("0123", "0123"), ("~", "~"), ("", ""), ("!!str on", "on"), ("!own x", "x"), (">-\n  a\n  b", "a b"), ("“a”", "“a”")])
    func `a value is its text`(written: String, value: String) throws {
        try withFile("name: \(written)\n") { path in
            let sources = try OptionSources(environment: [:], path: path, known: ["name"])
            #expect(sources.value("name") == value)
        }
    }

    @Test func `only the upstream can have several values`() throws {
        try withFile("name: [n1]\nupstream: [mysql://a@x, mysql://b@y]\n") { path in
            let sources = try OptionSources(environment: [:], path: path, known: ["name", "upstream"])
            #expect(sources.value("name") == "n1" && sources.values("upstream").count == 2)
        }
        try withFile("name: [n1, n2]\n") { path in
            let error = #expect(throws: NodeError.self) { try OptionSources(environment: [:], path: path, known: ["name"]) }
            #expect(error?.exitCode == 64 && error?.description.hasPrefix("name in ") == true)
        }
    }

    @Test(arguments: ["nmae: n1\n", "- a\n- b\n", "name: {a: b}\n", "name: [\n", "just words"])
    func `a file with other content is refused`(text: String) throws {
        try withFile(text) { path in
            let error = #expect(throws: NodeError.self) { try OptionSources(environment: [:], path: path, known: ["name"]) }
            #expect(error?.description.contains(path) == true)
        }
    }

    @Test func `an empty file holds no options, and a missing one is an error`() throws {
        try withFile("# nothing\n") { path in
            let sources = try OptionSources(environment: [:], path: path, known: ["name"])
            #expect(sources.value("name") == nil)
        }
        #expect(throws: NodeError.self) { try OptionSources(environment: [:], path: "/nowhere/x.yaml", known: []) }
    }

    @Test func `a flag must be true or false`() throws {
        let sources = try OptionSources(environment: ["KINGBUS_INSECURE": "perhaps"], path: nil, known: [])
        #expect(throws: NodeError.self) { try sources.flag("insecure") }
    }
}

@Suite struct LineLogHandlerTests {
    @Test func `a text line has the time, the level, the message and the details`() throws {
        let line = LineLogHandler.line(.warning, "a\nb", ["hint": "do it", "code": "x"], as: .text)
        #expect(line.wholeMatch(of: /\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z warning a\\nb code=x hint="do it"/) != nil, "\(line)")
    }

    @Test func `a character that changes the direction of text is escaped in both formats`() {
        #expect(LineLogHandler.line(.info, "a\u{202e}b", ["user": "c\u{2066}"], as: .text).hasSuffix(#" a\u{202e}b user="c\u{2066}""#))
        #expect(LineLogHandler.line(.info, "a\u{202e}b\u{9b}", [:], as: .json).contains(#""a\u202eb\u009b""#))
    }

    @Test func `a JSON line is one object, and does not contain a secret`() throws {
        struct Line: Decodable, Equatable {
            var time, level, message: String
            var metadata: [String: String]
        }
        let password = SecretBytes(Array("hunter2".utf8))
        let details = ["url": "mysql://r@db1/\"\n", "password": "\(password)"]
        let text = LineLogHandler.line(.notice, "ä\r\n{}", details, as: .json)
        #expect(!text.contains { $0.isNewline } && !text.contains("hunter2"))
        let line = try JSONDecoder().decode(Line.self, from: Data(text.utf8))
        #expect(line == Line(time: line.time, level: "notice", message: "ä\r\n{}", metadata: details))
        #expect(line.time.hasSuffix("Z"))
    }

    @Test(arguments: [
        ("plain", "plain"), ("", "\"\""), ("a b", "\"a b\""), ("a\"\\", "\"a\\\"\\\\\""), ("x\r\nfaked info", "\"x\\r\\nfaked info\""),
        ("\u{1b}[2J", "\"\\u{1b}[2J\""), ("a\u{2028}b\u{85}", "\"a\\u{2028}b\\u{85}\""), ("\t", "\"\\t\""),
    ])
    func `a detail stays on its line, whatever text a client has sent`(text: String, expected: String) {
        #expect(LineLogHandler.quoted(text) == expected)
    }

    @Test func `a message stays on its line`() {
        #expect(TerminalText.escaped("the upstream says: no\r\nway \u{1b}[0m") == "the upstream says: no\\r\\nway \\u{1b}[0m")
        #expect(TerminalText.escaped("ä \"quoted\" \\ word") == "ä \"quoted\" \\ word")
    }

    @Test(arguments: [
        ("abcde", 5, "abcde"), ("abcdef", 5, "ab…"), ("aüü", 4, "a…"), ("\n\n", 4, "\\n\\n"), ("ab\u{1b}cd", 9, "ab…"), ("", 5, ""),
    ])
    func `a text that is too long is cut between characters and escapes`(text: String, maxBytes: Int, expected: String) {
        #expect(TerminalText.escaped(text, upTo: maxBytes) == expected)
    }
}
