import Foundation
import Glibc
import TestSupport
import YAML

/// Runs the pods of the rendered chart as processes, in the way in which the manual of Kubernetes describes it.
///
/// A pod has its own network, and its own root folder with the volumes at their rendered paths. It runs as the rendered user, and has only
/// the rendered variables. Host names come from one file `/etc/hosts`. Only a call restarts a pod that ends.
final class ImitatedKubernetes {
    let network: NamespaceNetwork
    private(set) var chart: RenderedChart
    /// The pods that exist, by their numbers.
    private(set) var pods: [Int: ChildProcess] = [:]
    private let folder: TemporaryFolder

    private var set: YAMLNode { chart["StatefulSet"] }
    private var pod: YAMLNode { self.set.at("spec.template.spec") }
    private var group: String { pod.text("securityContext.fsGroup") }

    init(_ network: NamespaceNetwork, _ chart: RenderedChart) throws {
        (self.network, self.chart) = (network, chart)
        folder = try TemporaryFolder("kubernetes")
        for name in ["root", "etc"] {
            try FileManager.default.createDirectory(
                atPath: folder.path(name), withIntermediateDirectories: false, attributes: [.posixPermissions: 0o755])
        }
        try writeForAll("hosts: files\n", to: "etc/nsswitch.conf")
    }

    deinit { pods = [:] }

    // MARK: - What helm and kubectl do

    /// Creates or changes a Secret.
    func setSecret(_ name: String, _ files: [String: String]) async throws {
        let volume = pod.list("volumes").first { $0.text("secret.secretName") == name }
        guard let mode = Int(volume?.text("secret.defaultMode") ?? "") else { throw CommandFailed(description: "no pod mounts \(name)") }
        try await project(files, to: "secret-\(name)", mode: mode)
    }

    /// Stores the chart's objects, and starts or stops pods until there are as many as it says. Running pods keep their template.
    func apply(_ next: RenderedChart) async throws {
        chart = next
        try await project(chart["ConfigMap"].texts("data"), to: "map-" + chart["ConfigMap"].text("metadata.name"), mode: 0o644)
        try await scale(to: Int(self.set.text("spec.replicas")) ?? 0)
    }

    /// Runs the Job that helm runs before an upgrade, once.
    func runHook(of next: RenderedChart) async throws -> CommandResult {
        let (program, arguments) = try await command(next["Job"].at("spec.template.spec"), name: "job", on: network.outside)
        return try await Command.run(program, arguments)
    }

    func scale(to count: Int) async throws {
        try await stop(pods.keys.filter { $0 >= count })
        try await start((0..<count).filter { pods[$0] == nil })
    }

    func start(_ numbers: [Int]) async throws {
        try publishNames(of: Array(pods.keys) + numbers)
        for number in numbers {
            let (program, arguments) = try await command(pod, name: name(number), on: network.members[number])
            try? FileManager.default.removeItem(atPath: folder.path("log-\(number)"))
            pods[number] = try ChildProcess(program, arguments, standardError: folder.path("log-\(number)"))
        }
    }

    /// Restarts a pod that has ended after it has moved its data directory aside.
    func restartIfRemoved(_ number: Int) async throws {
        guard log(number).contains("Start the node again to rejoin") else { return }
        try await stop([number])
        try await start([number])
    }

    /// Stops pods at the same time. Their volumes stay.
    func stop(_ numbers: [Int]) async throws {
        let stopping = numbers.compactMap { pods.removeValue(forKey: $0) }
        for process in stopping { process.signal(SIGTERM) }
        for process in stopping { try await process.exit(within: .seconds(120)) }
        try publishNames(of: Array(pods.keys))
    }

    func deleteVolumes(_ numbers: [Int]) throws {
        for number in numbers { try FileManager.default.removeItem(atPath: folder.path("data-\(name(number))")) }
    }

