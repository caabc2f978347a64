import Foundation

/// The pages in `docs`.
enum ManualPage {
    /// The first indented code block of a page that has this text, without its indentation.
    ///
    /// - Parameter page: its folder and name, without `.md`.
    static func block(with text: String, in page: String) throws -> String {
        let content = try Self.content(of: page)
        guard let block = content.matches(of: /\n(?:\n+    .*)+/).map(\.output).first(where: { $0.contains(text) }) else {
            throw CommandFailed(description: "docs/\(page).md has no code with \(text)")
        }
        return block.replacing("\n    ", with: "\n").drop(while: \.isNewline) + "\n"
    }

    /// The lines of a page's indented code blocks. Blocks between fences are samples of the output.
    ///
    /// - Parameter heading: that of the only section to read; nil for the whole page.
    static func code(in page: String, under heading: String? = nil) throws -> [String] {
        var (isFenced, isWanted) = (false, heading == nil)
        var lines: [String] = []
        for line in try content(of: page).split(separator: "\n") {
            if line.hasPrefix("```") { isFenced.toggle() }
            if isFenced { continue }
            if let heading, line.hasPrefix("#") { isWanted = line == "## \(heading)" }
            if isWanted, line.hasPrefix("    ") { lines.append(String(line.dropFirst(4))) }
        }
        guard !lines.isEmpty else { throw CommandFailed(description: "docs/\(page).md has no code under \(heading ?? "any heading")") }
        return lines
    }

    private static func content(of page: String) throws -> String {
        try String(contentsOfFile: "\(Repository.root)/docs/\(page).md", encoding: .utf8)
    }
}
