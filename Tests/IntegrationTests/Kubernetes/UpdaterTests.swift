import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// Which pod the chart's updater replaces next. `scripts/kubernetes` runs the whole updater with the real controllers.
    @Suite("Updater of the chart", .enabled(if: FileManager.default.isExecutableFile(atPath: "/usr/bin/jq"), "needs jq"))
    struct ChartUpdater {
        /// Each member is described by words. It has a pod if it is `old` or `new`, and answers the cluster if it `votes` or `leads`.
        @Test(
            "no pod is stopped that the majority needs, and a broken cluster is repaired",
            arguments: [
                ("new ready leads, new ready votes, new ready votes", "done"),
                ("old ready votes, old ready votes, old ready leads", "evict k-1"),
                ("old ready leads, new ready votes, new ready votes", "evict k-0"),
                ("old, old ready votes, old ready leads", "delete k-0"),
                ("old stops, old ready votes, old ready leads", "wait"),
                ("new, old ready votes, old ready leads", "wait"),
                ("gone, old ready votes, old ready leads", "wait"),
                ("old ready votes stops, old ready votes, old ready leads", "wait"),
                // Kubernetes has not noticed yet that a machine is off, or that a node works.
                ("old ready, old ready votes, old ready leads", "wait"),
                ("new, old votes, old ready leads", "wait"),
                // After kubectl scale, the cluster counts members without a pod.
                ("old ready votes, old ready votes, old ready leads, gone, gone", "wait"),
                // With a wrong upstream, the nodes have a majority and are not ready.
                ("old votes, old votes, old leads", "delete k-1"),
                ("old crashes, old crashes, old votes", "delete k-0, delete k-1, delete k-2"),
                ("new crashes, old, old votes", "wait"),
                ("new pending, old, old votes", "wait"),
                ("old ready votes, old ready leads, new ready votes lags", "wait"),
                ("old ready votes lags, old ready votes, old ready leads", "evict k-0"),
                // A ready pod has a leader, but the answer does not show it.
                ("old ready, old ready, old ready", "wait"),
                ("new, old, old ready", "wait"),
                ("old crashes, old ready, old ready", "delete k-0"),
            ])
        func next(members description: String, expected: String) async throws {
            var (pods, members): ([String], [String]) = ([], [])
            for (number, words) in description.components(separatedBy: ", ").enumerated() {
                let (role, answers) = (words.contains("leads") ? "leader" : "follower", words.contains("leads") || words.contains("votes"))
                let index: Int = words.contains("lags") ? 1 : 2
                members.append(#"{"name": "k-\#(number)", "role": "\#(role)", "reachable": \#(answers), "matchIndex": \#(index)}"#)
                guard words != "gone" else { continue }
                let deletion = words.contains("stops") ? #", "deletionTimestamp": "2026-01-01T00:00:00Z""# : ""
                let container: String = words.contains("pending") ? "other" : "kingbus"
                pods.append(
                    """
                    {"metadata": {"name": "k-\(number)", "uid": "UID", "labels": {"controller-revision-hash": "\(words.prefix(3))"}\(deletion)},
                     "status": {"conditions": [{"type": "Ready", "status": "\(words.contains("ready") ? "True" : "False")"}],
                                "containerStatuses": [{"name": "sidecar", "state": {"waiting": {}}},
                                  {"name": "\(container)", "state": {"\(words.contains("crashes") ? "waiting" : "running")": {}}}]}}
                    """)
            }
            let list: String = #"{"members": [\#(members.joined(separator: ","))]}"#
            let answers = """
                {"metadata": {"name": "k", "generation": 2}, "spec": {"replicas": 3}, "status": {"observedGeneration": 2, "updateRevision": "new"}}
                {"items": [\(pods.joined(separator: ","))]} \(list) \(list)
                """
            let folder = try TemporaryFolder("updater")
            defer { withExtendedLifetime(folder) {} }
            let result = try await Command.run(
                "/usr/bin/jq", ["-rsf", RenderedChart.path + "/files/next-step.jq"], input: folder.write(answers, to: "answers"))
            let steps = result.text.split(separator: "\n").map { $0.hasPrefix("wait ") ? "wait" : String($0).replacing(" UID", with: "") }
            #expect(steps.joined(separator: ", ") == expected, "\(result.text)\(result.errors)")
        }
    }
}
