import BinlogInput

/// What `--not-in` demands beyond a filter: what is undone must be the end of the binlog, and no transaction that is kept may depend on it.
extension Planner {
    /// Refuses a change of a transaction that the cluster has, if an undone change before it is in the same table, or in one that a foreign
    /// key connects with it.
    mutating func checkHeld(_ table: MappedTable, at offset: UInt64, _ input: PlannedInput) {
        guard !undone.isEmpty, undone.held.insert(table.name).inserted else { return }
        if undone.names.contains(table.name) {
            return refuseHeld(
                at: offset, input,
                "the cluster has this transaction, but it changes \(table.name) after a transaction that the cluster does not have")
        }
        if let other = undone.relative(of: table) {
            return refuseHeld(
                at: offset, input,
                "the cluster has this transaction, but it changes \(table.name) (related to \(other) by a foreign key) after a "
                    + "transaction that the cluster does not have")
        }
        if schema?.knowsForeignKeys != true {
            verdict.warn(
                "later transactions, which are in the cluster log and are kept, changed other tables (first: \(table.name)): it is "
                    + "unknown whether foreign keys connect these tables (\(Cascades.advice(schema)))")
        }
    }

    mutating func refuseHeld(at offset: UInt64, _ input: PlannedInput, _ reason: String) {
        verdict.add(Verdict.Blocker(gtid: transaction.name, file: input.path, position: offset, reason: reason))
    }

    /// Checks that the inputs are the end of the binlog.
    mutating func checkTail(_ order: InputOrder) {
        guard let path = plan.inputs.last?.path else { return }
        if let next = order.nextFile {
            return verdict.add(
                Verdict.Blocker(
                    file: path, position: next.offset, reason: "the binlog continues in \(next.name), which is not among the inputs"))
        }
        // A server sends its binlog to the end. A file of a server that was shut down or killed does not name the next one.
        guard let end = order.inputEnd, InputKind(of: path) != .server else { return }
        guard FileIdentity(path) != nil, let next = NumberedName(path)?.next else {
            return verdict.warn("assuming that \(path) is the last binlog file: neither its last event nor its name indicates a next file")
        }
        guard FileIdentity(next) == nil else {
            return verdict.add(Verdict.Blocker(file: path, position: end, reason: "the binlog continues in \(next): add that file"))
        }
        verdict.warn("assuming that \(path) is the last binlog file: it does not point to a next file, and \(next) does not exist")
    }
}
