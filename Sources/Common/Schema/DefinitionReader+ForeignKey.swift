extension DefinitionReader {
    /// `FOREIGN KEY (…) REFERENCES …`, up to what follows its actions.
    mutating func foreignKey(named name: String) throws(SQLError) -> ForeignKey {
        var key = ForeignKey(name: name)
        while token.kind != .end, !isSymbol(.openParenthesis), !isSymbol(.comma) { try advance() }
        key.columns = try names()
        guard isWord("references") else { throw unexpected("expected REFERENCES in a foreign key") }
        try reference(of: &key)
        return key
    }

    /// `REFERENCES parent (…) ON DELETE … ON UPDATE …`.
    mutating func reference(of key: inout ForeignKey) throws(SQLError) {
        try advance()
        guard let first = name else { throw unexpected("expected the parent table of a foreign key") }
        key.parentTable = first
        try advance()
        if isSymbol(.dot) {
            try advance()
            guard let second = name else { throw unexpected("expected the parent table of a foreign key") }
            (key.parentDatabase, key.parentTable) = (first, second)
            try advance()
        }
        if isSymbol(.openParenthesis) { key.parentColumns = try names() }
        while isWord("on") || isWord("match") {
            let isMatch = isWord("match")
            try advance()
            let isDelete = isWord("delete")
            try advance()
            if isMatch { continue }
            guard case .word(let word, _) = token.kind else { throw unexpected("expected a foreign key action") }
            var text = word.uppercased()
            try advance()
            if text == "SET" || text == "NO", case .word(let second, _) = token.kind {
                text += " \(second.uppercased())"
                try advance()
            }
            guard let action = ForeignKey.Action(rawValue: text) else { throw unexpected("unknown foreign key action \(text)") }
            if isDelete { key.onDelete = action } else { key.onUpdate = action }
        }
    }
}
