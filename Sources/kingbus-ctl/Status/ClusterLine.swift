import ClusterAPI
import ClusterSetup
import Common
import Job
import Terminal

/// One cluster in `status --all`.
struct ClusterLine: Encodable, Sendable {
    var name: String
    /// healthy, degraded or unknown.
    var state: String
    @Nullable var primary: String?
    @Nullable var leader: String?
    /// The most urgent cause, or why the state is not known.
    @Nullable var problem: String?

    /// Asks all known clusters at the same time.
    static func all(_ options: ConnectionOptions) async throws(ToolError) -> [ClusterLine] {
        let names = KnownClusters().names
        guard !names.isEmpty else {
            throw ToolError(.usage, "no cluster is registered on this host", hint: "register one with kingbus-ctl apply FILE")
        }
        let logLevel = options.logLevel
        return await withTaskGroup(of: ClusterLine.self) { group in
            for name in names {
                var options = options
                options.cluster = name
                let access = Result { () throws(ToolError) in try ClusterAccess(options, workingDirectory: nil) }
                group.addTask { await line(of: name, access, logLevel) }
            }
            return await group.reduce(into: []) { $0.append($1) }.sorted { $0.name < $1.name }
        }
    }

    private static func line(of name: String, _ access: Result<ClusterAccess, ToolError>, _ logLevel: LogLevel) async -> ClusterLine {
        do throws(ToolError) {
            return try await access.get().connect(logLevel: logLevel) { client async throws(ToolError) in
                let status = try await client.call(API.status)
                let primary = try await client.call(API.primary).server
                let cause = TriageText(status.triage ?? Triage(status, servers: []), cluster: nil).causes.first
                let problem = cause?.headlines.first
                return ClusterLine(
                    name: name, state: problem == nil ? "healthy" : "degraded", primary: primary, leader: status.leader, problem: problem)
            }
        } catch { return ClusterLine(name: name, state: "unknown", primary: nil, leader: nil, problem: error.message) }
    }

    static func text(_ lines: [ClusterLine]) -> String {
        var table = Table(["CLUSTER", "STATE", "PRIMARY", "LEADER", "PROBLEM"])
        for line in lines { table.add([line.name, line.state] + [line.primary, line.leader, line.problem].map { $0 ?? Wording.absent }) }
        return table.text
    }
}
