import Foundation
import Glibc
import TestSupport
import Testing

extension IntegrationTests {
    /// Rules about the files and the disk of a single node.
    @Suite("Alert rules for one node", .serialized) struct AlertRulesForOneNode {
        @Test("a certificate is reported three weeks before its end, but not if it was made for a few days")
        func certificate() async throws {
            let files = try TemporaryFolder("certificate")
            try await makeCertificate(in: files, daysAgo: 0, days: 10)
            let flags = ["--mysql-tls-cert", files.path("cert.pem"), "--mysql-tls-key", files.path("key.pem"), "--min-free", "1MiB"]
            let node = try await NodeProcess.start(upstreamPort: nil, flags: flags)
            let healthy = await Scrape(of: [node])
            // The node has no upstream, so this rule fires.
            #expect(try await Promtool.alerts(after: [.held(healthy)]).keys.sorted() == ["KingbusNotReading"])

            try await makeCertificate(in: files, daysAgo: 300, days: 10)
            node.signal(SIGHUP)
            let fired = try await Site.wait(
                for: ["KingbusCertificateExpires", "KingbusNeedsAttention"], at: [node], since: healthy)
            #expect(
                fired["KingbusCertificateExpires"]?.contains("The --mysql-tls-cert certificate on n1 expires in 9d ") == true, "\(fired)"
            )
            #expect(try await node.report().alerts.map(\.code) == ["certificate_expires"])
        }

        /// Makes a certificate that began `daysAgo` days ago and expires in `days` days. `openssl req` cannot make one that begins in the past.
        private func makeCertificate(in folder: TemporaryFolder, daysAgo: Int, days: Int) async throws {
            let script = """
                cd '\(folder.path)'
                : > index
                printf '%s\\n' '[ca]' 'default_ca = a' '[a]' 'database = index' 'rand_serial = yes' 'new_certs_dir = .' 'policy = p' \
                    'default_md = sha256' '[p]' 'commonName = supplied' > ca.cnf
                openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=n1 -keyout key.pem -out request.pem
                begin=$(date --utc --date '\(daysAgo) days ago' +%Y%m%d%H%M%SZ)
                end=$(date --utc --date '\(days) days' +%Y%m%d%H%M%SZ)
                openssl ca -batch -config ca.cnf -selfsign -keyfile key.pem -in request.pem -notext -out cert.pem -startdate $begin -enddate $end
                """
            try await Command.succeed("/bin/sh", ["-ec", script])
        }

        @Test(
            "a disk is reported when it is nearly full, and before if it will be so within a day",
            .enabled("needs to mount a file system, as root may outside most containers") { await SmallDisk.isPermitted() })
        func disk() async throws {
            let node = try NodeProcess("n1", upstreamPort: nil, as: .init(), flags: ["--min-free", "4MiB", "--retain-bytes", "none"])
            try FileManager.default.createDirectory(atPath: node.dataDirectory, withIntermediateDirectories: false)
            let disk = try await SmallDisk(on: node.dataDirectory, bytes: 24 << 20)
            try await node.start()
            let healthy = await Scrape(of: [node])
            #expect(try await Promtool.alerts(after: [.held(healthy)]).keys.sorted() == ["KingbusNotReading"])

            try disk.fill("a little", bytes: 100_000)
            try await eventually("a disk that would soon be full to be reported") {
                let later = await Scrape(of: [node])
                return try await Promtool.alerts(after: [.repeated(healthy, later, minutes: 60)])["KingbusDiskFillsUp"] != nil
            }
            #expect(try await Promtool.alerts(after: [.held(await Scrape(of: [node]))])["KingbusDiskFillsUp"] == nil)
            try disk.fill("filler", bytes: 17 << 20)
            try await eventually("the disk to be reported") {
                try await Promtool.alerts(after: [.held(await Scrape(of: [node]))])["KingbusDiskFillsUp"] != nil
            }
            #expect(try await node.report().alerts.isEmpty)
        }
    }
}
