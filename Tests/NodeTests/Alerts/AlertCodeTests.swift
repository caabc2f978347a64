import Foundation
import TestSupport
import Testing

/// Every alert of the manual has a test that causes it.
@Suite struct AlertCodeTests {
    private static let root = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()
        .deletingLastPathComponent()

    /// Sources of tests without comments, and without failures and alerts that a test makes up itself.
    private static func code(of files: [String]) throws -> String {
        let text = try files.map { try String(contentsOf: root.appending(path: "Tests/\($0)"), encoding: .utf8) }.joined(separator: "\n")
        return text.split(separator: "\n").filter { !$0.drop { $0 == " " }.hasPrefix("//") }.joined(separator: "\n")
            .replacing(/(?:retry|refused|blocked|barred|code:)[ (]\s*"\w+"/, with: "")
    }

    @Test(.enabled(if: runsAllTests))
    func `each alert is caused by a test`() throws {
        let page = try String(contentsOf: Self.root.appending(path: "docs/reference/alerts.md"), encoding: .utf8)
        let cells = page.split(separator: "\n").filter { $0.hasPrefix("| `") }.map { $0.split(separator: "|")[0] }
        let column: String = cells.joined(separator: " ")
        let codes = Set(column.matches(of: /`([a-z_]+)`/).map { String($0.output.1) })
        #expect(codes.count > 40)
        let files = try FileManager.default.subpathsOfDirectory(atPath: Self.root.appending(path: "Tests").path(percentEncoded: false))
            .filter { $0.hasSuffix(".swift") }
        let all = try Self.code(of: files)
        // There, a failure has its code without the prefix that the alert has.
        let upstream = try Self.code(of: files.filter { $0.hasPrefix("NodeTests/Upstream/") })
        let missing = codes.filter { code in
            let isTested = code.hasPrefix("upstream_") && upstream.contains("\"\(code.dropFirst("upstream_".count))\"")
            // Some tests compare code and message in one text.
            return !isTested && !all.contains("\"\(code)\"") && !all.contains("\"\(code): ")
        }
        #expect(missing.sorted() == [])
    }
}
