/// The identity of a cluster member. It depends on the member's name and on its data directory.
///
///     let id = MemberID(name: "n1", incarnation: randomNumberMadeWithTheDataDirectory)
///
/// A member whose data directory was emptied has lost its vote and its log. With its old identity, it could vote twice in one term, or complete a
/// quorum that no longer has an acknowledged entry. With a new `MemberID`, it does not belong to the cluster until the leader adds it.
package struct MemberID: RawRepresentable, Hashable, Comparable, Sendable {
    /// Never 0.
    package let rawValue: UInt64

    /// - Returns: nil for 0, which means "no member" in files and messages.
    package init?(rawValue: UInt64) {
        guard rawValue != 0 else { return nil }
        self.rawValue = rawValue
    }

    /// The identity of the member `name` whose data directory has the random number `incarnation`: FNV-1a over the name's UTF-8 and the incarnation's
    /// bytes.
    package init(name: String, incarnation: UInt64) {
        var hash: UInt64 = 0xcbf2_9ce4_8422_2325
        func mix(_ byte: UInt8) { hash = (hash ^ UInt64(byte)) &* 0x0000_0100_0000_01b3 }
        for byte in name.utf8 { mix(byte) }
        for shift in stride(from: 0, to: 64, by: 8) { mix(UInt8(truncatingIfNeeded: incarnation >> shift)) }
        self.rawValue = hash == 0 ? 1 : hash
    }

    // The defaults of `RawRepresentable` are generic code, and each message is compared and looked up by its member.
    package static func == (left: MemberID, right: MemberID) -> Bool { left.rawValue == right.rawValue }
    package func hash(into hasher: inout Hasher) { hasher.combine(rawValue) }

    package static func < (left: MemberID, right: MemberID) -> Bool { left.rawValue < right.rawValue }
}

extension MemberID: CustomStringConvertible {
    package var description: String { String(rawValue) }
}
