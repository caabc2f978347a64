import Common
import Foundation
import TestSupport
import Testing
import YAML

extension IntegrationTests {
    /// The Helm chart, without Kubernetes.
    @Suite("Helm chart", .serialized, .enabled("needs helm, or micromamba to install it") { try await RenderedChart.isAvailable })
    struct HelmChart {
        @Test("helm accepts the chart, which has the release and the user of the image")
        func lint() async throws {
            let result = try await RenderedChart.helm(["lint", "--strict", RenderedChart.path])
            #expect(result.status == .code(0), "\(result.text)")
            let pod = try await RenderedChart([])["StatefulSet"].at("spec.template.spec")
            #expect(pod.list("containers").map { $0.text("image") } == ["kingbus:\(kingbusVersion)"])
            let image = try String(contentsOfFile: Repository.root + "/packaging/Dockerfile", encoding: .utf8)
            #expect(image.contains("\nUSER \(pod.text("securityContext.runAsUser")):\(pod.text("securityContext.runAsGroup"))\n"))
        }

        @Test("the chart works with only the values of release 0.5.0, which --reuse-values keeps")
        func oldValues() async throws {
            let folder = try TemporaryFolder()
            try FileManager.default.copyItem(atPath: RenderedChart.path, toPath: folder.path("chart"))
            let values = try String(contentsOfFile: Repository.root + "/scripts/kubernetes.d/values-0.5.0.yaml", encoding: .utf8)
            _ = try folder.write(values, to: "chart/values.yaml")
            let result = try await RenderedChart.helm(["template", "kingbus", folder.path("chart")])
            #expect(result.status == .code(0) && result.text.contains("kind: StatefulSet"), "\(result.errors)")
        }

        @Test(
            "values that would harm a cluster are refused",
            arguments: [
                ("replicas=0", "replicas"), ("replicas=10", "replicas"), ("replica=3", "replica"), ("user=0", "user"),
                ("upstream={mysql://repl:secret@db1}", "upstream"), ("options.data-dir=/tmp", "the chart sets it"),
                ("options.force-new-cluster=true", "a cluster of each pod"), ("primary.enabled=true", "cluster.servers"),
                ("primary.enabled=true,cluster.servers.db1=mysql://kingbus@db1", "full name"), ("hook=a,hookConfigMap=b", "only one"),
                ("options.failover-hook-required=true", "hookRequired"), ("hookRequired=true", "needs a hook"),
                ("cluster.nodes={kb1}", "the chart sets it"), ("cluster.servers.db1=mysql://kingbus:secret@db1", "servers"),
            ])
        func refusal(value: String, reason: String) async {
            let error = await #expect(throws: CommandFailed.self) { _ = try await RenderedChart([value]) }
            #expect(error?.description.contains(reason) == true, "\(error?.description ?? "")")
        }

        @Test("Services, the budget and the anti-affinity select the nodes and not the Job, and only options restart pods")
        func objects() async throws {
            let chart = try await RenderedChart([])
            let template = chart["StatefulSet"].at("spec.template")
            let machines = template.list("spec.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution")
            var selectors = chart.all("Service").map { $0.texts("spec.selector") }
            selectors += machines.map { $0.texts("labelSelector.matchLabels") }
            selectors += ["StatefulSet", "PodDisruptionBudget"].map { chart[$0].texts("spec.selector.matchLabels") }
            #expect(selectors.count == 6)
            let (node, job) = (template.texts("metadata.labels"), chart["Job"].texts("spec.template.metadata.labels"))
            for selector in selectors {
                #expect(selector.allSatisfy { node[$0.key] == $0.value } && !selector.allSatisfy { job[$0.key] == $0.value })
            }
            let ports = template.list("spec.containers")[0].list("ports").map { [$0.text("name"), $0.text("containerPort")] }
            for port in chart.all("Service").flatMap({ $0.list("spec.ports") }) {
                #expect(ports.contains([port.text("targetPort"), port.text("port")]))
            }
            #expect(chart["StatefulSet"].text("spec.podManagementPolicy") == "Parallel")
            #expect(chart["Job"].texts("metadata.annotations")["helm.sh/hook"] == "pre-upgrade,pre-rollback")
            #expect(try await RenderedChart(["replicas=5"])["StatefulSet"].at("spec.template") == template)
            #expect(try await RenderedChart(["options.log-format=json"])["StatefulSet"].at("spec.template") != template)
            let outside = try await RenderedChart(["mysqlAdvertise=$(POD_NAME).example.com:3307"])["StatefulSet"]
            let arguments = outside.list("spec.template.spec.containers")[0].list("args").map { $0.text }
            #expect(arguments.contains("--mysql-advertise=$(POD_NAME).example.com:3307"))
        }

