import BinlogInput
import Common
import Job
import MySQLClient
import MySQLWire
import Terminal

/// The inputs of a repair. They are examined several times: for the list, for the plan, and for a last look. A single server is read once.
final class RepairLog {
    private let job: UndoJob
    private let server: Target
    private let inputs: [String]
    /// Nil unless the only input is a server without a file.
    private var input: ServerInput?
    private(set) var copy: ServerCopy?

    init(of job: UndoJob, on server: Target) throws(ToolError) {
        (self.job, self.server, inputs) = (job, server, job.inputs.isEmpty ? [server.name] : job.inputs)
        try server.reconnectIfLost()
        var engine = job.engine
        engine.targetLogin = server.credentials
        if let cluster = job.clusterLog {
            input = try ServerInput(cluster)
        } else if inputs.count == 1, job.oldSchema == nil, engine.startPosition == 0, engine.stopPosition == nil {
            input = try ServerInput(inputs[0], for: engine)
        }
    }

    /// Examines all that the inputs have now, with the tables of today.
    ///
    /// - Parameter addsFiles: False for a search after the repair. It needs neither complete inputs, nor the definitions in earlier files of
    ///   a server.
    func examine(_ engine: UndoEngine, addsFiles: Bool = true) throws(ToolError) -> ExaminedLog {
        let found = try examineOnce(engine, addsFiles: addsFiles)
        try server.reconnectIfLost()
        return found
    }

    private func examineOnce(_ engine: UndoEngine, addsFiles: Bool) throws(ToolError) -> ExaminedLog {
        guard var input else {
            let undo = try job.prepared(engine, for: server)
            let (plan, verdict) = try undo.examine(inputs)
            return ExaminedLog(undo: undo, plan: plan, verdict: verdict)
        }
        while true {
            let copy = if let copy { copy } else { try newCopy(of: input) }
            self.copy = copy
            let names = copy.sieve.describedTables
            try server.reconnectIfLost()
            var undo = try job.prepared(engine, for: server, tables: names)
            // The log must have each statement whose effect the schema shows.
            let executed = try server.executed()
            try copy.readOn()
            undo.serverCopy = (copy.log, executed)
            guard names == nil || copy.sieve.describedTables == names else { continue }
            var found = try undo.examine([copy.argument], credentials: input.credentials, checksInputs: addsFiles)
            if found.needsEarlierFiles, addsFiles {
                if input.addEarlierFiles() {
                    (self.input, self.copy) = (input, nil)
                    continue
                }
                if let advice = input.advice { found.verdict.warn(advice) }
            }
            return ExaminedLog(undo: undo, plan: found.plan, verdict: found.verdict, journal: copy.sieve.journal)
        }
    }

    private func newCopy(of input: ServerInput) throws(ToolError) -> ServerCopy {
        let copy = try ServerCopy(of: input, job.engine, isOfTarget: ServerInput.reads(input.argument, from: server.credentials.url))
        try copy.readOn()
        return copy
    }
}
