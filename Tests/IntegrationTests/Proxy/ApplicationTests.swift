import TestSupport
import Testing

extension IntegrationTests {
    /// WordPress repeats a statement after a lost connection, and ignores other errors. Django repeats nothing.
    @Suite("Applications") struct Applications {
        @Test(
            "WordPress and Django go through ten switchovers without error 1290, what they have reported is whole, and their rows are equal"
        )
        func switchovers() async throws {
            guard let source = try await InstalledClients.wordPress(), await InstalledClients.hasDjango() else {
                try skip("needs WordPress and Django, which scripts/clients cannot install")
            }
            let site = try await Site.forFailover().named()
            try await site.setComparison("100%")
            try await site.primary.execute(
                "CREATE DATABASE blog; CREATE DATABASE shop; GRANT ALL ON blog.* TO app; GRANT ALL ON shop.* TO app")
            let (proxy, folder) = (try await ProxyProcess(for: site), try TemporaryFolder("wordpress"))
            let blog = try WebApplication("wordpress", ["\(proxy.writers)", folder.path(""), source, "\(FreePort.next())"])
            let shop = try WebApplication("django_site", ["\(proxy.writers)"])
            for round in 1...10 {
                for application in [blog, shop] { try await application.waitForWrites() }
                try await site.expectEqualRows()
                try await site.requestPass()
                try await site.change(to: round.isMultiple(of: 2) ? "db1" : "db2")
                try await site.settleServers()
            }
            for application in [blog, shop] {
                try await application.waitForWrites()
                await application.process.kill()
                print(
                    "\(application.name): \(application.results("created").count) requests were whole, \(application.results("failed")) failed"
                )
            }
            #expect(try await site.rowHistory().alarms.map(\.message) == [])
            #expect(!folder.text("php.log").contains(/read-only|before_commit/))
            #expect(Set(shop.results("failed")).isSubset(of: ["2006", "2013"]))
            try await blog.expectWhole(
                at: site["db1"],
                """
                SELECT post_title, (SELECT COUNT(*) FROM blog.wp_term_relationships JOIN blog.wp_term_taxonomy USING (term_taxonomy_id)
                WHERE object_id = ID AND taxonomy = 'post_tag') FROM blog.wp_posts WHERE post_type = 'post'
                """)
            try await shop.expectWhole(
                at: site["db1"], "SELECT username, (SELECT COUNT(*) FROM shop.auth_user_groups WHERE user_id = u.id) FROM shop.auth_user u")
        }
    }
}

/// A program in `Programs` that creates items with two parts each.
private struct WebApplication {
    let name: String
    let process: ChildProcess
    private let folder: TemporaryFolder

    init(_ name: String, _ arguments: [String]) throws {
        (self.name, folder) = (name, try TemporaryFolder("application"))
        process = try ChildProcess(
            "/usr/bin/python3", ["\(Repository.root)/Tests/IntegrationTests/Proxy/Programs/\(name).py"] + arguments,
            standardOutput: folder.path("results"), standardError: folder.path("errors"))
    }

    /// The rest of each line that begins with this word.
    func results(_ word: String) -> [String] {
        folder.text("results").split(separator: "\n").filter { $0.hasPrefix(word) }.map { String($0.dropFirst(word.count + 1)) }
    }

    func waitForWrites() async throws {
        let wanted = results("created").count + 5
        try await eventually("requests of \(name)") { results("created").count >= wanted || !process.isRunning }
        try #require(process.isRunning, "\(folder.text("errors").suffix(2000))")
    }

    /// - Parameter query: gives the name of each item, and the number of its parts.
    func expectWhole(at server: MySQLServer, _ query: String) async throws {
        let parts = Dictionary(grouping: try await server.query(query)) { $0[0] }.mapValues { rows in rows.map { $0[1] } }
        #expect(results("created").filter { parts[$0] != ["2"] } == [], "\(name)")
    }
}
