/// The ``BaseLetters`` that characters may have in a collation whose rules are not known. They show which texts are near matches.
struct Readings: Sendable {
    static let common: Readings = Readings([BaseLetters.otherTable])
    /// For latin2, latin7 and cp1257, whose collations treat unrelated letters as equal.
    static let eastern: Readings = Readings([BaseLetters.otherTable, BaseLetters.easternTable])
    /// For utf8mb4_hu_0900_ai_ci and _as_cs, in which a doubled digraph equals its short spelling: `cscs` is `ccs`.
    /// `ds` is what remains of `dzs` without its `z`.
    static let hungarian: Readings = Readings([BaseLetters.otherTable], digraphs: ["cs", "dz", "ds", "gy", "ly", "ny", "sz", "ty", "zs"])
    private static let replacementCharacter: UInt32 = 0xFFFD

    /// For each character, its letters in collations that differ from MySQL's default.
    private let others: [UInt32: [[UInt32]]]
    /// The pairs of letters that are doubled by repeating the first one.
    private let digraphs: Set<[UInt32]>

    private init(_ tables: [String], digraphs: [String] = []) {
        self.digraphs = Set(digraphs.map { $0.unicodeScalars.map(\.value) })
        others = Dictionary(tables.flatMap(BaseLetters.entries).map { ($0, [$1]) }, uniquingKeysWith: +)
    }

    /// The letters that a character may have in any collation: `u`, `ue` or `y` for `ü`.
    func readings(of character: UInt32) -> [[UInt32]] {
        // Older collations treat all characters beyond U+FFFF as equal.
        [BaseLetters.of(character)] + (others[character] ?? []) + (character > 0xFFFF ? [BaseLetters.of(Self.replacementCharacter)] : [])
    }

    /// Whether some collation may treat two characters as equal.
    func mayBeEqual(_ first: UInt32, _ second: UInt32) -> Bool {
        if first.isPrintableASCII, second.isPrintableASCII { return first.lowercasedASCII == second.lowercasedASCII }
        return readings(of: first).contains(where: readings(of: second).contains)
    }

    /// Whether some collation may treat two texts as equal.
    func mayBeEqual(_ first: UnsafeRawBufferPointer, _ second: UnsafeRawBufferPointer) -> Bool {
        if mayHaveSameLetters(first, second) { return true }
        guard let one = withoutDigraphs(first), let other = withoutDigraphs(second) else { return false }
        return one.withUnsafeBytes { one in other.withUnsafeBytes { mayHaveSameLetters(one, $0) } }
    }

    /// A text in which each digraph is reduced to its first letter, so that both spellings of a doubled one are equal. Nil if the
    /// collation has no digraphs.
    func withoutDigraphs(_ text: UnsafeRawBufferPointer) -> [UInt8]? {
        guard !digraphs.isEmpty else { return nil }
        var kept: [UInt8] = []
        for byte in text where !digraphs.contains([kept.last ?? 0, byte].map { UInt32($0).lowercasedASCII }) { kept.append(byte) }
        return kept
    }

    private func mayHaveSameLetters(_ first: UnsafeRawBufferPointer, _ second: UnsafeRawBufferPointer) -> Bool {
        var (left, right) = (CodePoints(first), CodePoints(second))
        while true {
            let rest = (left, right)
            let (one, other) = (left.next(), right.next())
            if one == nil, other == nil { return true }
            if one?.lowercasedASCII == other?.lowercasedASCII { continue }
            // Most texts are told apart here, without a search.
            if isPlain(one), isPlain(other), one != nil && other != nil || (one ?? other) != .space { return false }
            return canAlign(rest.0, rest.1)
        }
    }

    /// Whether a character is the same single letter in all collations, or is the end of the text.
    private func isPlain(_ character: UInt32?) -> Bool {
        guard let character, !character.isPrintableASCII else { return true }
        return character <= 0xFFFF && others[character] == nil && BaseLetters.replacement(of: character) == nil
    }

    /// How far two texts are read, and the letters that one of them is ahead by.
    private struct Alignment: Hashable {
        var offsets: [Int]
        var surplus: [UInt32] = []
        /// The text with the surplus: 0 or 1.
        var ahead: Int = 0
    }

    /// Whether some readings of their characters give two texts the same letters. A text that has ended goes on with spaces.
    private func canAlign(_ first: CodePoints, _ second: CodePoints) -> Bool {
        let texts = [first, second]
        var open = [Alignment(offsets: texts.map(\.offset))]
        var seen: Set<Alignment> = []
        while let state = open.popLast() {
            let hasEnded = texts.indices.map { state.offsets[$0] == texts[$0].bytes.count }
            if state.surplus.isEmpty, hasEnded == [true, true] { return true }
            let side = state.surplus.isEmpty ? hasEnded[0] ? 1 : 0 : 1 - state.ahead
            var text = texts[side]
            text.offset = state.offsets[side]
            for letters in text.next().map(readings) ?? [[.space]] where zip(letters, state.surplus).allSatisfy({ $0 == $1 }) {
                var next = state
                next.offsets[side] = text.offset
                next.surplus = Array(state.surplus.dropFirst(letters.count) + letters.dropFirst(state.surplus.count))
                if letters.count > state.surplus.count { next.ahead = side }
                if seen.insert(next).inserted { open.append(next) }
            }
        }
        return false
    }
}
