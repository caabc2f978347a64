import Common
import Synchronization

/// New names of databases from `--rewrite-db 'from->to'`. They apply to the tables of row changes, and to the default database of
/// statements. Names in a statement's text stay unchanged.
///
///     let rewrite = try DatabaseRewrite(parsing: ["shop->shop_copy"])
///     rewrite.newName(of: "shop")   // "shop_copy"
///
/// Each name is replaced once: `a->b` and `b->a` swap two databases. Several threads may use it.
package final class DatabaseRewrite: Sendable {
    package struct ParseError: Error, CustomStringConvertible {
        package let description: String
    }

    /// Bytes of a name with 64 characters, which is the longest that servers accept.
    private static let maxNameByteCount = 192
    private static let arrow = "->"

    private let newNames: [String: String]
    /// The old names in lower case.
    private let foldedNames: Set<String>
    private let found = Mutex(Found())

    private struct Found {
        /// Names that were looked up: those with a new name, and those that differ from one of these only by letter case.
        var databases: Set<String> = []
        /// Old names that are in the text of statements.
        var inStatements: Set<String> = []
    }

    package var isEmpty: Bool { newNames.isEmpty }

    /// Whether a database is only the destination of a rule.
    func isNewName(_ database: String) -> Bool { newNames[database] == nil && newNames.values.contains(database) }

    /// The rules in the form of the option, sorted.
    package var rules: [String] { newNames.map { "\(Self.quoted($0))\(Self.arrow)\(Self.quoted($1))" }.sorted() }

    /// Keeps all names.
    package init() {
        newNames = [:]
        foldedNames = []
    }

    /// Parses rules. Blanks around names are ignored, and a name may be in backticks.
    package init(parsing texts: [String]) throws(ParseError) {
        var names: [String: String] = [:]
        for text in texts {
            var rest = text[...]
            guard let old = Self.takeName(&rest), rest.hasPrefix(Self.arrow) else { throw Self.misfit(text) }
            rest = rest.dropFirst(Self.arrow.count)
            guard let new = Self.takeName(&rest), rest.isEmpty else { throw Self.misfit(text) }
            guard new.utf8.count <= Self.maxNameByteCount else {
                throw ParseError(description: "'\(new)' is too long for a database name")
            }
            guard names[old, default: new] == new else { throw ParseError(description: "`\(old)` has two new names") }
            names[old] = new
        }
        newNames = names
        foldedNames = Set(names.keys.map { $0.lowercased() })
    }

    private static func misfit(_ text: String) -> ParseError { ParseError(description: "'\(text)' is not of the form 'from->to'") }

    /// Reads a name up to the arrow or the end, with the blanks around it; nil if there is none.
    private static func takeName(_ text: inout Substring) -> String? {
        text = text.drop { $0 == " " }
        var name = ""
        // A backtick and an accent after it are one Character.
        if text.unicodeScalars.first == "`" {
            var rest = text.unicodeScalars.dropFirst()
            while true {
                guard let scalar = rest.first else { return nil }
                rest = rest.dropFirst()
                if scalar == "`" {
                    // Two backticks stand for one.
                    guard rest.first == "`" else { break }
                    rest = rest.dropFirst()
                }
                name.unicodeScalars.append(scalar)
            }
            text = Substring(rest).drop { $0 == " " }
        } else {
            let end = text.firstRange(of: arrow)?.lowerBound ?? text.endIndex
            name = String(text[..<end])
            while name.last == " " { name.removeLast() }
            text = text[end...]
        }
        return name.isEmpty ? nil : name
    }

    private static func quoted(_ name: String) -> String {
        let isPlain = !name.contains(arrow) && !name.unicodeScalars.contains("`") && name.first != " "
        return isPlain ? name : SQLText.identifier(name)
    }

    /// The new name of a database; nil if it keeps its name.
    package func newName(of database: String) -> String? {
        let new = newNames[database]
        if new != nil || foldedNames.contains(database.lowercased()) { found.withLock { _ = $0.databases.insert(database) } }
        return new
    }

    /// Old names that were not found, each with a name that was found and differs from it only by letter case, if there is one.
    package var unmet: [(name: String, similar: String?)] {
        let met = found.withLock(\.databases)
        return newNames.keys.filter { !met.contains($0) }.sorted().map { name in
            (name, met.filter { newNames[$0] == nil && $0.lowercased() == name.lowercased() }.min())
        }
    }

    /// An old name that may be a misspelling of a database which no rule has renamed; nil if there is none.
    ///
    /// - Parameter database: its name after the rules were applied.
    package func misspeltRule(for database: String) -> String? {
        guard !isEmpty, !newNames.values.contains(database) else { return nil }
        return newNames.keys.filter { Misspelling($0).mayMean(database) }.min()
    }

    /// Notes for the user after everything was read, one line each.
    package var notes: [String] {
        unmet.map { name, similar in
            "--rewrite-db: no changes were found in the database `\(name)`"
                + (similar.map { ", but there are changes in `\($0)`: names are case-sensitive" } ?? "")
        }
            + found.withLock(\.inStatements).sorted().map {
                "--rewrite-db: statements refer to the database `\($0)` in their text, which is not rewritten"
            }
    }

    // MARK: - Events

    /// A copy of an event whose database has a new name; nil for all other events. Its checksum is still the old one.
    ///
    /// - Parameters: see ``EventDatabase``.
    package func renamed(
        _ event: RawSpan, checksum: ChecksumAlgorithm, tableIDByteCount: Int
    ) throws(CodecError) -> [UInt8]? {
        guard !isEmpty, let database = try EventDatabase(in: event, checksum: checksum, tableIDByteCount: tableIDByteCount),
            let new = newName(of: database.name)
        else { return nil }
        return database.replaced(in: event, by: new)
    }

    /// The first old name that is still in the text of a statement; nil if there is none. A name that may mean something else is returned, too.
    package func oldName(in query: borrowing QueryEvent) -> String? {
        guard !isEmpty else { return nil }
        var found: String?
        var position = 0
        /// Whether the statement names a database, not a table. CREATE DATABASE is an example.
        var isOfDatabase = false
        query.forEachName { name in
            let database = name.database.isEmpty && isOfDatabase ? name.table : name.database
            if found == nil, !database.isEmpty { found = newNames.keys.filter { $0.lowercased() == database.lowercased() }.min() }
            isOfDatabase = isOfDatabase || position < 4 && ["DATABASE", "SCHEMA"].contains(name.table.uppercased())
            position += 1
        }
        return found
    }

    /// Notes a statement that is printed, for ``notes``.
    package func look(at query: borrowing QueryEvent) {
        guard let name = oldName(in: query) else { return }
        found.withLock { _ = $0.inStatements.insert(name) }
    }

    // MARK: - A schema

    /// The schema with the new names of databases. A rule is ignored if the schema already has tables in the new database: the schema is
    /// then from a server with the new names.
    func renamed(_ schema: DatabaseSchema) -> DatabaseSchema {
        let present = Set(schema.tables.map(\.database))
        let names = newNames.filter { !present.contains($0.value) }
        var schema = schema
        for index in schema.tables.indices {
            schema.tables[index].database = names[schema.tables[index].database] ?? schema.tables[index].database
            for place in schema.tables[index].foreignKeys.indices {
                let parent = schema.tables[index].foreignKeys[place].parentDatabase
                schema.tables[index].foreignKeys[place].parentDatabase = names[parent] ?? parent
            }
        }
        return schema
    }
}
