import Common
import MySQLWire

/// The privileges of the current user, with those of its active roles. They come from `SHOW GRANTS`, because the tables of information_schema leave
/// out roles and partial revokes.
///
///     let grants = try Grants(of: connection)
///     if let statement = grants.statement(for: ["PROCESS"]) { print("run \(statement)") }
package struct Grants: Hashable, Sendable {
    /// As in a GRANT statement.
    package private(set) var account = "the user"
    /// The privileges for everything (no names), a database (one name) or a table (two names).
    private var granted: [[String]: Set<String>] = [:]
    /// The global privileges that do not count in a database.
    private var revoked: [String: Set<String>] = [:]

    /// The privileges for the databases that match a name with `%`.
    private var patterns: [String: Set<String>] = [:]

    private static let all = "ALL PRIVILEGES"

    /// Asks the server.
    package init(of connection: MySQLConnection) throws(ClientError) {
        let rows = try connection.query("SHOW GRANTS")
        self.init(rows.rows.indices.compactMap { rows.text(row: $0, column: 0) })
        // With this setting, % is an ordinary character.
        if !patterns.isEmpty, try connection.query("SHOW VARIABLES LIKE 'partial_revokes'").text(row: 0, column: 1) == "ON" {
            patterns = [:]
        }
    }

    /// - Parameter lines: such as ``GRANT PROCESS, REPLICATION SLAVE ON *.* TO `user`@`host` ``. Lines about roles, routines and proxies are ignored.
    package init(_ lines: [String]) {
        var accounts: [String] = []
        for line in lines.compactMap(GrantLine.init) {
            if line.isRevoke {
                if let database = line.scope.first { revoked[database, default: []].formUnion(line.privileges) }
                continue
            }
            if line.scope.count == 1, line.scope[0].contains("%") { patterns[line.scope[0], default: []].formUnion(line.privileges) }
            // In a grant for a database, a backslash makes `_` an ordinary character.
            let scope = line.scope.count == 1 ? [line.scope[0].replacing("\\", with: "")] : line.scope
            granted[scope, default: []].formUnion(line.privileges)
            accounts.append(line.account)
        }
        // MariaDB lists the grants of roles after those of the user.
        if let first = accounts.first { account = first }
    }

    /// Whether the user has a privilege: globally, for a whole database, or for a whole table of it.
    package func has(_ privilege: String, database: String? = nil, table: String? = nil) -> Bool {
        func includes(_ privileges: Set<String>?) -> Bool { privileges?.isDisjoint(with: [privilege, Self.all]) == false }
        guard let database else { return includes(granted[[]]) }
        if includes(granted[[]]) && !includes(revoked[database]) || includes(granted[[database]]) { return true }
        if let table, includes(granted[[database, table]]) { return true }
        // A server uses only one grant for a database, and releases choose it in different ways.
        let matching = privileges(ofPatternsFor: database)
        return granted[[database]] == nil && !matching.isEmpty && matching.allSatisfy(includes)
    }

    /// Like ``has(_:database:table:)``, but also true if that depends on which of several grants with wildcards the server uses.
    package func mayHave(_ privilege: String, database: String, table: String? = nil) -> Bool {
        has(privilege, database: database, table: table)
            || privileges(ofPatternsFor: database).contains { !$0.isDisjoint(with: [privilege, Self.all]) }
    }

    private func privileges(ofPatternsFor database: String) -> [Set<String>] {
        patterns.filter { Self.matches(database[...], pattern: $0.key[...]) }.map(\.value)
    }

    private static func matches(_ name: Substring, pattern: Substring) -> Bool {
        // The lengths of the beginnings of the name that the pattern has matched so far.
        var ends: Set<Int> = [0]
        let characters = Array(name)
        var rest = pattern
        while let next = rest.popFirst(), let shortest = ends.min() {
            if next == "%" {
                ends = Set(shortest...characters.count)
                continue
            }
            let wanted = next == "\\" ? rest.popFirst() ?? next : next
            ends = Set(ends.filter { $0 < characters.count && (next == "_" || characters[$0] == wanted) }.map { $0 + 1 })
        }
        return ends.contains(characters.count)
    }

    /// Whether the user has a privilege globally, or somewhere outside the server's own databases.
    package func hasAnywhere(_ privilege: String) -> Bool {
        granted.contains { scope, privileges in
            !SQLText.systemDatabases.contains(scope.first ?? "") && !privileges.isDisjoint(with: [privilege, Self.all])
        }
    }

    /// The statement that grants what is missing, globally or in one place; nil if nothing is. It names the database only to take back a revoke.
    package func statement(for wanted: [String], database: String? = nil, table: String? = nil) -> String? {
        let missing = wanted.filter { !has($0, database: database, table: table) }
        guard !missing.isEmpty else { return nil }
        let scope = database.flatMap { revoked[$0] == nil ? nil : SQLText.identifier($0) } ?? "*"
        return "GRANT \(missing.joined(separator: ", ")) ON \(scope).* TO \(account)"
    }

    /// The statement after which information_schema shows the user all tables except the server's own; nil if it shows them already.
    package var statementToSeeAllTables: String? {
        if let statement = statement(for: ["SELECT"]) { return statement }
        // Only MySQL 8.0 and newer has revokes. It shows a table and its columns to a user with any of these privileges.
        let hidden = revoked.keys.filter { database in
            !SQLText.systemDatabases.contains(database)
                && !["SELECT", "INSERT", "UPDATE", "REFERENCES"].contains { has($0, database: database) }
        }
        return hidden.min().flatMap { statement(for: ["SELECT"], database: $0) }
    }
}

