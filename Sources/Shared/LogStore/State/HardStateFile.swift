import Common

/// The hard state on disk: two slots of one file, each in a block of its own, with a sequence number and a checksum.
///
/// Every state is written to both slots, the older or damaged one first, each made durable before the next step. So a crash damages at most
/// the slot that was being written, whose state was not reported yet, and the other slot holds the same state or the one before. If a slot
/// is damaged later, the other one has the newest state too: a single copy would silently bring back an older vote.
///
/// | offset in the slot | bytes | field |
/// |---|---|---|
/// | 0 | 4 | magic `KBH2` |
/// | 4 | 8 | sequence number |
/// | 12 | 8 | term |
/// | 20 | 8 | vote |
/// | 28 | 8 | durable |
/// | 36 | 8 | commit |
/// | 44 | 8 | beginning |
/// | 52 | 8 | next beginning |
/// | 60 | 4 | CRC-32C of the bytes before |
struct HardStateFile {
    private static let magic: UInt32 = 0x3248_424B
    private static let slotByteCount = 64
    /// Each slot has a block of its own, so that writing one cannot damage the other.
    private static let slotOffsets: [UInt64] = [0, 4096]

    private let file: any File
    private(set) var current: StoredHardState
    /// Rises with each write and never falls: an older copy of the directory has a lower one.
    private(set) var sequence: UInt64
    /// The slot that is written first. If only one slot is intact, the damaged one is written first, so that there is always an intact slot.
    private var firstSlot = 0

    /// Makes the file with a state, by default one of zeros.
    static func create(
        _ path: String, _ state: StoredHardState = StoredHardState(), in directory: String, _ fileSystem: any FileSystem
    ) throws(LogError) {
        var bytes = encode(state, sequence: 1)
        bytes.append(contentsOf: repeatElement(0, count: Int(slotOffsets[1]) - bytes.count))
        bytes.append(contentsOf: encode(state, sequence: 1))
        try SmallFile.create(path, bytes, in: directory, fileSystem)
    }

    /// Reads the newest intact slot. Writes nothing.
    init(opening path: String, _ fileSystem: any FileSystem, mode: FileMode = .readWrite) throws(LogError) {
        file = try fileSystem.open(path, mode)
        var newest: (state: StoredHardState, sequence: UInt64)?
        for (number, offset) in Self.slotOffsets.enumerated() {
            let bytes = try file.bytes(at: offset, count: Self.slotByteCount)
            guard let slot = Self.decode(bytes.span.bytes), slot.sequence > newest?.sequence ?? 0 else { continue }
            newest = slot
            firstSlot = 1 - number
        }
        guard let newest else {
            throw .corruption(file: path, "both slots of the file are corrupt, so the node's Raft vote is unknown")
        }
        current = newest.state
        sequence = newest.sequence
    }

    /// Makes `state` durable in both slots.
    mutating func write(_ state: StoredHardState) throws(LogError) {
        let bytes = Self.encode(state, sequence: sequence + 1)
        for slot in [firstSlot, 1 - firstSlot] {
            try file.writeFully(bytes, at: Self.slotOffsets[slot])
            try file.sync()
        }
        sequence += 1
        current = state
    }

    private static func encode(_ state: StoredHardState, sequence: UInt64) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(littleEndian: magic)
        for field in [sequence, state.term, state.vote, state.durable, state.commit, state.beginning, state.nextBeginning] {
            bytes.append(littleEndian: field)
        }
        return SmallFile.sealed(bytes)
    }

    private static func decode(_ slot: RawSpan) -> (state: StoredHardState, sequence: UInt64)? {
        guard slot.byteCount == slotByteCount, let content = SmallFile.unsealed(slot) else { return nil }
        var reader = ByteReader(content)
        guard (try? reader.uint32()) == magic, let sequence = try? reader.uint64(), let term = try? reader.uint64(),
            let vote = try? reader.uint64(), let durable = try? reader.uint64(), let commit = try? reader.uint64(),
            let beginning = try? reader.uint64(), let nextBeginning = try? reader.uint64()
        else { return nil }
        let state = StoredHardState(
            term: term, vote: vote, durable: durable, commit: commit, beginning: beginning, nextBeginning: nextBeginning)
        return (state, sequence)
    }
}
