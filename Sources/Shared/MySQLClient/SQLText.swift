/// Text in SQL statements.
package enum SQLText {
    /// A string with quotes. The session must not have the SQL mode NO_BACKSLASH_ESCAPES.
    package static func quoted(_ text: String) -> String { "'\(text.replacing("\\", with: "\\\\").replacing("'", with: "''"))'" }

    /// A name between backticks.
    package static func identifier(_ name: String) -> String { "`\(name.replacing("`", with: "``"))`" }
}
