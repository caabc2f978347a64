import LogFormat

/// What recovery is reading.
enum RecoveryPlace: Hashable, Sendable, CaseIterable {
    /// A file that another one follows. Only its beginning and its length are checked.
    case earlierFile
    /// The binlog header or the segment entry of the last file.
    case beginningOfLastFile
    /// What follows the segment entry of the last file.
    case entriesOfLastFile
}

/// What recovery does.
///
/// Each entry has the index that was durable when it was written. Damage up to this index is corruption: the node does not start, and
/// changes nothing. Damage after it is an unfinished write, and is removed.
///
/// In an encrypted file, damage garbles the next block, and a damaged header the whole file. So recovery also accepts a durable mark
/// without its entry's header, and a write of the hard state follows each new file. An intact header with an unknown fingerprint is not
/// damage.
enum RecoveryDecision: Hashable, Sendable {
    case keep
    /// Shortens the file to the intact entries.
    case truncate
    /// Removes the file: a crash came while it was being made.
    case removeFile
    case refuseCorruption
    case refuseNewerVersion

    /// - Parameters:
    ///   - flaw: what is wrong with the next entry; nil if the file ends before it.
    ///   - isDurable: whether that entry is at or below the highest durable mark.
    init(_ flaw: SegmentFlaw.Kind?, in place: RecoveryPlace, isDurable: Bool) {
        self =
            switch (flaw, place, isDurable) {
            // An older version must not remove entries that it cannot read.
            case (.newerVersion, _, _): .refuseNewerVersion
            // No crash does this: removing it might destroy acknowledged transactions.
            case (.contradiction, _, _): .refuseCorruption
            // An earlier file was durable before the next one was made.
            case (.damage, .earlierFile, _): .refuseCorruption
            case (.damage, _, true): .refuseCorruption
            case (.damage, .beginningOfLastFile, false): .removeFile
            case (.damage, .entriesOfLastFile, false): .truncate
            // The last file ends before an entry that was durable.
            case (nil, .entriesOfLastFile, true): .refuseCorruption
            case (nil, _, _): .keep
            }
    }
}
