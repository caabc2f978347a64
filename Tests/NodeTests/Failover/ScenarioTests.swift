import Common
import Foundation
import LogFormat
import MySQLClient
import MySQLWire
import NIOCore
import Testing

@testable import NodeFailover
@testable import NodeStatus

/// The rules of the failover decision, with the scenarios in the folder Scenarios.
///
/// A line `== TITLE` begins a scenario at the site of ``ServerSamples``, with automatic failover. Each other line is an event, or the action that
/// the leader must take next, with the rule that gives it. The step of such an action is written to the log.
///
///     db2 has db1:1-8, is read-only      events at a server; see `Scenario.change(_:by:)`
///     log db1:1-11                       the cluster's transactions
///     operator forces db2                also: switches to db2, names db2, removes db2, rejoins db2, accepts db2, allows the reset of db2
///     level 8                            the cluster's feature level
///     after 4 s                          the age of the current step
///     -> db2: end replication (stop replication at the chosen server)
struct ScenarioTests {
    private static let folder = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "Scenarios")

    @Test(arguments: try FileManager.default.contentsOfDirectory(atPath: folder.path).sorted())
    func `the leader takes the actions of the scenario`(file: String) throws {
        let path = Self.folder.appending(path: file).path
        var scenario = Scenario()
        for (index, line) in try String(contentsOfFile: path, encoding: .utf8).components(separatedBy: "\n").enumerated() {
            let place = SourceLocation(fileID: "NodeTests/\(file)", filePath: path, line: index + 1, column: 1)
            if line.hasPrefix("==") {
                scenario = Scenario()
            } else if line.hasPrefix("-> ") {
                let action = scenario.decide()
                #expect(action == line.dropFirst(3), sourceLocation: place)
            } else if !line.isEmpty, !line.hasPrefix("#") {
                let isKnown = scenario.take(line)
                try #require(isKnown, "\(line)", sourceLocation: place)
            }
        }
    }
}

private struct Scenario {
    private var settings = ServerSamples.settings { ($0.failover.isAutomatic, $0.featureLevel) = (true, .supported) }
    private var view = ServerSamples.overview().view

    /// - Returns: false if the event is unknown, or does not fit.
    mutating func take(_ event: String) -> Bool {
        let words = event.split(separator: " ").map(String.init)
        let (last, epoch) = (words[words.count - 1], settings.failover.epoch)
        switch words.dropLast().joined(separator: " ") {
        case "log": (view.log, view.required) = (ServerSamples.set(last), ServerSamples.set(last))
        case "operator switches to": return settings.leavePrimary(to: last, at: 1)
        case "operator forces": return settings.closePrimary(of: epoch, because: .request, to: last, at: 1)
        case "operator names": return settings.redirectPrimary(to: last, of: epoch)
        case "operator allows the reset of": if let server = settings.failover[last] { settings.allowReset(of: server) }
        case "operator rejoins":
            guard let server = settings.failover[last] else { return false }
            return settings.setStanding(.fenced, of: last, surplus: server.surplus, reason: server.reason)
        case "operator accepts":
            guard let server = settings.failover[last] else { return false }
            let shown = settings.failover.rows[server.serverUUID].findings
            return (try? settings.acceptRows(of: server, shown: shown, hasFilter: FailoverDecision(view).mayHaveFilter(last))) != nil
        case "level": view.hasLevelNine = last != "8"
        case _ where words[0] == "switchover": view.switchoverAge = Double(words[2])
        case "operator removes": return settings.unregister(last)
        case "proxies are": view.waitsForProxies = last != "drained"
        case _ where words[0] == "after": view.stepAge = Double(words[1]) ?? 0
        default:
            let predicates = words.dropFirst().joined(separator: " ").components(separatedBy: ", ")
            return settings.failover[words[0]] != nil && predicates.allSatisfy { change(words[0], by: $0) }
        }
        return true
    }

