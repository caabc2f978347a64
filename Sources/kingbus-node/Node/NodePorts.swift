import LogStore
import Logging
import NIOPosix
import NodeAdmin
import NodeBase
import NodeResources
import NodeServing
import Terminal

/// The ports for clients. They are opened before the node is made.
struct NodePorts: Sendable {
    /// Threads for replicas.
    private static let servingThreads = 2

    /// What the node is doing until it can serve. Clients get this as the reason.
    let phase: Reloadable<StartPhase>
    let budgets: Budgets
    let admin: AdminPort
    let mysql: MySQLPort
    /// Loops for the connections to the MySQL port.
    let serving: MultiThreadedEventLoopGroup

    /// - Throws: ``NodeError`` if one of the ports cannot be opened.
    static func open(_ configuration: NodeConfiguration, _ logger: Logger) async throws -> NodePorts {
        let phase = Reloadable(StartPhase.opening)
        // The log is opened after the ports, and early clients must leave it its files.
        let otherFiles = (ProcessUsage.openFiles ?? 0) + SegmentFiles.maxIdleFiles
        let budgets = Budgets(
            files: OpenFileBudget(limit: Int(clamping: OpenFiles.raiseLimit())), otherFiles: otherFiles,
            userConnections: configuration.maxUserConnections, logger: logger)
        let admin = try await AdminPort.open(
            AdminServer(
                listen: configuration.adminListen, tokens: try AdminTokens(configuration),
                tls: try configuration.adminTLS.map { try $0.serverConfiguration() }, phase: phase, connections: budgets.admin,
                logger: logger))
        let serving = MultiThreadedEventLoopGroup(numberOfThreads: servingThreads)
        let mysql = try await MySQLPort.open(
            on: configuration.mysqlListen, group: serving, phase: phase, connections: budgets.serving.connections)
        return NodePorts(phase: phase, budgets: budgets, admin: admin, mysql: mysql, serving: serving)
    }
}
