import Common

/// A table that has other columns today than in `--old-schema`, although no statement of the log has changed it.
package struct UnloggedChange {
    package let today: TableSchema
    /// The names of the columns. One of the lists is empty.
    package let added: [String]
    package let dropped: [String]
}

extension SchemaStore {
    /// The tables that have only got columns, or only lost some. Other differences do not show which column has become which.
    package var unloggedChanges: [UnloggedChange] {
        guard let former, let history else { return [] }
        return tables.compactMap { name, today in
            guard let old = former.table(name)?.columns.map(\.name),
                !history.hasChanged(database: name.database, table: name.table, since: 0)
            else { return nil }
            let new = today.columns.map(\.name)
            let (added, dropped) = (new.filter { !old.contains($0) }, old.filter { !new.contains($0) })
            guard added.isEmpty != dropped.isEmpty, new.filter(old.contains) == old.filter(new.contains) else { return nil }
            return UnloggedChange(today: today, added: added, dropped: dropped)
        }
    }

    /// Adds a statement that the server has executed without logging it, after all that the log has.
    package func assume(_ statement: String) {
        let bytes = QueryEvent.bytes(of: statement, in: "")
        monitor.locked {
            log?.begin("the difference from --old-schema")
            do { log?.take(try QueryEvent(decoding: bytes.span.bytes, checksum: .none), isMariaDB: false, at: 0, gtid: nil) } catch {}
        }
    }
}