/// A line of `SHOW GRANTS` that grants or revokes privileges for everything, a database or a table.
private struct GrantLine {
    var isRevoke: Bool
    /// Without those that are limited to some columns.
    var privileges: Set<String> = []
    var scope: [String] = []
    var account: String

    init?(_ line: String) {
        var rest = line[...]
        isRevoke = rest.skip("REVOKE ")
        guard isRevoke || rest.skip("GRANT ") else { return nil }
        while !rest.skip("ON ") {
            var words: [Substring] = []
            while case let word = rest.prefix(while: { $0.isLetter || $0.isNumber || $0 == "_" }), !word.isEmpty, !rest.hasPrefix("ON ") {
                words.append(word)
                rest = rest.dropFirst(word.count).drop { $0 == " " }
            }
            guard !words.isEmpty else { return nil }
            if rest.skip("(") {
                while rest.takeName() != nil, rest.skip(", ") || rest.skip(",") {}
                guard rest.skip(")") else { return nil }
            } else {
                privileges.insert(words.joined(separator: " "))
            }
            rest = rest.drop { $0 == "," || $0 == " " }
        }
        for separator in [".", isRevoke ? " FROM " : " TO "] {
            if !rest.skip("*") {
                guard let name = rest.takeName() else { return nil }
                scope.append(name)
            }
            guard rest.skip(separator) else { return nil }
        }
        // What follows the account may contain the hash of its password.
        let start = rest
        if rest.takeName() != nil, rest.skip("@") { _ = rest.takeName() }
        account = String(start[..<rest.startIndex])
    }
}

extension Substring {
    /// Removes a text from the beginning, and returns whether it was there.
    fileprivate mutating func skip(_ text: String) -> Bool {
        guard hasPrefix(text) else { return false }
        removeFirst(text.count)
        return true
    }

    /// Removes a name from the beginning. Its quotes depend on the release, on sql_mode and on sql_quote_show_create.
    fileprivate mutating func takeName() -> String? {
        guard let quote = first, "`\"'".contains(quote) else {
            let name = prefix { !" .,()@".contains($0) }
            removeFirst(name.count)
            return name.isEmpty ? nil : String(name)
        }
        removeFirst()
        var name = ""
        while let character = popFirst() {
            if character == quote, !skip(String(quote)) { return name }
            name.append(character)
        }
        return nil
    }
}
