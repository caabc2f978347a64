import Common

extension TableMapEvent {
    /// Whether a foreign key referenced a table of the statement: `TM_REFERRED_FK_DB_F` of MySQL's `log_event.h`. MariaDB and replicas
    /// never set it.
    package var hasReferencedFlag: Bool { flags & 1 << 1 != 0 }
}

extension ServerVersion {
    /// Whether the server sets ``TableMapEvent/hasReferencedFlag`` for the statements of its clients.
    package var flagsReferences: Bool { !isMariaDB && (major, minor) >= (5, 7) }
}
