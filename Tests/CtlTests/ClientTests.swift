import ArgumentParser
import ClusterAPI
import Common
import NIOHTTP1
import Testing

@testable import Job
@testable import kingbus_ctl

@Suite struct ClientTests {
    @Test("admin addresses are separated by commas, and may end with a slash")
    func endpoints() throws {
        #expect(try AdminClient.endpoints(parsing: "http://n1:8707/, https://n2:8707") == ["http://n1:8707", "https://n2:8707"])
    }

    @Test(
        "other text is refused as an admin address, and an error shows no password",
        arguments: ["", ",", "n1:8707", "ftp://n1", "http://", "http://n1/v1", "http://n1?x", "http://u:secret@n1"])
    func badEndpoints(text: String) {
        let error = #expect(throws: ToolError.self) { try AdminClient.endpoints(parsing: text) }
        #expect(error.map { "\($0)".contains("secret") } == false)
    }

    @Test(
        "an error of the API is shown with its message and its hint",
        arguments: [("read it again", "; read it again"), ("Read it again.", ". Read it again."), ("", "")])
    func apiErrors(hint: String, ending: String) {
        let body = Array(#"{"error":{"code":"conflict","message":"version 3 is not the current one","hint":"\#(hint)"}}"#.utf8)
        let error = AdminClient.failure(.conflict, body, "http://n1")
        #expect(error.code == .failure)
        #expect(error.description == "http://n1: version 3 is not the current one" + ending)
    }

    @Test(
        "an error that is not the API's own still gets an exit code",
        arguments: [(401, ToolError.Code.notPermitted), (403, .notPermitted), (500, .failure)])
    func otherErrors(status: Int, code: ToolError.Code) {
        #expect(AdminClient.failure(HTTPResponseStatus(statusCode: status), Array("<html>".utf8), "http://n1").code == code)
    }

    @Test("a node without a leader counts as unreachable, and a slow leader as timed out")
    func noLeader() {
        let body = Array(#"{"error":{"code":"no_leader","message":"there is no leader","hint":"try again"}}"#.utf8)
        #expect(AdminClient.failure(.serviceUnavailable, body, "http://n1").code == .unreachable)
        #expect(AdminClient.failure(.gatewayTimeout, [], "http://n1").code == .timedOut)
        #expect(AdminClient.failure(.serviceUnavailable, [], "http://n1").code == .failure)
    }

    @Test("a node that does not know a path runs an older release, and others are asked")
    func olderRelease() {
        let body = Array(#"{"error":{"code":"not_found","message":"there is nothing at this path","hint":"GET /v1/openapi.json"}}"#.utf8)
        let error = AdminClient.failure(.notFound, body, "http://n1")
        #expect(error.code == .unreachable)
        #expect(error.message == "http://n1: the node runs an older release, which does not support this request")
        #expect(AdminClient.noAnswer([error]) == error)
        let unknown = Array(#"{"error":{"code":"unknown_user","message":"there is no user 'cdc'","hint":""}}"#.utf8)
        #expect(AdminClient.failure(.notFound, unknown, "http://n1").code == .failure)
    }

    @Test("a CA file that cannot be read is reported before any request")
    func authority() async {
        let error = await #expect(throws: ToolError.self) {
            try await AdminClient.with(
                ["https://127.0.0.1:1"], authority: "/nowhere/ca.pem", tool: "test"
            ) { client async throws(ToolError) in try await client.request(API.status) }
        }
        #expect(error?.code == .usage && error?.message.contains("/nowhere/ca.pem") == true)
    }

    @Test("columns are as wide as their widest cell, and no line ends with a space")
    func table() {
        var table = Table(["A", "BBB", "C"])
        table.add(["1234", "", "x"])
        table.add(["é", "2", ""])
        #expect(table.text == "A     BBB  C\n1234       x\né     2\n")
        // Anyone can connect under such a name.
        #expect(Table(["a\u{1b}[2J"]).text == "a?[2J\n")
    }
}

@Suite struct UpstreamTests {
    @Test("the help says which servers can replace the upstream")
    func help() {
        let help = KingbusCtl.helpMessage(for: UpstreamCommand.Set.self, columns: 1000)
        #expect(help.contains("If no new server is usable or about to catch up, the upstream is left unchanged"))
    }

    @Test("a password in a URL is removed from it")
    func password() throws {
        let urls = try UpstreamURLs(parsing: ["mysql://repl:s%40cret@db1:3306?ssl-mode=required", "mysql://repl@db2"])
        #expect(urls.password == "s@cret")
        #expect(urls.urls == ["mysql://repl@db1:3306?ssl-mode=required", "mysql://repl@db2:3306"])
    }

    @Test("URLs that cannot be an upstream are refused, and the error shows no password")
    func refused() {
        let lists = [
            ["mysql://repl:topsecret@"], ["mysql://db1"], ["http://db1"], ["mysql://a:topsecret@db1", "mysql://a:other@db2"],
            ["mysql://a:1/topsecret@db1"], ["mysql://a:1?topsecret@db1"],
        ]
        for list in lists {
            do throws(ToolError) {
                _ = try UpstreamURLs(parsing: list)
                Issue.record("\(list) is accepted")
            } catch {
                #expect(error.code == .usage)
                #expect(!error.description.contains("topsecret"))
            }
        }
    }

    @Test("any JSON object can be shown as rows")
    func rows() throws {
        let body = Array(#"{"version":3,"urls":["a","b"],"reason":null,"started":true,"lag":0.5,"more":{"x":1},"none":""}"#.utf8)
        #expect(
            try JSONRows.text(body) == "lag      0.5\nmore     x=1\nnone     -\nreason   -\nstarted  yes\nurls     a, b\nversion  3\n")
    }
}