    /// Runs a command as `kubectl exec` does.
    func execute(in number: Int, _ words: String...) async throws -> CommandResult {
        let (program, arguments) = try await command(pod, name: name(number), on: network.members[number], instead: words)
        return try await Command.run(program, arguments)
    }

    /// What a pod has logged since its start.
    func log(_ number: Int) -> String { folder.text("log-\(number)") }

    func name(_ number: Int) -> String { "\(self.set.text("metadata.name"))-\(number)" }

    // MARK: - Probes

    /// - Parameter probe: `readinessProbe` or `livenessProbe`.
    func passes(_ probe: String, _ number: Int) async throws -> Bool {
        let request = pod.list("containers")[0].at(probe + ".httpGet")
        guard request.text("scheme") == "HTTPS" else { throw CommandFailed(description: "\(probe) does not use HTTPS") }
        let head = "GET \(request.text("path")) HTTP/1.1\r\nHost: \(network.members[number].address)\r\nConnection: close\r\n\r\n"
        return try await connect(to: number, port: request.text("port"), ["-quiet"], sending: head).hasPrefix("HTTP/1.1 200 ")
    }

    /// What `openssl s_client` prints. Like a probe, it accepts any certificate.
    ///
    /// - Parameter port: the name of a port of the container.
    func connect(to number: Int, port: String, _ options: [String], sending text: String = "") async throws -> String {
        let portNumber = pod.list("containers")[0].list("ports").first { $0.text("name") == port }?.text("containerPort") ?? ""
        let (program, arguments) = NetworkNamespace.command(
            "/usr/bin/openssl", ["s_client", "-connect", "\(network.members[number].address):\(portNumber)"] + options,
            in: network.outside.space)
        return try await Command.run(program, arguments, input: folder.write(text, to: "request")).text
    }

    // MARK: - Names and volumes

    /// Pods that are not ready only have a name if the StatefulSet's Service says so.
    private func publishNames(of numbers: [Int]) throws {
        let service = chart.all("Service").first { $0.text("metadata.name") == self.set.text("spec.serviceName") } ?? .empty
        let hasNames = service.text("spec.clusterIP") == "None" && service.text("spec.publishNotReadyAddresses") == "true"
        let domain = "\(service.text("metadata.name")).\(RenderedChart.namespace).svc.cluster.local"
        let lines = numbers.map { "\(network.members[$0].address) \(name($0)).\(domain)\n" }
        let api = "\(network.outside.address) kubernetes.default.svc.cluster.local\n"
        try writeForAll(api + (hasNames ? lines.joined() : ""), to: "etc/hosts")
    }

    /// Lets all lookups fail, until pods are started or stopped.
    func loseNames() throws { try writeForAll("", to: "etc/hosts") }

    private func writeForAll(_ text: String, to name: String) throws {
        let new = try folder.write(text, to: name + ".new")
        guard chmod(new, 0o644) == 0, rename(new, folder.path(name)) == 0 else {
            throw CommandFailed(description: "\(name) is not written")
        }
    }

    /// Writes the files of a Secret or a ConfigMap. Each is a link through the link `..data`, which is replaced in one step.
    private func project(_ files: [String: String], to volume: String, mode: Int) async throws {
        let version = "..\(UInt32.random(in: .min ... .max))"
        try FileManager.default.createDirectory(atPath: folder.path("\(volume)/\(version)"), withIntermediateDirectories: true)
        for (name, text) in files { _ = try folder.write(text, to: "\(volume)/\(version)/\(name)") }
        let script = """
            cd "$0"
            chmod 755 . \(version); chgrp \(group) \(version)/*; chmod \(String(mode, radix: 8)) \(version)/*
            old=$(readlink ..data || true)
            ln -s \(version) ..data_tmp; mv -T ..data_tmp ..data
            for name in $(ls \(version)); do [ -L "$name" ] || ln -s "..data/$name" .; done
            [ -z "$old" ] || rm -r "./$old"
            """
        try await Command.succeed("/bin/sh", ["-ec", script, folder.path(volume)])
    }

