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

    /// Where the inputs begin; nil if nothing can be missing before them, or if that is not known.
    private var beginning: LogBeginning? {
        var engine = job.engine
        engine.targetLogin = server.credentials
        guard let input = input ?? (try? ServerInput(inputs[0], for: engine)) else {
            guard MySQLURL.isURL(inputs[0]), let url = try? MySQLURL(parsing: inputs[0]) else { return LogBeginning(ofLocal: inputs[0]) }
            guard let login = try? ServerInput.login(at: url, of: inputs[0], for: engine) else { return nil }
            return LogBeginning(of: BinlogServer(login, tool: "flashback"), firstFile: url.path)
        }
        return input.firstFile.isEmpty && job.clusterLog == nil ? LogBeginning(of: input.server) : nil
    }

    private static let advice = "specify the cluster with -c, or an archive or older binlog files as the first input"
    /// A later `--since` would leave out the first second of a file.
    private static let wholeFile = "--start-position \(BinlogMagic.byteCount) instead of --since"

    /// Says so if `--since` is before the beginning of the inputs.
    ///
    /// - Throws: `usage` with `--yes`, because only a part of the accident might be repaired.
    func checkBeginning() throws(ToolError) {
        let engine = job.engine
        guard !engine.namesTransactions else { return }
        var later = "a later --since"
        if engine.archives[inputs[0]]?.truncatesSelection != true {
            // A connection may have begun at any time.
            guard let beginning, beginning.truncates(engine.transactions) || engine.transactions.since == nil && input != nil else {
                return
            }
            job.logLine(.warning, "\(beginning); to include them, \(Self.advice)")
            later = "--since \(Wording.time(beginning.time + 1))"
        }
        try refuseBeginning(advising: InputKind(of: inputs[0]) == .file ? Self.wholeFile : later)
    }

    /// Like ``checkBeginning()``, for standard input or a pipe. Only the examination shows where these begin.
    func checkBeginning(of plan: Plan) throws(ToolError) {
        guard InputKind(of: inputs[0]) != .server, !InputKind.isReadableTwice(inputs[0]), !job.engine.namesTransactions,
            let time = plan.lateBeginning, let since = job.engine.transactions.since, since / 1_000_000 <= time
        else { return }
        job.logLine(.warning, "the input starts at \(Wording.time(time)), so earlier transactions are missing")
        try refuseBeginning(advising: Self.wholeFile)
    }

    /// - Parameter options: Those that select what the inputs have.
    private func refuseBeginning(advising options: String) throws(ToolError) {
        guard job.dialogue.isConfirmed, job.engine.transactions.since != nil else { return }
        throw ToolError(
            .usage, file: "--yes", "--since is before the start of the input, so part of the incident may be missing",
            hint: "\(Self.advice); or use \(options) to repair only what the input contains")
    }

    /// Examines all that the inputs have now, with the tables of today.
    ///
    /// - Parameter addsFiles: Whether earlier files of a server are read if they may have a definition that is needed.
    func examine(_ engine: UndoEngine, addsFiles: Bool = true) throws(ToolError) -> ExaminedLog {
        let found: ExaminedLog
        do throws(ToolError) { found = try examineOnce(engine, addsFiles: addsFiles) } catch {
            guard error.file == "--gtid", input != nil else { throw error }
            let cause = beginning.flatMap { $0.truncates(engine.transactions) ? "\($0); \(Self.advice)" : nil }
            throw ToolError(
                error.code, file: error.file, error.reason, hint: cause ?? "check the GTID, and that this server has executed it")
        }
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
            var found = try undo.examine([copy.argument], credentials: input.credentials)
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
