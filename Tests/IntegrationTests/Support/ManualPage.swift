import Foundation

/// The pages in `docs`.
enum ManualPage {
    /// The first indented code block of a page that has this text, without its indentation.
    ///
    /// - Parameter page: its folder and name, without `.md`.
    static func block(with text: String, in page: String) throws -> String {
        let content = try String(contentsOfFile: "\(Repository.root)/docs/\(page).md", encoding: .utf8)
        guard let block = content.matches(of: /\n(?:\n+    .*)+/).map(\.output).first(where: { $0.contains(text) }) else {
            throw CommandFailed(description: "docs/\(page).md has no code with \(text)")
        }
        return block.replacing("\n    ", with: "\n").drop(while: \.isNewline) + "\n"
    }
}
