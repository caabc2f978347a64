import BinlogInput
import Common
import Job
import MySQLClient
import Terminal

extension UndoEngine {
    /// Follows the definitions of tables through the inputs, and on to what the target has executed. The schema must have been read before.
    ///
    /// - Throws: if rows are to be changed, and the transactions after the inputs cannot be read.
    func followDefinitions(
        in inputs: [String], _ files: SeekableInputs, _ schema: SchemaStore, upTo target: Target, meter: ProgressMeter?
    ) throws(ToolError) -> LaterLog {
        let executed = if let serverCopy { serverCopy.executed } else { try target.executed() }
        let sources = try files.definitionSources(of: inputs)
        return try schema.follow(selecting: transactions, meter: meter) { (walk) throws(ToolError) in
            walk.read(sources)
            var later = LaterLog(neighbours: walk.neighbours)
            guard let reach = walk.reach, reach.hasSelected else { return later }
            later.isComplete = serverCopy?.copy.isOfTarget == true
            do throws(ToolError) {
                if !later.isComplete, executed.continues(reach) {
                    later.isComplete = try read(&later, after: sources, &walk, target, executed)
                }
            } catch {
                guard [.failure, .notPermitted].contains(error.code) else { throw error }
                let refusal = refusal(after: error, at: target)
                // A comparison changes nothing, and needs only SELECT.
                guard mode.comparesRows else { throw refusal }
                later.warning = "\(refusal.reason): if tables were altered later, the wrong columns are compared; \(refusal.hint ?? "")"
                return later
            }
            guard !later.isComplete else { return later }
            walk.read(after: sources)
            later.isOfCopy = true
            // A repair refuses such a target.
            guard mode != .repair || trustsValues else { return later }
            later.warning =
                "the binlog of \(target.name) does not show that the server executed the selected transactions, so it is assumed to be a "
                + "copy: its table definitions must match those at the end of the inputs"
            return later
        }
    }

    /// - Returns: false if the target's binlog does not continue the inputs.
    private func read(
        _ later: inout LaterLog, after sources: [DefinitionWalk.Source], _ walk: inout DefinitionWalk, _ target: Target,
        _ executed: Target.Executed
    ) throws(ToolError) -> Bool {
        guard let reach = walk.reach else { return false }
        try checkGaps(in: reach, executed, hasMissingFile: walk.gap != nil)
        if executed.isReached(by: reach) { return true }
        do throws(ToolError) {
            OpenFiles.raiseLimit()
            guard let copy = try target.copyLater(than: reach, upTo: executed, into: temporaryFolder) else { return false }
            later.copy = copy
            walk.readLater(copy.files.map { .copy(of: $0.path, at: $0.readPath) })
        } catch {
            // The folder of the inputs may have what the target does not give.
            walk.read(after: sources)
            later.neighbours = walk.neighbours
            guard let reach = walk.reach, executed.isReached(by: reach), !reach.skipsMariaDB else { throw error }
        }
        return true
    }

    /// Transactions between the inputs cannot be added after them, because the order of statements matters.
    private func checkGaps(in reach: LogReach, _ executed: Target.Executed, hasMissingFile: Bool) throws(ToolError) {
        let skipped = reach.skipped.subtracting(reach.gtids).intersection(executed.gtids)
        // Without GTIDs, only the names of the files show a gap.
        guard !skipped.isEmpty || reach.skipsMariaDB || hasMissingFile && reach.last?.head.name == nil else { return }
        throw ToolError(
            .failure, file: "the inputs",
            "binlog files are missing between the inputs" + (skipped.isEmpty ? "" : ", containing \(Wording.shortened(skipped))"),
            hint: "add those files, or specify the server, a node or the archive as the input")
    }

    private func refusal(after error: ToolError, at target: Target) -> ToolError {
        var hint = error.hint ?? "add the later binlog files, or specify a node or the archive as the input"
        if error.code == .notPermitted {
            let account = (try? target.grants())?.account ?? "the user"
            hint =
                "run GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO \(account), or specify inputs with all GTIDs of the server"
        }
        return ToolError(
            error.code, file: target.name, "cannot determine what the server executed after the selected transactions (\(error.reason))",
            hint: hint)
    }
}
