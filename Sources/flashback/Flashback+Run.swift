import ArgumentParser
import BinlogInput
import ClusterAPI
import ClusterSetup
import Common
import Glibc
import Job
import MySQLWire
import Terminal
import Undo

/// Makes the job of the command line, and runs it.
extension Flashback {
    var mode: UndoMode { target.mode ?? (check ? .check : .write) }

    func run() throws {
        signal(SIGPIPE, SIG_IGN)
        var job = try job()
        if format != .json, logLevel.includes(.notice) { TerminalLine.showElapsedTime(of: "flashback") }
        if let warning = filter.timeZoneWarning { job.logLine(.warning, warning) }
        let times = try filter.times()
        let code: ExitCode
        do throws(ToolError) {
            try secret.load()
            try job.confirm(times)
            // --old-schema describes the beginning of the inputs, so no segment may be left out.
            let selection = oldSchema == nil ? job.engine.transactions : TransactionFilter()
            job.engine.archives = try archive.open(inputs, selecting: selection, logLine: notice)
            if let cluster { job.clusterLog = try clusterLog(of: cluster, selecting: job.engine.transactions, logLine: job.logLine) }
            code = ExitCode(try job.run())
        } catch {
            job.logLine(.error, "\(error)")
            throw ExitCode(error.code)
        }
        if code != .success { throw code }
    }

    /// - Throws: `ValidationError` if the value of a filter is wrong.
    func engine() throws -> UndoEngine {
        var engine = UndoEngine(mode)
        engine.output = output
        engine.transactions = try filter.transactions()
        engine.rows = try filter.rows()
        engine.rewrite = try filter.rewrite()
        engine.startPosition = filter.startPosition
        engine.stopPosition = filter.stopPosition
        engine.positions = try position.map(Self.positions)
        if !target.column.isEmpty { engine.selectUpdates() }
        engine.ignoresCascades = target.ignoreCascades
        engine.maxMemory = maxMemory.value
        engine.temporaryFolder = tempDir
        engine.givesNewKeys = noPrimaryKey
        engine.hints = identity.hints
        engine.trustsValues = target.trustValues
        engine.isPlain = plain
        engine.firesTriggers = !mode.hasTarget && target.triggers == .fire
        engine.usesDefaults = useDefaults
        engine.writerZone = zone.writerTimeZone
        engine.passwordFile = passwordFile
        engine.showsProgress = true
        engine.logLine = notice
        return engine
    }

    private static func positions(_ value: String) throws -> Positions {
        var text = value
        if value.hasPrefix("@") {
            do { text = try ShortFile.readString(String(value.dropFirst()), maxBytes: 64 << 20) } catch {
                throw ValidationError("--position: cannot read \(value.dropFirst()): \(error.reason)")
            }
        }
        guard let positions = Positions(parsing: text) else { throw ValidationError("--position must look like binlog.000012:157:4711") }
        return positions
    }

    private func job() throws -> UndoJob {
        let dialogue = Dialogue(tool: "flashback", logLevel: logLevel, isDryRun: target.dryRun, isConfirmed: target.yes)
        var job = UndoJob(try engine(), inputs: inputs.isEmpty && target.wholeRows ? [target.url ?? ""] : inputs, dialogue: dialogue)
        job.target = target.settings
        job.repairSettings = target.repairSettings
        job.outputFile = outputFile
        job.printsJSON = format == .json
        job.schema = schema
        job.oldSchema = oldSchema
        job.trustsOldSchema = identity.trustOldSchema
        if let notIn { job.keptTransactions = { () throws(ToolError) in try transactions(ofCluster: notIn) } }
        job.arguments = Array(CommandLine.arguments.dropFirst())
        job.hasRelativeTimes = filter.hasRelativeTimes
        return job
    }

    private func transactions(ofCluster addresses: String) throws(ToolError) -> (gtids: GTIDSet, warnings: [String]) {
        var access = ClusterAccess(endpoints: try AdminClient.endpoints(parsing: addresses))
        (access.tokenFile, access.authority) = (tokenFile, tlsCa)
        let held = try access.ask(as: "flashback", for: "--not-in", logLevel: logLevel) { client async throws(ToolError) in
            try await client.committedSet()
        }
        notice("\(held.leader), the leader of term \(held.term), has committed \(held.gtidSet), up to Raft log entry \(held.index)")
        guard let upstream = held.upstream else { return (held.gtidSet, []) }
        let servers = (inputs + [target.url].compactMap(\.self)).compactMap { try? MySQLURL(parsing: $0) }
        guard !servers.contains(where: { HostPort(host: $0.host, port: $0.port).description == upstream }) else {
            throw ToolError(
                .usage, file: "--not-in", "the cluster still replicates from \(upstream), so it may soon receive the missing transactions",
                hint: "run kingbus-ctl upstream stop first")
        }
        let warning =
            "the cluster still replicates from \(upstream): if that server wrote the input, the cluster may soon receive the missing "
            + "transactions; run kingbus-ctl upstream stop first"
        return (held.gtidSet, [warning])
    }

    private func notice(_ line: String) { LogLevel.notice.logLine(line.onOneLine, tool: "flashback", threshold: logLevel) }
}

extension ExitCode {
    static let conflict = ExitCode(5)

    init(_ outcome: UndoJob.Outcome) {
        self =
            switch outcome {
            case .done: .success
            case .irreversible: ExitCode(3)
            case .undecidable: ExitCode(4)
            case .conflicts: .conflict
            }
    }

    init(_ code: ToolError.Code) { self = code == .conflict ? .conflict : ExitCode(code.exitCode) }
}
