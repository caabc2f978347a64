import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// The exported section for writers, held at the moment in which only `is_primary` has the results of the first checks.
    @Suite("HAProxy's choice of the primary", .needsHAProxy)
    struct BalancerChoice {
        @Test("writers reach only the primary while the replicas still count as up", arguments: [true, false])
        func afterReload(isInDNS: Bool) async throws { try await expectWriters(at: "db2", isInDNS: isInDNS) }

        @Test("without a primary, writers do not reach the server that is checked last")
        func withoutPrimary() async throws { try await expectWriters(at: "", isInDNS: true) }

        /// - Parameter primary: empty if no check has succeeded.
        private func expectWriters(at primary: String, isInDNS: Bool) async throws {
            let exported = try HAProxy.exportedConfiguration()
            var writers = String(try #require(exported.firstMatch(of: /listen primary\n( +.+\n)+/)).0)
            let port = FreePort.next()
            writers.replace("bind :3306", with: "bind 127.0.0.1:\(port)")
            writers.replace(/\ track \S+| resolvers .*/, with: "")
            if !isInDNS { writers.replace("db2:dns db2:3306", with: "db2:dns db2:3306 disabled") }
            var (checks, servers) = ("backend is_primary\n", "")
            for name in ["db1", "db2", "db3"] {
                let address = "127.0.0.1:\(FreePort.next())"
                writers.replace("\(name):3306", with: address)
                checks += "server \(name) \(address) \(name == "db2" ? "" : "disabled")\n"
                servers += "frontend \(name)\nmode http\nbind \(address)\nhttp-request return content-type text/plain string \(name)\n"
            }
            let folder = try TemporaryFolder("balancer-choice")
            let log = folder.path("log")
            let global = "global\nmaxconn 50\n" + (primary.isEmpty ? "" : "set-var proc.has_primary bool(true)\n")
            _ = try folder.write(global + checks + writers + servers, to: "haproxy.cfg")
            let proxy = try ChildProcess(
                HAProxy.program, ["-db", "-f", folder.path("haproxy.cfg")], standardOutput: log, standardError: log)

            /// Nil while HAProxy does not listen.
            func reachedServer() async throws -> Substring? {
                try #require(proxy.isRunning, "\(folder.text("log"))")
                let script = #"exec 3<>/dev/tcp/127.0.0.1/\#(port) || exit 69; printf 'GET / HTTP/1.0\r\n\r\n' >&3 && cat <&3"#
                let result = try await Command.run("/bin/bash", ["-c", script])
                return result.status == .code(69) ? nil : result.text.suffix(3)
            }
            try await eventually("HAProxy to answer") { try await reachedServer() != nil }
            for _ in 0..<6 { #expect(try await reachedServer() == primary[...]) }
            #expect(proxy.isRunning)
        }
    }
}
