import Common

/// Finds the tables from which a DELETE after the recovery point has cascaded rows away. Before MySQL 9.6, the log does not show these rows.
enum CascadeSearch {
    /// A foreign key, as far as a DELETE of its parent needs it.
    struct DeleteAction {
        let child: TableName
        let parent: TableName
        let action: ForeignKey.Action
    }

    /// The foreign keys of the tables that exist at the recovery point.
    ///
    /// - Parameter production: these include the keys that are newer than the backup.
    static func actions(in contents: BackupContents, _ analysis: LogAnalysis, production: [ServerForeignKey]) -> [DeleteAction] {
        var actions = production.map(DeleteAction.init)
        for (child, table) in contents.tables {
            actions += table.deleteActions.map { DeleteAction(child: child, parent: $0.key, action: $0.value) }
        }
        let existing = Set(contents.tables.keys).union(analysis.created).subtracting(analysis.dropped)
        return actions.filter { existing.contains($0.child) }
    }

    /// Some tables, and all to which a DELETE cascades from them.
    static func reached(from parents: [TableName], by actions: [DeleteAction]) -> Set<TableName> {
        var reached = Set(parents)
        while let key = actions.first(where: { $0.action == .cascade && reached.contains($0.parent) && !reached.contains($0.child) }) {
            reached.insert(key.child)
        }
        return reached
    }

    /// The selected tables from which a DELETE cascades.
    static func parents(in selection: TableSelection, by keys: [DeleteAction]) -> [TableName] {
        selection.names.filter { !$0.table.isEmpty && reached(from: [$0], by: keys).count > 1 }
    }

    /// The children that the restore must include. Those that the backup cannot give are left out, and reported with the script.
    ///
    /// - Parameter aftermath: has followed the ``parents(in:by:)``.
    static func children(
        of replay: BackupReplay, _ contents: BackupContents, _ analysis: LogAnalysis, by keys: [DeleteAction], _ aftermath: Aftermath
    ) -> [TableName] {
        let selection = replay.selection
        // A DROP or a TRUNCATE does not cascade.
        let parents = parents(in: selection, by: keys).filter {
            aftermath.harms(of: $0).isEmpty && aftermath.changes[$0]?.hasDeletes != false
        }
        return reached(from: parents, by: keys).filter { child in
            // Of a dump in a pipe, only the selected databases were kept.
            let isKept = replay.path != "-" || selection.databases?.contains(child.database) == true
            let isWhole = contents.tables[child]?.hasAllRows ?? analysis.created.contains(child)
            return isKept && isWhole && !selection.names.contains(child) && !selection.excludes(child) && !aftermath.isFree(child)
        }.sorted()
    }
}

extension CascadeSearch.DeleteAction {
    init(_ key: ServerForeignKey) { self.init(child: key.child, parent: key.parent, action: key.onDelete) }
}
