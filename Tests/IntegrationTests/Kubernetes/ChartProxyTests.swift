import Foundation
import TestSupport
import Testing

extension IntegrationTests.HelmChart {
    /// HAProxy keeps a server in maintenance while DNS lacks its name. The test begins and ends that maintenance by command. No node runs, so
    /// no server is the primary.
    @Test("the proxy sends no writer to a replica whose name returns to DNS", .needsHAProxy)
    func returningServer() async throws {
        let chart = try await RenderedChart([
            "primary.enabled=true", "listenAddress=0.0.0.0", "cluster.servers.db1=mysql://kingbus@127.0.0.1:\(FreePort.next())",
        ])
        var configuration = try #require(chart.all("ConfigMap").compactMap { $0.texts("data")["haproxy.cfg"] }.first)
        let (commands, checks) = (FreePort.next(), FreePort.next())
        configuration.replace(/\b8700\b/, with: "\(checks)")
        configuration.replace(/bind 0\.0\.0\.0:\d+/) { _ in "bind 127.0.0.1:\(FreePort.next())" }
        configuration.replace(/maxconn \d+/, with: "maxconn 50")
        configuration.replace(/\ ssl verify .*/, with: "")
        configuration.replace("parse-resolv-conf", with: "nameserver none 127.0.0.1:\(FreePort.next())")
        configuration += "\nglobal\n    stats socket 127.0.0.1:\(commands) level admin\n"
        let folder = try TemporaryFolder("chart-proxy")
        let log = folder.path("log")
        _ = try folder.write(configuration, to: "haproxy.cfg")
        let proxy = try ChildProcess(HAProxy.program, ["-db", "-f", folder.path("haproxy.cfg")], standardOutput: log, standardError: log)

        func status(after states: String...) async throws -> Substring? {
            try #require(proxy.isRunning, "\(folder.text("log"))")
            let request = states.map { "set server primary/db1 state \($0); " }.joined() + "show stat"
            let script = "exec 3<>/dev/tcp/127.0.0.1/\(commands) && echo '\(request)' >&3 && cat <&3"
            let lines = try await Command.run("/bin/bash", ["-c", script]).text.split(separator: "\n")
            return lines.first { $0.hasPrefix("primary,db1,") }?.firstMatch(of: /,(UP|DOWN|MAINT)/)?.1
        }
        try await eventually("the first check") { try await status() == "DOWN" }
        #expect(try await status(after: "maint") == "MAINT")
        #expect(try await status(after: "ready") == "DOWN")
        #expect(proxy.isRunning)
    }
}
