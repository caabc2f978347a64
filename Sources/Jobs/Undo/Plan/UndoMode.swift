/// What is done with the selected changes.
package enum UndoMode: Hashable, Sendable {
    /// `--check`: report whether they can be undone.
    case check
    /// Write the SQL or the binlog that undoes them.
    case write
    /// `--whole-rows`: undo them on a server, one whole transaction at a time.
    case apply
    /// `--repair`: undo them on a server, column by column, and list the rows in conflict.
    case repair
    /// `--verify`: compare a server's rows with their values after the last change.
    case verify
    /// `--verify --undone`: compare them with their values before the first change.
    case verifyUndone
    /// `--rewind`: undo the last transactions of a server without clients, also with triggers and prepared XA transactions.
    case rewind(RewindScope)

    /// What the plan of a rewind covers.
    package enum RewindScope: Hashable, Sendable {
        /// The server's last transactions. A later change of rows or tables is refused.
        case lastTransactions
        /// The selected transactions. The caller has checked the later ones.
        case selectedTransactions
        /// An XA transaction that is to be prepared again. It counts as committed at its XA PREPARE.
        case preparedXA
    }

    package var isRewind: Bool { if case .rewind = self { true } else { false } }
    /// Whether the work is done on a server, and notices a row that is missing there.
    package var hasTarget: Bool { self != .check && self != .write }
    /// Whether rows on a server are changed.
    package var changesRows: Bool { isOnline || isRewind }
    /// Whether rows are only compared. They are found by the names of columns, also if the plan is made for a binlog.
    var comparesRows: Bool { self == .verify || self == .verifyUndone }
    /// Whether rows are changed while the application writes. The target is asked about them, so the plan needs no warnings about what may
    /// have happened to them.
    var isOnline: Bool { self == .apply || self == .repair }
}
