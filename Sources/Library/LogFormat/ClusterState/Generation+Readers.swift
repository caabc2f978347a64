import Common

/// What distinguishes the generations for readers. The old and the new cluster may give one GTID or one file number to different things.
extension Generation {
    /// The bytes of "king".
    private static let sourcePrefix: UInt64 = 0x6b69_6e67
    private static let suffixPrefix: [UInt8] = Array("_g".utf8)
    private static let suffixDigits: Int = 12

    /// The empty transaction that the primary commits after the claim. A reader that has it has left the old cluster without any
    /// transaction that this one lacks.
    package var firstTransaction: GTIDSet {
        var set = GTIDSet()
        if let gtid = GTID(source: SourceID(high: Self.sourcePrefix << 32 | time, low: random), number: 1) { set.insert(gtid) }
        return set
    }

    /// Whether a GTID is that of the ``firstTransaction`` of any generation.
    package static func isFirstTransaction(_ gtid: GTID) -> Bool { gtid.source.high >> 32 == sourcePrefix }

    /// The members of a set that are the ``firstTransaction`` of any generation.
    package static func firstTransactions(in gtids: GTIDSet) -> GTIDSet {
        var set = GTIDSet()
        for entry in gtids.entries where entry.source.high >> 32 == sourcePrefix { set.insert(source: entry.source, range: 1...1) }
        return set.intersection(gtids)
    }

    /// The end of the base of its binlog files' names, such as `_g6b40b62de412`. That of a later generation sorts after it.
    var fileSuffix: [UInt8] {
        let digits = Array(String(time << 16 | random & 0xffff, radix: 16).utf8)
        return Self.suffixPrefix + repeatElement(UInt8(ascii: "0"), count: Self.suffixDigits - digits.count) + digits
    }

    /// The base of a file's name without the ``fileSuffix`` of any generation.
    static func removingFileSuffix(from base: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        let suffix = base.suffix(suffixPrefix.count + suffixDigits)
        guard suffix.count == suffixPrefix.count + suffixDigits, suffix.starts(with: suffixPrefix),
            suffix.suffix(suffixDigits).allSatisfy("0123456789abcdef".utf8.contains)
        else { return base }
        return base.dropLast(suffix.count)
    }
}
