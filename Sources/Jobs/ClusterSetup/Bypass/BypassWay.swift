import Bypass
import ClusterAPI
import Common
import Job
import MySQLClient

/// The way in for a bypass, with the plan that it has found: a node's connections, or else the command's own logins.
struct BypassWay {
    enum Route {
        case node(endpoint: String)
        case own(BypassRun, BypassPlan)
    }

    private typealias Node = (endpoint: String, answer: ServersAnswer)

    /// The time limits for the first question to the nodes, which is short because commits wait, and for its repetition.
    static let shortWait = Duration.milliseconds(500)
    private static let longWait = Duration.seconds(4)

    let route: Route
    let plan: BypassAnswer
    /// A node that has answered; nil if none has.
    let witness: String?

    static func find(_ request: BypassRequest, _ servers: BypassJob.Servers, _ client: AdminClient, _ dialogue: Dialogue)
        async throws(ToolError) -> BypassWay
    {
        let first = try await ask(client, within: shortWait)
        do throws(ToolError) { return try await find(request, servers, client, dialogue, asked: first) } catch {
            // A node may only be slow.
            guard first.nodes.isEmpty, !error.has(.bypassRefused), case let second = try await ask(client, within: longWait),
                !second.nodes.isEmpty
            else { throw error }
            return try await find(request, servers, client, dialogue, asked: second)
        }
    }

    private static func find(
        _ request: BypassRequest, _ servers: BypassJob.Servers, _ client: AdminClient, _ dialogue: Dialogue,
        asked: (nodes: [Node], failures: [ToolError])
    ) async throws(ToolError) -> BypassWay {
        let newest = asked.nodes.first
        var (trial, refusal) = (request, ToolError?.none)
        trial.dryRun = true
        for node in asked.nodes where servers.named.isEmpty && node.answer.primary.epoch == newest?.answer.primary.epoch {
            do throws(ToolError) {
                let plan = try await client.request(API.beginBypass, trial, to: node.endpoint).decoded()
                return BypassWay(route: .node(endpoint: node.endpoint), plan: plan, witness: node.endpoint)
            } catch {
                guard !error.has(.bypassRefused), !error.has(.badRequest) else { throw error }
                refusal = refusal ?? (error.has(.notFound) ? nil : error)
            }
        }
        var log = GTIDSet()
        if let newest, let status = try? await client.request(API.status, from: newest.endpoint, within: shortWait).decoded() {
            log = (try? GTIDSet(parsing: status.executedGTIDSet)) ?? log
        }
        guard let own = try OwnLogins(servers, known: newest?.answer, log: log, isForced: request.force == true, dialogue: dialogue) else {
            throw refusal ?? noWayIn(asked.failures)
        }
        do throws(ToolError) {
            let plan = try await blocking { () throws(ToolError) in try own.plan() }
            var answer = BypassAnswer()
            (answer.server, answer.changes, answer.warnings) = (plan.primary, plan.changes, plan.warnings + own.warnings)
            return BypassWay(route: .own(own.run, plan), plan: answer, witness: newest?.endpoint)
        } catch {
            // Without passwords, the node's reason says more.
            throw error.has(.bypassRefused) || own.hasPasswords ? error : refusal ?? error
        }
    }

    /// Asks all nodes at the same time. The one that knows the latest primary comes first.
    private static func ask(_ client: AdminClient, within time: Duration) async throws(ToolError) -> (nodes: [Node], failures: [ToolError])
    {
        var (nodes, failures): ([Node], [ToolError]) = ([], [])
        await withTaskGroup(of: (String, Result<ServersAnswer, ToolError>).self) { group in
            for endpoint in client.endpoints {
                group.addTask {
                    do throws(ToolError) {
                        return (
                            endpoint,
                            .success(try await client.request(API.servers, from: endpoint, within: time, isRetried: true).decoded())
                        )
                    } catch { return (endpoint, .failure(error)) }
                }
            }
            for await (endpoint, result) in group {
                do throws(ToolError) { nodes.append((endpoint, try result.get())) } catch { failures.append(error) }
            }
        }
        if let other = failures.first(where: { $0.has(.otherCluster) }) { throw other }
        func order(_ answer: ServersAnswer) -> (UInt64, Int) { (answer.primary.epoch, answer.primary.server == nil ? 0 : 1) }
        nodes.sort { order($0.answer) > order($1.answer) }
        guard nodes.first?.answer.servers.isEmpty != true else {
            throw ToolError(
                .failure, "no server is registered, so Kingbus leaves semi-synchronous replication to you",
                hint: "run at the primary: SET GLOBAL \(Requirement.semiSyncSwitch) = OFF", apiCode: .noServers)
        }
        return (nodes, failures)
    }

    private static func noWayIn(_ failures: [ToolError]) -> ToolError {
        var error = AdminClient.noAnswer(failures)
        error.hint =
            "name the cluster's file with --file, or the servers by their URLs, as in kingbus-ctl bypass mysql://root@db1 mysql://root@db2 --force"
        return error
    }
}