    private mutating func change(_ name: String, by predicate: String) -> Bool {
        var facts = view[name].facts ?? ServerSamples.facts(name)
        let last = String(predicate.split(separator: " ").last ?? "")
        switch predicate {
        case "is silent":
            view[name].facts = nil
            return true
        case "awaits its poll":
            view[name].response = .outdated
            return true
        case "differs":
            let table = TableName(database: "shop", table: "orders")
            settings.failover.rows[facts.serverUUID].differences = [RowRecord.Difference(table: table, summary: "3 rows are missing")]
        case "is compared": settings.failover.rows[facts.serverUUID].comparedAt = 1
        case "has priority \(last)":
            guard var server = settings.failover[name], let priority = UInt64(last) else { return false }
            server.priority = priority
            settings.register(server, at: 1)
        case "has a filter", "has no filter":
            facts.channels[0].filters = predicate == "has a filter" ? ["replicate_ignore_db": "shop"] : [:]
            facts.checkRequirements()
        case "imports", "has a stopped channel", "has a disabled channel", "has no named channel":
            let channel = ServerSamples.namedChannel(isRunning: predicate == "imports", isDisabled: predicate.contains("disabled"))
            facts.channels = [facts.channels[0]] + (predicate == "has no named channel" ? [] : [channel])
            facts.checkRequirements()
        case "has stopped the applier of its named channel": facts.channels[1].isApplying = false
        case "has restarted":
            (facts.isReadOnly, facts.waitsForACK, facts.isOffline, facts.channels) = (true, false, false, [ReplicationChannel()])
        case "is offline", "is online": facts.isOffline = last == "offline"
        case "accepts app", "has seen app", "locks out app", "has converted app":
            view[name].lastAccounts = AccountSamples.accounts(
                isActive: predicate != "locks out app", isSeen: predicate == "has seen app", isConverted: predicate == "has converted app")
        case "is full": facts.hasFreeConnection = false
        case "refuses logins": view[name].refusesLogin = true
        case "has a global read lock": facts.isLocked = true
        case "has failed": view[name].hasFailed = true
        case "has saved that it starts without replication": facts.persisted = ["skip_replica_start": "ON"]
        case "has saved the settings of a primary":
            facts.persisted = ["skip_replica_start": "ON", "super_read_only": "ON", Requirement.semiSyncSwitch: "OFF"]
        case "has saved nothing":
            facts.persisted = [:]
            facts.checkRequirements()
        case "has saved that it is writable":
            facts.persisted = ["super_read_only": "ON", "read_only": "OFF"]
            facts.checkRequirements()
        case "is polled": view[name].progress.record(facts, log: LogMoment(required: view.required), at: .uptimeNanoseconds(0))
        case "is refused by a node":
            (facts.channels[0].isReceiving, facts.channels[0].isConnected) = (false, false)
            facts.channels[0].receiverErrorCode = ErrorCode(rawValue: 13114)
        case "would skip its next transaction":
            let log = LogMoment(required: view.required, serverIDOfFirst: { [id = facts.serverID] _ in id })
            view[name].progress.record(facts, log: log, at: .uptimeNanoseconds(0))
        case "has borrowed a server_id": facts.variables["init_connect"] = "/* kingbus-restores server_id=2 */"
        case "has its own server_id": facts.variables["init_connect"] = ""
        case "has no plugin", "has the plugin":
            facts.variables["version"] = facts.version
            facts.variables[Requirement.semiSyncSwitch] = predicate == "has the plugin" ? "OFF" : nil
            facts.checkRequirements()
        case "writes no binlog":
            facts.variables["log_bin"] = "OFF"
            facts.checkRequirements()
        case _ where predicate.hasSuffix(" times to open"): view[name].failedOpenings = Int(predicate.filter(\.isNumber)) ?? 0
        case "has purged \(last)": facts.purged = ServerSamples.set(last)
        case "has only received \(last)": facts.channels[0].retrieved = ServerSamples.set(last)
        case "has the rows of \(last)": view[name].evidence.inspected = ServerSamples.set(last)
        case "has no rows of \(last)":
            (view[name].evidence.inspected, view[name].evidence.harmless) = (ServerSamples.set(last), ServerSamples.set(last))
        case _ where predicate.hasPrefix("stays so for "):
            view[name].progress = ServerProgress()
            var stalled = facts
            for second in 0...(Int64(predicate.filter(\.isNumber)) ?? 0) {
                stalled.channels[0].lagSeconds = predicate.hasSuffix("without events") ? 0 : UInt64(second) + 1
                view[name].progress.record(stalled, log: LogMoment(required: view.required), at: .uptimeNanoseconds(0) + .seconds(second))
            }
        case "is read-only": (facts.isReadOnly, facts.isSuperReadOnly) = (true, true)
        case "is writable": (facts.isReadOnly, facts.isSuperReadOnly) = (false, false)
        case "waits for ACKs", "waits for no ACK": facts.waitsForACK = last == "ACKs"
        case "replicates": facts.channels = ServerSamples.facts("db2").channels
        case "does not replicate": facts.channels = [ReplicationChannel()]
        case "starts without replication": facts.variables["skip_replica_start"] = "ON"
        case "has the applier error \(last)": facts.channels[0].applierErrorCode = UInt16(last).map(ErrorCode.init(rawValue:))
        case "runs a backup": facts.hasBackupLock = true
        case "has no GTIDs": facts.executed = GTIDSet()
        case "has reset its binlog": view[name].evidence = .init(isReset: true)
        case "has \(last)": facts.executed = ServerSamples.set(last)
        case "has never confirmed \(last)": view[name].evidence.expendable = ServerSamples.set(last)
        case "may have confirmed commits": view[name].evidence.reasonToHold = "they may be reported"
        case "has rolled back \(last)": view[name].evidence.rolledBack = ServerSamples.set(last)
        case "has the bypass mark of \(last)": facts.bypass = BypassMark(BypassRecord(id: 1, primaryUUID: ServerSamples.uuid(last)))
        default: return false
        }
        view[name].facts = facts
        return true
    }

    /// The next action and its rule, as text.
    mutating func decide() -> String {
        let step = settings.failover.primary
        (view.settings, view.isOrderChecked) = (settings.failover, view.hasLevelNine)
        view.isPrimaryUnreachable = view[step?.server ?? ""].facts == nil
        (view.isReadingBinlog, view.isOwnStep) = (settings.failover.openPrimary != nil && !view.isPrimaryUnreachable, true)
        view.setBypasses(marks: view.allFacts.values.compactMap(\.bypass))
        let trace = RuleTrace()
        let action = FailoverDecision(view, trace: trace).next
        let text: String
        switch action {
        case .idle: return "nothing"
        case .wait(let reason): text = "wait for \(reason)"
        case .perform(let task, let name): text = "\(name): \(task.name)"
        case .change(let change): text = change.apply(to: &settings, epoch: step?.epoch ?? 0, at: view.now) ? describe(change) : "refused"
        }
        if settings.failover.primary != step { view.stepAge = 0 }
        return "\(text) (\(trace.rules(of: action).first ?? ""))"
    }

    private func describe(_ change: FailoverDecision.Change) -> String {
        switch change {
        case .standing(let standing, let name, _, _, _): "log: \(name) is \(standing)"
        case .checked(_, let name): "log: \(name) is checked"
        case .stopAcknowledging, .choose, .promote, .abortSwitchover:
            settings.failover.primary.map { "log: \($0.server) is \($0.step)" } ?? ""
        default: "log: \("\(change)".prefix { $0 != "(" })"
        }
    }
}
