import MySQLClient
import MySQLWire
import Testing

@testable import ClusterSetup

/// The commands in a refusal of `bypass` after a certificate has failed.
@Suite struct CertificateDetourTests {
    private func advice(
        _ failures: [String: ClientError.CertificateOwner], authority: String = "/dev/null", isReplacing: Bool = false,
        hasLeader: Bool = true
    ) throws -> String {
        let logins = try ["db1", "db2"].map { name in
            let url = try MySQLURL(parsing: "mysql://kingbus@\(name)?ssl-ca=\(authority)&ssl-cert=/c&ssl-key=/k")
            return BypassJob.Login(name: name, url: url, passwordFile: "pw")
        }
        let typed = BypassJob.Invocation(
            connection: ["-c", "shop"], options: ["--reason", "two words"], passwordFile: "pw", clusterFile: "shop/shop.yaml")
        let detour = CertificateDetour(registered: logins, named: [], invocation: typed)
        return try #require(detour.advice(around: failures, isReplacing: isReplacing, hasLeader: hasLeader))
    }

    @Test func `only the server that has failed is not verified, and the options stay`() throws {
        #expect(
            try advice(["db1": .server]) == """
                Alternatively, log in without verifying the certificate of db1. To do so, run: kingbus-ctl -c shop bypass \
                'mysql://kingbus@db1:3306?ssl-mode=required&ssl-cert=/c&ssl-key=/k' \
                'mysql://kingbus@db2:3306?ssl-ca=/dev/null&ssl-cert=/c&ssl-key=/k' --password-file pw --reason 'two words'
                """)
    }

    @Test func `without the client certificate, an administrator logs in, and verifies the servers`() throws {
        let urls = "'mysql://root@db1:3306?ssl-ca=/dev/null' 'mysql://root@db2:3306?ssl-ca=/dev/null'"
        #expect(try advice(["db1": .client]).hasSuffix("bypass \(urls) --reason 'two words'"))
    }

    @Test func `servers add is advised only if a leader can use it, and with the apply that takes it back`() throws {
        let text = try advice(["db2": .server], isReplacing: true)
        #expect(text.contains("kingbus-ctl apply shop/shop.yaml") && text.contains("servers add db2") && !text.contains("add db1"))
        #expect(try advice(["db2": .server], isReplacing: true, hasLeader: false).hasSuffix("and run this command again."))
        #expect(try !advice(["db2": .server], authority: "/missing", isReplacing: true).contains("servers add"))
        #expect(try !advice(["db2": .client], isReplacing: true).contains("servers add"))
    }
}
