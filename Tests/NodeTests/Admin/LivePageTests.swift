import Foundation
import Hummingbird
import Testing

@testable import NodeAdmin

/// `GET /`.
@Suite struct LivePageTests {
    @Test func `the page needs no token, and its policy allows nothing but its own style and script`() async throws {
        let reply = try await AdminFixture().ask(.get, "/", tokens: AdminTokens(full: AdminFixture.fullToken))
        #expect(reply.status == 200)
        #expect(reply.headers[.contentType] == "text/html; charset=utf-8")
        #expect(reply.text == LivePage.html)
        let policy = try #require(reply.headers[.contentSecurityPolicy])
        #expect(policy.hasPrefix("default-src 'none'; ") && !policy.contains("unsafe"))
        // What the browser hashes: everything between the tags.
        #expect(try Self.content(of: "style") == LivePage.style && Self.content(of: "script") == LivePage.script)
        #expect(policy.matches(of: /'sha256-[A-Za-z0-9+\/]{43}='/).count == 2)
    }

    /// The text of the page's only element of this kind.
    private static func content(of tag: String) throws -> String {
        let parts = LivePage.html.components(separatedBy: "<\(tag)>")
        #expect(parts.count == 2)
        return try #require(parts.last?.components(separatedBy: "</\(tag)>").first)
    }

    @Test func `the page loads nothing from elsewhere, and makes no markup from text`() {
        #expect(LivePage.html.matches(of: /(?:src|url|@import|innerHTML|insertAdjacent|document\.write|eval)\s*[=(]/).isEmpty)
        // Names of formats, which are not loaded.
        let addresses = Set(LivePage.html.matches(of: /https?:\/\/[a-z0-9.\/]+/).map { String($0.output) })
        #expect(addresses == ["http://www.w3.org/1999/xhtml", "http://www.w3.org/2000/svg"])
    }

    @Test func `the page asks only for paths that exist`() async throws {
        let fixture = AdminFixture()
        let paths = LivePage.script.matches(of: /["`](v1\/[a-z]+)/).map { "/\($0.output.1)" }
        #expect(
            Set(paths) == ["/v1/status", "/v1/consumers", "/v1/segments", "/v1/retention", "/v1/servers", "/v1/samples", "/v1/history"])
        for path in paths { #expect(try await fixture.ask(.get, path).status == 200) }
    }
}
