import ClusterAPI
import Foundation
import LogFormat
import Testing

/// Compares the pages in `docs` with the sources.
///
/// It reads the sources as text, because there is no list of all metrics and variables that a program could ask for.
@Suite struct DocumentationTests {
    private static let root = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()

    private static func read(_ path: String) throws -> String { try String(contentsOf: root.appending(path: path), encoding: .utf8) }

    private static func files(in folder: String, suffix: String) throws -> [String] {
        try FileManager.default.subpathsOfDirectory(atPath: root.appending(path: folder).path(percentEncoded: false))
            .filter { $0.hasSuffix(suffix) }.map { "\(folder)/\($0)" }
    }

    /// All Swift code of a folder, without the lines that are comments.
    private static func code(in folder: String) throws -> String {
        try files(in: folder, suffix: ".swift").map(read).joined(separator: "\n").split(separator: "\n")
            .filter { !$0.drop { $0 == " " }.hasPrefix("//") }.joined(separator: "\n")
    }

    /// What the first group of a regular expression matches.
    private static func matches(_ pattern: String, in text: String) throws -> Set<String> {
        let text = NSString(string: text)
        let found = try NSRegularExpression(pattern: pattern).matches(in: text as String, range: NSRange(location: 0, length: text.length))
        return Set(found.map { text.substring(with: $0.range(at: 1)) })
    }

    /// The names that a page does not have.
    private static func missing(_ names: Set<String>, in page: String) throws -> [String] {
        let text = try read(page)
        return names.filter { !text.contains("`\($0)`") }.sorted()
    }