        @Test("all pods beside the nodes have limits and the user's annotations, and only the nodes have the user's account")
        func helpers() async throws {
            let chart = try await RenderedChart([
                "enabled=true", "helpers.podAnnotations.mesh=none", "serviceAccount.name=archiver", "podLabels.team=shop",
                "primary.enabled=true", "cluster.servers.db1=mysql://kingbus@db1.example.com",
            ])
            let pods = (chart.all("Job") + chart.all("Deployment")).map { $0.at("spec.template") }
            #expect(pods.count == 4)
            for pod in pods {
                #expect(pod.list("spec.containers")[0].texts("resources.limits").keys.sorted() == ["cpu", "memory"])
                #expect(pod.text("metadata.annotations.mesh") == "none" && pod.text("spec.serviceAccountName") != "archiver")
            }
            let nodes = chart["StatefulSet"].at("spec")
            #expect(nodes.text("template.spec.serviceAccountName") == "archiver" && nodes.text("template.metadata.labels.team") == "shop")
            #expect(nodes.text("selector.matchLabels.team").isEmpty && nodes.text("updateStrategy.type") == "OnDelete")
        }

        @Test("nodes mount the claim for an archive")
        func archiveClaim() async throws {
            let pod = try await RenderedChart(["archiveClaim=binlogs"])["StatefulSet"].at("spec.template.spec")
            let volume = try #require(pod.list("volumes").first { $0.text("persistentVolumeClaim.claimName") == "binlogs" })
            let mount = pod.list("containers")[0].list("volumeMounts").first { $0.text("name") == volume.text("name") }
            #expect(mount?.text("mountPath") == "/mnt/archive")
        }

        @Test(
            "the rendered pods begin as three, grow to five, shrink to three, and use a renewed certificate",
            .enabled("needs root and namespaces") { await NamespaceNetwork.isPermitted() })
        func life() async throws {
            let installation = try await ChartInstallation()
            let kubernetes = installation.kubernetes
            try await installation.settle(pods: 3)
            #expect(try await kubernetes.passes("livenessProbe", 0))
            try await installation.upgrade("replicas=5")
            try await installation.settle(pods: 5)
            try await installation.upgrade("replicas=3")
            try await installation.settle(pods: 3)

            func shows(_ certificate: String, _ pod: Int) async throws -> Bool {
                for (port, options) in [("peer", []), ("admin", []), ("mysql", ["-starttls", "mysql"])] {
                    guard try await kubernetes.connect(to: pod, port: port, options).contains(certificate) else { return false }
                }
                return true
            }
            let (old, oldKey) = (try installation.file("tls.crt"), try installation.file("tls.key"))
            try await installation.makeCertificate()
            let (new, newKey) = (try installation.file("tls.crt"), try installation.file("tls.key"))
            try await installation.setCertificate(new, key: oldKey)
            try await eventually("all nodes to report the wrong key", pausingUpTo: .seconds(1)) {
                try await installation.status().alerts.count { $0.code == "reload_failed" && $0.message.contains("does not match") } == 3
            }
            #expect(try await shows(old, 0))
            try await installation.setCertificate(new, key: newKey)
            for pod in 0..<3 { try await eventually("pod \(pod) to show the new certificate") { try await shows(new, pod) } }
            try await installation.settle(pods: 3)
            #expect((0..<3).allSatisfy { !kubernetes.log($0).contains(/other users|already has users/) })

            // A Job without a name service cannot know which pods run.
            try kubernetes.loseNames()
            let blind = try await kubernetes.runHook(of: installation.chart(["replicas=1"]))
            #expect(blind.status == .code(1) && blind.errors.contains("No pod is stopped"), "\(blind.errors)")
        }

