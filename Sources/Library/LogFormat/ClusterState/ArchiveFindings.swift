import Common

/// What the leader's check has found in the archive, and how far it has read. Its size is bounded.
package struct ArchiveFindings: Hashable, Sendable {
    /// Recorded segments in a row that could not be read.
    package struct Hole: Hashable, Sendable {
        /// The most bytes of ``gtids`` in the log.
        static let maxGTIDBytes = 2048
        static let maxReasonBytes = 600

        /// Their entries. The lower bound is a segment's first index.
        package var indexes: Range<UInt64>
        /// Their transactions; nil if they are not known, or the set is too long.
        package let gtids: GTIDSet?
        /// What is wrong with the first of them: a phrase that names the object.
        package let reason: String
        /// Whether a person has given them up. Then they raise no alert, and hold no purge.
        package var isAccepted: Bool = false

        package init(indexes: Range<UInt64>, gtids: GTIDSet?, reason: String) {
            self.indexes = indexes
            self.gtids = gtids.flatMap { $0.encoded().count <= Self.maxGTIDBytes ? $0 : nil }
            self.reason = String(decoding: reason.utf8.prefix(Self.maxReasonBytes), as: UTF8.self)
        }

        /// One hole from the beginning of the first to the end of the last. Nobody has accepted it.
        fileprivate func joined(with other: Hole) -> Hole {
            let all = min(indexes.lowerBound, other.indexes.lowerBound)..<max(indexes.upperBound, other.indexes.upperBound)
            let both = gtids.flatMap { other.gtids?.union($0) }
            return Hole(
                indexes: all, gtids: both ?? [self, other].first { $0.indexes == all && $0.gtids != nil }?.gtids,
                reason: indexes.lowerBound == all.lowerBound ? reason : other.reason)
        }
    }

    package static let maxHoles: Int = 16

    /// In the order of the log, and without overlaps.
    package fileprivate(set) var holes: [Hole] = []
    /// The segment with which the reading of all bytes goes on; nil between two passes.
    package var readBelow: UInt64?
    /// When the last pass over all bytes ended: seconds since 1970.
    package var readAt: UInt64?

    package init() {}

    /// Whether each of these entries is in a hole.
    package func covers(_ indexes: Range<UInt64>) -> Bool {
        holes.reduce(indexes.lowerBound) { $1.indexes.contains($0) ? $1.indexes.upperBound : $0 } >= indexes.upperBound
    }

    /// Notes a hole, unless it is known. If there are too many, two become one, together with the sound segments between them.
    package mutating func add(_ hole: Hole) {
        guard !covers(hole.indexes) else { return }
        let joined = holes.filter { $0.indexes.overlaps(hole.indexes) }.reduce(hole) { $0.joined(with: $1) }
        holes = (holes.filter { !$0.indexes.overlaps(hole.indexes) } + [joined]).sorted { $0.indexes.lowerBound < $1.indexes.lowerBound }
        guard holes.count > Self.maxHoles else { return }
        // The oldest are least likely to be repaired. A person's decision is kept if that is possible.
        let first = (0..<Self.maxHoles).first { holes[$0].isAccepted == holes[$0 + 1].isAccepted } ?? 0
        var both = holes[first].joined(with: holes[first + 1])
        both.isAccepted = holes[first].isAccepted && holes[first + 1].isAccepted
        holes.replaceSubrange(first...first + 1, with: [both])
    }

    /// Replaces a hole with what is left of it. Nothing changes if there is no such hole any more.
    package mutating func replace(_ indexes: Range<UInt64>, with rest: [Hole]) {
        guard let place = holes.firstIndex(where: { $0.indexes == indexes }) else { return }
        let isAccepted = holes.remove(at: place).isAccepted
        for var hole in rest {
            hole.isAccepted = isAccepted
            add(hole)
        }
    }

    /// Drops what is outside of the recorded segments.
    package mutating func clamp(to recorded: Range<UInt64>) {
        for place in holes.indices { holes[place].indexes = holes[place].indexes.clamped(to: recorded) }
        holes.removeAll(where: \.indexes.isEmpty)
    }
}

extension ArchiveSettings {
    /// The holes in the recorded segments.
    package var holes: [ArchiveFindings.Hole] {
        var findings = findings
        findings.clamp(to: floor..<archivedBelow)
        return findings.holes
    }

    /// - Returns: false if none of ``holes`` begins with this entry.
    package mutating func accept(holeAt index: UInt64) -> Bool {
        findings.clamp(to: floor..<archivedBelow)
        guard let place = findings.holes.firstIndex(where: { $0.indexes.lowerBound == index }) else { return false }
        findings.holes[place].isAccepted = true
        return true
    }

    /// The first segment that the nodes must keep for the archive: it is not recorded, or its object must be repaired.
    ///
    /// - Parameter first: the first segment that the nodes have. A hole before it cannot be repaired from them.
    package func neededIndex(withLogFrom first: UInt64) -> UInt64 {
        holes.first { !$0.isAccepted && $0.indexes.upperBound > first }.map { max($0.indexes.lowerBound, first) } ?? archivedBelow
    }
}

// MARK: - Bytes

extension ArchiveFindings {
    private enum Tag {
        static let hole: UInt16 = 1, readBelow: UInt16 = 2, readAt: UInt16 = 3
    }

    func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        for hole in holes { writer.field(Tag.hole, hole.encoded()) }
        writer.field(Tag.readBelow, readBelow)
        writer.field(Tag.readAt, readAt)
        return writer.bytes
    }

    init(decoding bytes: RawSpan) throws(CodecError) {
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.hole: holes.append(try Hole(decoding: value))
            case Tag.readBelow: readBelow = try fields.integer(value)
            case Tag.readAt: readAt = try fields.integer(value)
            default: throw fields.unknownField()
            }
        }
        guard holes.count <= Self.maxHoles else { throw CodecError(.invalid, at: 0, "the archive has too many gaps") }
    }
}

extension ArchiveFindings.Hole {
    private enum Tag {
        static let first: UInt16 = 1, end: UInt16 = 2, gtids: UInt16 = 3, reason: UInt16 = 4, accepted: UInt16 = 5
    }

    fileprivate func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.first, indexes.lowerBound)
        writer.field(Tag.end, indexes.upperBound)
        if let gtids { writer.field(Tag.gtids, gtids.encoded()) }
        writer.field(Tag.reason, reason)
        writer.field(Tag.accepted, isAccepted)
        return writer.bytes
    }

    fileprivate init(decoding bytes: RawSpan) throws(CodecError) {
        var (first, end, gtids, reason): (UInt64, UInt64, GTIDSet?, String) = (0, 0, nil, "")
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.first: first = try fields.integer(value)
            case Tag.end: end = try fields.integer(value)
            case Tag.gtids: gtids = try GTIDSet(decoding: value)
            case Tag.reason: reason = value.string
            case Tag.accepted: isAccepted = try fields.integer(value) != 0
            default: throw fields.unknownField()
            }
        }
        guard first < end else { throw CodecError(.invalid, at: 0, "a gap in the archive has an invalid range") }
        (indexes, self.gtids, self.reason) = (first..<end, gtids, reason)
    }
}
