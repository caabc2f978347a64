import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// The files that a running node reads again: after SIGHUP, and when they change.
    @Suite("SIGHUP", .serialized) struct Hangup {
        private static let complaint = "reload on SIGHUP failed"

        @Test("another token and log level count from then on, and a token that cannot be used or is gone changes nothing")
        func tokens() async throws {
            let folder = try TemporaryFolder("tokens")
            let tokens = try folder.write("first\n", to: "admin")
            let options = try folder.write("admin-token-file: \(tokens)\nlog-level: error\n", to: "options")
            let node = try await NodeProcess.start(upstreamPort: nil, flags: ["--config", options])
            func status(_ token: String) async throws -> ExitStatus {
                let file = try folder.write(token, to: token)
                return try await Command.run(
                    try Repository.program("kingbus-ctl"), ["--admin", node.adminURL, "--token-file", file, "status"]
                ).status
            }
            let refused = try await status("second")
            #expect(refused == .code(77))
            #expect(try await status("first") != refused)

            _ = try folder.write("second\n", to: "admin")
            _ = try folder.write("admin-token-file: \(tokens)\nlog-level: info\n", to: "options")
            node.signal(SIGHUP)
            try await eventually("the node to say so, now that it may") { !node.errorLines(with: "were reloaded").isEmpty }
            #expect(try await status("second") != refused)
            #expect(try await status("first") == refused)

            _ = try folder.write("", to: "admin")
            node.signal(SIGHUP)
            try await eventually("the node to complain") { node.errorLines(with: Self.complaint).count == 1 }
            _ = try folder.write("log-level: info\n", to: "options")
            node.signal(SIGHUP)
            try await eventually("the node to complain again") { node.errorLines(with: Self.complaint).count == 2 }
            #expect(try await status("first") == refused)
            #expect(try await status("second") != refused)
            #expect(try await node.stop() == .code(0))
        }

        @Test("without a signal, a new token counts, a half-written certificate is reported, and changed options are not read")
        func changes() async throws {
            let certificates = try await CertificateFolder()
            let files = certificates.flags("n1")
            let folder = try TemporaryFolder("tokens")
            let (token, old) = (
                try folder.write("first-token-of-the-test\n", to: "admin"), try folder.write("first-token-of-the-test\n", to: "old")
            )
            let options = try folder.write("admin-token-file: \(token)\n", to: "options")
            let node = try await NodeProcess.start(upstreamPort: nil, flags: files + ["--config", options])
            func status(_ file: String) async throws -> CommandResult {
                try await Command.run(
                    try Repository.program("kingbus-ctl"), ["--admin", node.adminURL, "--token-file", file, "status", "--output", "json"])
            }
            _ = try folder.write("admin-token-", to: "options")
            _ = try folder.write("second-token-of-the-test\n", to: "admin")
            try await eventually("the old token to be refused") { try await status(old).status == .code(77) }

            let whole = try String(contentsOfFile: files[1], encoding: .utf8)
            try String(whole.prefix(300)).write(toFile: files[1], atomically: false, encoding: .utf8)
            try await eventually("the alert") { try await status(token).text.contains("reload_failed") }
            let session = try await Command.run("/usr/bin/openssl", ["s_client", "-connect", "127.0.0.1:\(node.peerPort)"])
            #expect(session.text.contains(whole))
            try whole.write(toFile: files[1], atomically: false, encoding: .utf8)
            try await eventually("the alert to end") {
                let text = try await status(token).text
                return text.contains("alerts") && !text.contains("reload_failed")
            }

            try await CertificateFolder().replace("n1", in: certificates)
            try await eventually("the alert about another authority") {
                try await status(token).text.contains("will reject --peer-tls-cert")
            }
            #expect(try await node.stop() == .code(0))
        }

        @Test("peers and replicas are shown another certificate from then on, and one whose key is another's changes nothing")
        func certificates() async throws {
            let certificates = try await CertificateFolder()
            let files = certificates.flags("n1")
            let (certificate, key) = (files[1], files[3])
            let node = try await NodeProcess.start(
                upstreamPort: nil, flags: files + ["--mysql-tls-cert", certificate, "--mysql-tls-key", key])
            func shows(_ certificate: String) async throws -> Bool {
                for (port, options) in [(node.peerPort, []), (node.mysqlPort, ["-starttls", "mysql"])] {
                    let session = try await Command.run(
                        "/usr/bin/openssl", ["s_client", "-connect", "127.0.0.1:\(port)"] + options)
                    guard session.text.contains(certificate) else { return false }
                }
                return true
            }
            let first = try String(contentsOfFile: certificate, encoding: .utf8)
            #expect(try await shows(first))

            try await certificates.make()
            let second = try String(contentsOfFile: certificate, encoding: .utf8)
            #expect(second != first)
            node.signal(SIGHUP)
            try await eventually("the node to show the second certificate") { try await shows(second) }

            try first.write(toFile: certificate, atomically: true, encoding: .utf8)
            node.signal(SIGHUP)
            try await eventually("the node to complain") { !node.errorLines(with: Self.complaint).isEmpty }
            #expect(try await shows(second))
            #expect(try await node.stop() == .code(0))
        }
    }
}
