import BinlogInput
import Common

/// Runs an ``Inspection``, and prints no row before each name of `--redact` has matched a column.
///
/// Until then, the output waits in memory. If there is too much of it, the inputs are only searched for the names, and are then read again.
/// A stream cannot be read again, so the command is refused.
enum RedactedInspection {
    /// Prints all inputs. If this throws, everything before the error has been printed, unless it is not safe to print.
    static func run(_ inputs: [String], _ options: InspectOptions, output: ResultFile) throws(ToolError) {
        // A summary and a list of transactions have no values of rows.
        guard let redaction = options.print.redaction, ![.summary, .transactions].contains(options.print.format) else {
            return try inspect(inputs, options, output)
        }
        if let schema = options.print.schema { redaction.match(schema, options.print.rows) }
        let isRepeatable = !options.follows && inputs.allSatisfy { InputKind(of: $0) == .server || InputKind.isReadableTwice($0) }
        var first = options
        var hold: ResultFile.Hold = .stream
        if isRepeatable, !redaction.isMatched {
            // A limit may end the reading before the table with the column.
            hold = options.print.limit == nil ? .repeatable : .discarded
            first.print.limit = nil
        }
        var logged: Set<String> = []
        first.logLine = { line in
            if logged.count < WarnOnce.maxCount { logged.insert(line) }
            options.logLine(line)
        }
        guard try !inspect(inputs, first, output, hold, redaction) else { return }
        var second = options
        second.meter = nil
        second.logLine = { if !logged.contains($0) { options.logLine($0) } }
        // The log may have grown, so the rows are checked again.
        _ = try inspect(inputs, second, output, .stream, redaction)
    }

    /// - Returns: false if the output was discarded.
    private static func inspect(
        _ inputs: [String], _ options: InspectOptions, _ output: ResultFile, _ hold: ResultFile.Hold, _ redaction: Redaction
    ) throws(ToolError) -> Bool {
        output.hold(hold, for: redaction)
        var failure: ToolError?
        do throws(ToolError) { try inspect(inputs, options, output) } catch { failure = error }
        if let refusal = redaction.refusal { throw failure ?? refusal }
        guard try output.release() else { return false }
        if let failure { throw failure }
        return true
    }

    private static func inspect(_ inputs: [String], _ options: InspectOptions, _ output: ResultFile) throws(ToolError) {
        var inspection = Inspection(of: inputs, options, output: output)
        try inspection.run()
    }
}
