import Foundation
import MySQLClient
import Testing

/// Compares `docs/reference/servers.md` with the table of requirements.
@Suite struct RequirementPageTests {
    private static let root = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()

    /// The page lists these last, and leaves their consequences to the commands that print the advice.
    private static func isAdvice(_ requirement: Requirement) -> Bool {
        !requirement.refusesNewServers && requirement.levels.values.allSatisfy { $0 == .advice }
    }

    private static func line(of requirement: Requirement) -> String {
        if isAdvice(requirement) {
            let roles: [String] = Requirement.Role.allCases.filter { requirement.levels[$0] != nil }.map { "\($0)" }
            return "| `\(requirement.name)` | \(requirement.wanted) | \(roles.joined(separator: ", ")) |"
        }
        let levels: [String] = Requirement.Role.allCases.map {
            $0 == .primary && requirement.refusesNewServers ? "refused" : requirement.levels[$0]?.rawValue ?? ""
        }
        let cells: [String] = ["`\(requirement.name)`", requirement.wanted] + levels + [requirement.meaning]
        return "| \(cells.joined(separator: " | ")) |"
    }

    @Test func `the manual has the line of each requirement, in the same order, and no other`() throws {
        let page = try String(contentsOf: Self.root.appending(path: "docs/reference/servers.md"), encoding: .utf8)
        let printed: [String] = page.components(separatedBy: "\n").filter { $0.hasPrefix("| `") }
        let ordered: [Requirement] = Requirement.all.filter { !Self.isAdvice($0) } + Requirement.all.filter { Self.isAdvice($0) }
        let wanted: [String] = ordered.map { Self.line(of: $0) }
        let missing: String = wanted.filter { !printed.contains($0) }.joined(separator: "\n")
        try #require(missing.isEmpty, "docs/reference/servers.md lacks these lines:\n\(missing)")
        #expect(printed == wanted)
    }
}
