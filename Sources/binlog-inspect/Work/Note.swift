/// Information about a file or its transactions that is not in an event.
struct Note {
    /// The name in json.
    enum Kind: String {
        /// A transaction has begun and never ends.
        case unfinished
        /// A relay log begins inside a transaction, whose rest is left out.
        case noBeginning = "no_beginning"
        /// Transactions are missing.
        case gtidGap = "gtid_gap"
        /// A file is missing between two inputs without GTIDs.
        case missingFile = "missing_file"
        /// A transaction is there twice.
        case gtidTwice = "gtid_twice"
        /// There are events of a type that no known version writes.
        case unknownEvent = "unknown_event"
        /// Transactions are printed that are not committed.
        case uncommitted
        /// A table was printed with the columns of today, but had others then.
        case misread
        /// The log ends in an entry that was never finished.
        case logEnd = "log_end"
        /// The amount of data that `--verify` has checked.
        case verified

        /// Whether it also goes to stderr, for users who only look at rows.
        var isWarning: Bool { self != .verified }
    }

    var kind: Kind
    /// Without a line end.
    var text: String
    /// The GTID of the transaction, if the note is about one that has a GTID.
    var gtid: String?

    /// The note as a comment line.
    var line: String { kind == .verified ? "# \(text)" : "# note: \(text)" }
}