    /// The folder of a pod's volume.
    ///
    /// - Parameter isStart: whether the volume is mounted now. The pod's group then gets access to everything in it.
    private func source(of volume: String, in pod: YAMLNode, name: String, isStart: Bool) async throws -> String {
        let found = pod.list("volumes").first { $0.text("name") == volume } ?? .empty
        if !found.text("secret.secretName").isEmpty { return folder.path("secret-" + found.text("secret.secretName")) }
        if !found.text("configMap.name").isEmpty { return folder.path("map-" + found.text("configMap.name")) }
        guard found["emptyDir"] != nil || self.set.list("spec.volumeClaimTemplates").contains(where: { $0.text("metadata.name") == volume })
        else { throw CommandFailed(description: "there is no volume \(volume)") }
        let path = folder.path("\(volume)-\(name)")
        let script = #"mkdir -p "$0/lost+found"; chgrp -R "$1" "$0"; chmod -R g+rwX "$0"; find "$0" -type d -exec chmod g+s {} +"#
        if isStart { try await Command.succeed("/bin/sh", ["-ec", script, path, group]) }
        return path
    }

    // MARK: - Containers

    /// The program and the arguments that run the container of a pod. The process keeps its id until it is the container's command.
    private func command(
        _ pod: YAMLNode, name: String, on machine: NamespaceNetwork.Machine, instead: [String]? = nil
    ) async throws -> (String, [String]) {
        let container = pod.list("containers")[0]
        var variables: [String: String] = [:]
        for variable in container.list("env") {
            let isName = variable.text("valueFrom.fieldRef.fieldPath") == "metadata.name"
            variables[variable.text("name")] = isName ? name : variable.text("value")
        }
        let words = (container.list("command") + container.list("args")).map { word in
            variables.reduce(word.text) { $0.replacing("$(\($1.key))", with: $1.value) }
        }
        var mounts: [String] = []
        for mount in container.list("volumeMounts") {
            let source = try await source(of: mount.text("name"), in: pod, name: name, isStart: instead == nil)
            mounts.append("bind '\(source)' '\(mount.text("mountPath"))' \(mount.text("readOnly") == "true" ? "ro" : "rw")")
        }
        let node = try Repository.program("kingbus-node")
        let script = """
            umask 022
            root='\(folder.path("root"))'
            mount -t tmpfs -o mode=755 tmpfs "$root"
            bind() { mkdir -p "$root$2"; mount --rbind "$1" "$root$2"; [ "$3" = rw ] || mount -o remount,bind,ro "$root$2"; }
            for path in /usr /bin /lib /lib64; do
                if [ -L $path ]; then cp -P $path "$root"; elif [ -d $path ]; then bind $path $path ro; fi
            done
            for path in /dev /proc; do bind $path $path rw; done
            for path in $(ldd '\(node)' | grep -o '/[^ ]*/' | sort -u); do [ -e "$root$path" ] || bind "$path" "$path" ro; done
            bind "$(dirname '\(node)')" /programs ro
            bind '\(folder.path("etc"))' /etc rw
            \(mounts.joined(separator: "\n"))
            \(container.text("securityContext.readOnlyRootFilesystem") == "true" ? #"mount -o remount,bind,ro "$root""# : "")
            exec chroot "$root" setpriv --reuid \(pod.text("securityContext.runAsUser")) --regid \(pod.text("securityContext.runAsGroup")) \
            --groups \(pod.text("securityContext.fsGroup")) --no-new-privs env -i PATH=/programs:/usr/bin:/bin "$@"
            """
        let start = ["PATH=/usr/sbin:/usr/bin:/sbin:/bin", "unshare", "--mount", "--propagation", "private", "sh", "-ec", script, "pod"]
        return NetworkNamespace.command(
            "/usr/bin/env", start + variables.map { "\($0.key)=\($0.value)" } + (instead ?? words), in: machine.space)
    }
}
