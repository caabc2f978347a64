import TestSupport
import Testing

extension IntegrationTests {
    /// The guide for the upgrade of MySQL, with real data directories.
    @Suite("MySQL upgrade") struct MySQLUpgrade {
        @Test("the guide leads from 8.0 to 8.4, back, and on to 9.7, and loses no confirmed commit")
        func guide() async throws {
            try await MySQLRelease.v80.require()
            try await MySQLRelease.v84.require()
            let site = try await ShortWay(in: try TemporaryFolder("upgrade"), release: .v80)
            let (db1, db2) = (site.servers[0], site.servers[1])
            try await db1.execute("CREATE USER writer; GRANT ALL ON safe.* TO writer")
            // A site that began before 8.0 has these two plugins, and 9.7 has neither.
            try await db1.execute("ALTER USER app IDENTIFIED WITH mysql_native_password BY '\(UpgradeGuide.password)'")
            for server in site.servers { try await server.execute("INSTALL PLUGIN rpl_semi_sync_master SONAME 'semisync_master.so'") }
            try await site.start()

            let guide = UpgradeGuide(at: site)
            try await guide.clients.write {
                let advice = try await guide.check(primary: db1)
                #expect(advice.contains("These accounts use mysql_native_password: 'app'@'%'"), "\(advice)")
                try await guide.upgrade(db2, to: .v84)
                try await guide.switchOver(to: db2)
                try await guide.upgrade(db1, to: .v84)

                try await guide.goBack(db1, to: .v80)
                try await guide.switchOver(to: db1)
                // Its copy lacks all that it has written as the primary.
                try await guide.goBack(db2, to: .v80)

                try await guide.returnToNewer(db2, .v84)
                try await guide.switchOver(to: db2)
                try await guide.returnToNewer(db1, .v84)

                try await guide.check(primary: db2)
                try await guide.upgrade(db1, to: .newest)
                try await guide.switchOver(to: db1)
                try await guide.upgrade(db2, to: .newest)
            }
            try await CommitJudge(site: site, clients: guide.clients).expectNothingLost(from: db1)
            try await Command.succeed(
                try await RealServers.program("mysql", of: .newest),
                ["--host=127.0.0.1", "--port=\(site.proxyPort)", "--user=app", "--execute=SELECT COUNT(*) FROM safe.t"],
                environment: ["MYSQL_PWD": UpgradeGuide.password])
            say("\(guide.clients.reported.count) confirmed commits")
        }
    }
}
