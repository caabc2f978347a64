import ArgumentParser
import ClusterAPI
import Common
import Job
import LogFormat

struct FailoverSettingsCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "settings",
        abstract: "Show or change the settings for automatic failover and flow control.",
        discussion: """
            Without options, the command prints the settings. Omitted settings are left unchanged. Automatic failover must be enabled \
            separately, with kingbus-ctl failover auto on.

            EXAMPLES
              kingbus-ctl failover settings
              kingbus-ctl failover settings --detect-after 10s --max-per-hour 1
              kingbus-ctl failover settings --stuck-after 30s --no-enable-events
              kingbus-ctl failover settings --target-lag 2s
            """
    )

    @OptionGroup var connection: ConnectionOptions

    @Option(
        help: ArgumentHelp(
            "Fail over if the primary has not responded for this long: 3s to 1h. Initially 3s, and in a new cluster 1.5s for a silent host.",
            valueName: "time"),
        transform: AgeAmount.init(typed:))
    var detectAfter: AgeAmount?

    @Option(
        help: ArgumentHelp(
            "Fail over sooner if the primary's host refuses connections for this long, as after a crash: 50ms to 1h, or never. "
                + "Initially 300ms, or --detect-after if that setting was changed or the cluster was upgraded.",
            valueName: "time"),
        transform: { try Limit(typed: $0 == "never" ? "none" : $0, amount: ShortAgeAmount.init(typed:)) })
    var refusedAfter: Limit<ShortAgeAmount>?

    @Option(
        help: ArgumentHelp(
            "Fail over if the primary responds but has been unable to commit for this long: 5s to 1h, or never. Initially never.",
            valueName: "time"),
        transform: { try Limit(typed: $0 == "never" ? "none" : $0, amount: AgeAmount.init(typed:)) })
    var stuckAfter: Limit<AgeAmount>?

    @Option(
        help: ArgumentHelp(
            "Flow control: delay commits by up to 100 ms, so that a replica can apply its backlog within this time: 1s to 1h, or never. "
                + "Initially never.", valueName: "time"),
        transform: { try Limit(typed: $0 == "never" ? "none" : $0, amount: AgeAmount.init(typed:)) })
    var targetLag: Limit<AgeAmount>?

    @Option(
        help: ArgumentHelp(
            "Maximum number of automatic failovers per hour, after which an operator must decide: 1 to 60. Initially 3.",
            valueName: "number")
    )
    var maxPerHour: UInt64?

    @Flag(
        inversion: .prefixedNo,
        help: "Whether a new primary enables the scheduled events that ran on the old primary. Initially on.")
    var enableEvents: Bool?

    @Flag(
        inversion: .prefixedNo,
        help: "Whether an automatic failover may promote a server outside the primary's zone; a manual one always may. Initially on.")
    var crossZones: Bool?

    private var change: FailoverSettingsChange {
        var change = FailoverSettingsChange(
            detectAfter: detectAfter, stuckAfter: stuckAfter, maxPerHour: maxPerHour, enableEvents: enableEvents)
        (change.crossZones, change.refusedAfter, change.targetLag) = (crossZones, refusedAfter, targetLag)
        return change
    }

    func validate() throws {
        _ = try change.applied(to: FailoverPolicy()) { (value, key, range, unit) throws(ValidationError) in
            guard !range.contains(value) else { return value }
            throw ValidationError("--\(key.replacing("_", with: "-")) must be from \(range.lowerBound) to \(range.upperBound)\(unit)")
        }
    }

    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        let answer =
            change == FailoverSettingsChange()
            ? try await client.request(API.failoverSettings) : try await client.request(API.setFailoverSettings, change)
        try print(answer) { () throws(ToolError) in try answer.decoded().text }
        return .success
    }
}

extension ShortAgeAmount {
    fileprivate init(typed text: String) throws {
        guard let amount = Self(parsing: text) else { throw ValidationError("specify a duration such as 300ms or 2s, or never") }
        self = amount
    }
}

extension FailoverSettingsAnswer {
    var text: String {
        var table = Table(["detect-after", detectionText])
        table.add(["refused-after", refusalTime?.text ?? "never"])
        table.add(["stuck-after", stuckAfter.map(QuantityText.text) ?? "never"])
        table.add(["max-per-hour", "\(maxPerHour)"])
        table.add(["enable-events", enableEvents ? "yes" : "no"])
        table.add(["cross-zones", crossZones ? "yes" : "no"])
        table.add(["target-lag", targetLag.map(QuantityText.text) ?? "never"])
        return table.text
    }
}
