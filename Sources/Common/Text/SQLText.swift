/// Names and strings in SQL statements. The values of rows are written by `ByteSink`.
package enum SQLText {
    /// The databases that belong to the server, and not to its users.
    package static let systemDatabases: [String] = ["mysql", "sys", "performance_schema", "information_schema"]

    /// A string with quotes. The session must use UTF-8, and must not have the SQL mode NO_BACKSLASH_ESCAPES.
    package static func quoted(_ text: String) -> String { "'\(text.escaping(["\\": "\\\\", "'": "''"]))'" }

    /// Strings with quotes and commas, for `IN (…)`.
    package static func list(_ texts: [String]) -> String { texts.map(quoted).joined(separator: ", ") }

    /// A name between backticks.
    package static func identifier(_ name: String) -> String { "`\(name.escaping(["`": "``"]))`" }

    /// The name that is meant by the text between two backticks.
    package static func name(betweenBackticks text: String) -> String { text.replacingBytes(of: "``", with: "`") }
}
