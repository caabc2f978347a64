import Common
import Job

/// `recover --force-new-cluster`: makes a remaining node the only member of a new cluster.
package struct RecoverNodeJob: PlannedJob {
    private var node: RemainingNode

    /// Reads the node's data directory, and finds out which members still answer.
    package init(in directory: String) async throws(ToolError) {
        node = try RemainingNode(directory)
        await node.findAnswering()
    }

    package func propose(in dialogue: Dialogue) throws(ToolError) -> Bool {
        dialogue.show(text: node.text)
        if dialogue.isJSON, let warning = node.warning { dialogue.warn(warning) }
        if node.isDone || dialogue.isJSON && dialogue.isDryRun {
            try dialogue.print(result: node.result(isDone: node.isDone)) { "" }
            return false
        }
        if !dialogue.isDryRun { try RemainingNode.checkIsFree(node.directory) }
        return try dialogue.allows("Makes \(node.name) the only member of a new cluster")
    }

    package func perform(in dialogue: Dialogue) throws(ToolError) {
        try node.forceNewCluster()
        try dialogue.print(result: node.result(isDone: true)) { node.nextSteps }
    }
}
