import Common

extension SQLParser {
    /// Reads the rest of a statement that begins with SHOW.
    mutating func show() throws(SQLError) -> SQLShow {
        let subject = try showSubject()
        let (like, filter) = try selection()
        return SQLShow(subject: subject, like: like.map { .literal(.text($0)) }, filter: filter)
    }

    /// Reads LIKE or WHERE, if one follows.
    mutating func selection() throws(SQLError) -> (like: String?, filter: SQLExpression?) {
        if skip(.where) { return (nil, try expression()) }
        guard skip(.like) else { return (nil, nil) }
        guard case .string(let pattern) = current.kind else { throw syntaxError }
        advance()
        return (pattern, nil)
    }

    private mutating func showSubject() throws(SQLError) -> SQLShow.Subject {
        switch current.keyword {
        case .global, .session, .local:
            let scope: SQLVariableScope = current.keyword == .global ? .global : .session
            advance()
            if skip(.status) { return .status(scope) }
            try require(.variables)
            return .variables(scope)
        case .variables: return take(.variables(.session))
        case .status: return take(.status(.session))
        case .master, .binary: return try showBinaryLog()
        case .slave, .replica, .all: return try showReplica()
        case .replicas: return take(.replicas(isOldName: false))
        case .processlist: return take(.processList)
        case .full where tokens[min(at + 1, tokens.count - 1)].keyword == .processlist:
            advance()
            return take(.processList)
        case .databases, .schemas: return take(.databases)
        case .collation: return take(.collations)
        case .charset: return take(.characterSets)
        case .character where tokens[min(at + 1, tokens.count - 1)].keyword == .set:
            advance()
            return take(.characterSets)
        case .warnings, .errors:
            advance()
            if skip(.limit) { skipToEnd() }
            return .warnings
        case .grants: return try showGrants()
        default: return try unsupportedShow()
        }
    }

    private mutating func take(_ subject: SQLShow.Subject) -> SQLShow.Subject {
        advance()
        return subject
    }

    private mutating func showBinaryLog() throws(SQLError) -> SQLShow.Subject {
        let isMaster = current.keyword == .master
        advance()
        if skip(.logs) { return .binaryLogs }
        if !isMaster { try require(.log) }
        try require(.status)
        return .binaryLogStatus
    }

    private mutating func showReplica() throws(SQLError) -> SQLShow.Subject {
        if skip(.all) {  // MariaDB
            guard skip(.slaves) || skip(.replicas) else { throw syntaxError }
            try require(.status)
            return .replicaStatus(isOldName: true)
        }
        let isOldName = current.keyword == .slave
        advance()
        if skip(.hosts) { return .replicas(isOldName: isOldName) }
        try require(.status)
        skip(.nonblocking)
        if skip(.for) {
            try require(.channel)
            _ = try nameOrString()
        }
        return .replicaStatus(isOldName: isOldName)
    }

    private mutating func showGrants() throws(SQLError) -> SQLShow.Subject {
        advance()
        guard skip(.for) else { return .grants }
        if skip(.current_user) {
            if skip(.openParenthesis) { try require(.closeParenthesis) }
            return .grants
        }
        skipToEnd()
        return .unsupported("GRANTS for another user")
    }

    /// Second words of the other SHOW statements.
    private static let otherSubjects: Set<String> = [
        "authors", "binlog", "client_statistics", "columns", "contributors", "count", "create", "engine", "engines", "events",
        "explain", "extended", "fields", "full", "function", "index", "indexes", "keys", "library", "locales", "open", "package",
        "parse_tree", "plugins", "privileges", "procedure", "profile", "profiles", "relaylog", "storage", "table", "tables",
        "triggers", "user_statistics",
    ]

    private mutating func unsupportedShow() throws(SQLError) -> SQLShow.Subject {
        guard case .word(let word, _) = current.kind, Self.otherSubjects.contains(word.lowercased()) else { throw syntaxError }
        advance()
        if word.lowercased() == "engines" { return .engines }
        var words = word.uppercased()
        if case .word(let second, _) = current.kind { words += " " + second.uppercased() }
        if words == "BINLOG EVENTS", tokens[min(at + 1, tokens.count - 1)].keyword == .limit,
            tokens[min(at + 2, tokens.count - 1)].kind == .integer(1), tokens[min(at + 3, tokens.count - 1)].kind != .symbol(.comma)
        {
            at += 3
            return .firstBinlogEvent
        }
        skipToEnd()
        return .unsupported(words)
    }
}