        @Test(
            "restarts remove no member, pods with lost and old volumes return, and there is never a second cluster",
            .needsNamespaces)
        func mishaps() async throws {
            let installation = try await ChartInstallation()
            let kubernetes = installation.kubernetes
            func isNew(_ pod: Int) -> Bool { kubernetes.log(pod).contains("this node is now a cluster member") }
            func replace(_ pods: [Int]) async throws {
                try await kubernetes.stop(pods)
                try kubernetes.deleteVolumes(pods)
                try await kubernetes.start(pods)
            }
            try await installation.settle(pods: 3)

            // An update, and a restart of all pods.
            for pod in [2, 1, 0] {
                try await kubernetes.stop([pod])
                try await eventually("the stopped pod to be a member that is missed") {
                    try await installation.status(in: (pod + 1) % 3).members.filter { !$0.reachable }.map(\.name) == [kubernetes.name(pod)]
                }
                try await kubernetes.start([pod])
                try await installation.settle(pods: 3)
            }
            try await kubernetes.scale(to: 0)
            try await installation.upgrade("replicas=3")
            try await installation.settle(pods: 3)
            #expect([0, 1, 2].filter(isNew) == [])

            // The pod that creates clusters loses its volume.
            try await replace([0])
            try await installation.settle(pods: 3)

            // Removed members stay removed while they run. After their next start they move their logs aside, and join as empty nodes.
            try await installation.upgrade("replicas=5")
            try await installation.settle(pods: 5)
            try await installation.upgrade("replicas=3")
            try await installation.settle(pods: 3)
            try await installation.upgrade("replicas=5")
            try await installation.settle(pods: 5)
            #expect([3, 4].filter(isNew) == [3, 4])

            // Pod 2 would be alone.
            try await kubernetes.stop([0, 1])
            try await eventually("the leader to miss both") {
                for pod in 2...4 {
                    let address = "https://\(kubernetes.name(pod)).kingbus-peers.\(RenderedChart.namespace).svc.cluster.local:8707"
                    let list = try await kubernetes.execute(in: pod, "kingbus-ctl", "members", "list", "--admin", address, "-o", "json")
                    guard list.text.matches(of: /"reachable" *: *false/).count == 2 else { return false }
                }
                return true
            }
            try await eventually("the Job to be refused") {
                let result = try await kubernetes.runHook(of: installation.chart(["replicas=3"]))
                try #require(result.status != .code(0))
                return result.errors.contains("would leave the cluster without a quorum")
            }
            try await kubernetes.start([0, 1])
            try await installation.settle(pods: 5)

            // The first three pods lose their volumes. They wait, until a person lets another pod continue alone.
            try await replace([0, 1, 2])
            try await eventually("pod 0 to find the cluster") { kubernetes.log(0).contains("cannot join the cluster") }
            #expect([0, 1, 2].filter(isNew) == [])
            #expect(try await kubernetes.passes("livenessProbe", 0))
            #expect(try await !kubernetes.passes("readinessProbe", 0))
            try await installation.upgrade("replicas=5", "maintenance=true")
            try await kubernetes.stop([4])
            try await kubernetes.start([4])
            let recovery = try await kubernetes.execute(
                in: 4, "kingbus-ctl", "recover", "--force-new-cluster", "/var/lib/kingbus/data", "--yes")
            try #require(recovery.status == .code(0), "\(recovery.errors)")
            try await kubernetes.scale(to: 0)
            try kubernetes.deleteVolumes([3])
            try await installation.upgrade("replicas=5")
            try await installation.settle(pods: 5)

            // Down to one. Then pods are added without helm, so the list has only pod 0, which loses its volume.
            try await installation.upgrade("replicas=1")
            try await installation.settle(pods: 1)
            try kubernetes.deleteVolumes([2])
            try await kubernetes.scale(to: 3)
            try await installation.settle(pods: 3)
            try await replace([0])
            try await installation.settle(pods: 3)
        }
    }
}