    private static func metrics() throws -> Set<String> {
        try matches(#"(?:gauge|counter|histogram)\(\s*"(\w+_\w+)""#, in: code(in: "Sources"))
    }

    @Test func `the reference has every metric, and no other`() throws {
        #expect(try Self.matches(#"`((?:kingbus|process)_\w+)`"#, in: Self.read("docs/reference/metrics.md")) == Self.metrics())
    }

    @Test func `the reference has every error code with its meaning, and no other`() throws {
        let sections = try Self.read("docs/reference/http-api.md").components(separatedBy: "\n## ")
        let table = sections.first { $0.hasPrefix("Error codes") } ?? ""
        let source = try Self.read("Sources/Shared/ClusterAPI/Bodies/APIErrorCode.swift")
        let rows: [String] = try APIErrorCode.allCases.map { code in
            let meaning = try Self.matches(#"/// (.*)\n +case \#(code)\b"#, in: source).first ?? ""
            return "| `\(code.rawValue)` | \(meaning) |"
        }
        let printed = try Self.matches(#"\n(\| `.*)"#, in: table)
        #expect(printed.symmetricDifference(rows).sorted() == [])
    }

    @Test(arguments: ["packaging/prometheus/kingbus.rules.yml", "packaging/grafana/kingbus.json"])
    func `rules and dashboard use metrics that exist`(file: String) throws {
        let metrics = try Self.metrics()
        let used = try Self.matches(#"\b((?:kingbus|process)_\w+)"#, in: Self.read(file))
        #expect(used.count > 1)
        // A histogram has three kinds of samples.
        let unknown = used.filter { name in
            !metrics.contains(name)
                && !["_bucket", "_sum", "_count"].contains { name.hasSuffix($0) && metrics.contains(String(name.dropLast($0.count))) }
        }
        // That one is a label.
        #expect(unknown.filter { $0 != "kingbus_cluster" }.sorted() == [])
    }

    @Test func `each rule of Prometheus has a section for operators, and no section is left over`() throws {
        let rules = try Self.read("packaging/prometheus/kingbus.rules.yml")
        let names = try Self.matches(#"- alert: (\w+)"#, in: rules)
        #expect(try Self.matches(#"\n## (Kingbus\w+)\n"#, in: Self.read("docs/reference/prometheus-rules.md")) == names)
        #expect(try Self.matches(#"runbook: docs/reference/prometheus-rules\.md#(\w+)"#, in: rules) == Set(names.map { $0.lowercased() }))
    }

    @Test func `the pages for operators have every alert`() throws {
        #expect(try Self.missing(Set(AlertCode.allCases.map(\.rawValue)), in: "docs/reference/alerts.md") == [])
    }

    @Test(arguments: [("Sources", "docs/reference/configuration.md"), ("Tests", "docs/internals/developing.md")])
    func `every environment variable is described`(folder: String, page: String) throws {
        let variables = try Self.matches(#"(?:getenv\(|environment\[)"([A-Z_]+)""#, in: Self.code(in: folder))
        let forTests = ["KINGBUS_TEST_STALL", "KINGBUS_TEST_LAST_STEP", "KINGBUS_TEST_CURSOR_MS"]
        #expect(try Self.missing(variables.subtracting(["TMPDIR"] + forTests), in: page) == [])
    }

    @Test func `every type that a page names exists`() throws {
        let code = try Self.code(in: "Sources") + Self.code(in: "Tests")
        let files = try Self.files(in: "Sources", suffix: "") + Self.files(in: "Tests", suffix: "")
        let known = try Self.matches(#"(?:struct|class|enum|actor|protocol|typealias) ([A-Z]\w+)"#, in: code)
            .union(files.map { URL(filePath: $0).deletingPathExtension().lastPathComponent })
        for page in try Self.files(in: "docs", suffix: ".md") {
            let names = try Self.matches(#"`([A-Z][A-Za-z]*[a-z][A-Za-z]*)(?:\.\w+(?:\(\))?)?`"#, in: Self.read(page))
            #expect(names.subtracting(known).sorted() == [], "\(page)")
        }
    }

    @Test func `every link between pages leads to a heading that exists`() throws {
        let front = ["README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md"]
        for page in try Self.files(in: "docs", suffix: ".md") + front {
            for link in try Self.matches(#"\]\(((?!https?:)[^)\s]*(?:\.md|#)[^)\s]*)\)"#, in: Self.read(page)) {
                let parts = link.split(separator: "#", omittingEmptySubsequences: false)
                let folder = page.split(separator: "/").dropLast()
                let path: String = parts[0].isEmpty ? page : (Array(folder) + [parts[0]]).joined(separator: "/")
                let text = try #require(try? Self.read(path), "\(page) links to \(link)")
                let headings = text.split(separator: "\n").filter { $0.hasPrefix("#") }.map(Self.anchor)
                #expect(parts.count == 1 || headings.contains(String(parts[1])), "\(page) links to \(link)")
            }
        }
    }

    @Test func `the index has each page of the folders, and no two of them have the same name`() throws {
        let pages: [String] = try ["guides", "reference", "internals"].flatMap { try Self.files(in: "docs/\($0)", suffix: ".md") }
        let linked: [String] = try Self.matches(#"\]\((\w+/[\w-]+\.md)\)"#, in: Self.read("docs/README.md")).map { "docs/\($0)" }
        #expect(Set(pages).symmetricDifference(linked).sorted() == [])
        // The messages of the programs name a page without its folder.
        let names: [String] = pages.map { URL(filePath: $0).lastPathComponent }
        #expect(Set(names).count == names.count)
    }

    @Test(arguments: ["Sources", "packaging"]) func `every page that a program or a package names exists`(folder: String) throws {
        for file in try Self.files(in: folder, suffix: "") {
            guard let text = try? Self.read(file), text.contains("docs/") else { continue }
            for page in try Self.matches(#"\b(docs/[\w/-]+\.md)"#, in: text) { #expect((try? Self.read(page)) != nil, "\(file): \(page)") }
        }
    }

    @Test func `a guide has at most 1500 words`() throws {
        for page in try Self.files(in: "docs/guides", suffix: ".md") {
            let words: Int = try Self.read(page).split(whereSeparator: \.isWhitespace).count
            #expect(words <= 1500, "\(page)")
        }
    }

    @Test func `each alert about commits that stop or can be lost links to its entry in the runbook`() throws {
        let rules = try Self.read("packaging/prometheus/kingbus.rules.yml")
        let lists = try Self.matches(#"alert: Kingbus(?:CannotWrite|CommitsAtRisk)\n.*code=~"([\w|]+)""#, in: rules)
        #expect(lists.count == 2)
        var codes: [String] = [
            "no_leader", "no_standby", "member_unreachable", "disk_space", "disk_too_small", "disk_stalled", "large_transaction",
            "no_candidate", "failover_paused", "primary_isolated", "primary_purged", "server_settings",
        ]
        codes += lists.flatMap { $0.components(separatedBy: "|") }
        // After these, Kingbus goes on reading.
        let harmless: Set<String> = ["upstream_candidate_ahead", "upstream_candidate_waits", "upstream_cut_off", "upstream_moved"]
        codes += AlertCode.allCases.map(\.rawValue).filter { $0.hasPrefix("upstream_") && !harmless.contains($0) }
        let cells = try Self.matches(#"\n\|([^|\n]+)\|.*/runbook[\w-]*\.md#"#, in: Self.read("docs/reference/alerts.md"))
        let linked: String = cells.joined(separator: " ")
        let unlinked: [String] = codes.filter { !linked.contains("`\($0)`") }
        #expect(unlinked == [])
    }

    @Test(arguments: ["NoLeader", "NotReading", "CannotWrite", "CommitsAtRisk", "DiskFillsUp"])
    func `each rule about such commits links to the runbook`(rule: String) throws {
        let sections = try Self.read("docs/reference/prometheus-rules.md").components(separatedBy: "\n## Kingbus")
        let section: String = sections.first { $0.hasPrefix("\(rule)\n") } ?? ""
        #expect(section.contains("](../guides/runbook"))
    }

    /// How web pages of a repository name a heading.
    private static func anchor(_ heading: Substring) -> String {
        heading.drop { $0 == "#" || $0 == " " }.lowercased().replacing(" ", with: "-").filter {
            $0.isLetter || $0.isNumber || "-_".contains($0)
        }
    }
}
