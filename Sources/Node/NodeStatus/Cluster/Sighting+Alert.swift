import ClusterAPI
import LogFormat
import NodeConsensus

extension GenerationKnowledge.Sighting {
    /// The only alert of a replaced node. Its message is also the reason for each refusal.
    package func alert(at node: String) -> AlertAnswer {
        AlertAnswer(
            code: .clusterReplaced, subject: AlertSubject.cluster,
            message: "a recovery has replaced the cluster of \(node) (generation \(generation), found at \(source)), "
                + "so \(node) no longer acknowledges commits or changes servers",
            hint: "Do not change the servers by what this node shows. Run kingbus-ctl status on a node of the new cluster. "
                + "To add \(node) to it, run kingbus-ctl apply, or kingbus-ctl members add.")
    }
}
