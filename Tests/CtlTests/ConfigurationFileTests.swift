import ArgumentParser
import ClusterAPI
import Common
import Foundation
import Testing

@testable import ClusterSetup
@testable import Job
@testable import kingbus_ctl

@Suite struct ConfigurationFileTests {
    private func parse(_ text: String) throws -> ConfigurationFile {
        try ConfigurationFile(parsing: text, path: "/home/me/.config/kingbus/ctl.yaml", home: "/home/me")
    }

    @Test func `the file has addresses, and paths that begin at its folder or at the home directory`() throws {
        let file = try parse(
            """
            ---
            # production
            admin: https://kb1:8707,https://kb2:8707   # both
            token-file: 'token'
            tls-ca: ~/ca.pem
            """)
        #expect(file[.admin] == "https://kb1:8707,https://kb2:8707")
        #expect(file[.tokenFile] == "/home/me/.config/kingbus/token")
        #expect(file[.authority] == "/home/me/ca.pem")
        #expect(try parse("admin:\r\n  - http://a:1\r\n  - \"http://b:1\"\r\ntls-ca: /ca.pem\r\n")[.admin] == "http://a:1,http://b:1")
        #expect(try parse("") == ConfigurationFile())
    }

    @Test(arguments: [
        ("\nadmni: http://a:1", "line 2: unknown setting 'admni' (did you mean 'admin'?)"),
        ("token: topsecret", "line 1: tokens are not allowed"),
        ("token-file: topsecret\ntoken-file: x", "line 2: token-file is specified twice"),
        ("admin http://a:1", "line 1: expected NAME: VALUE"),
        ("token-file: 0123456789abcdef0123456789abcdef", "line 1: tokens are not allowed"), ("token-file:", "line 1: a value is missing"),
        ("admin: *topsecret", "line 1: a value cannot begin with *"), ("tls-ca: 'topsecret", "line 1: the quotes"),
        ("tls-ca:\n- topsecret", "line 1: tls-ca must be a single value"), ("tls-ca: a\n admin: topsecret", "line 2: unexpected colon"),
    ]) func `an error names the file and the line, and shows no value`(text: String, message: String) throws {
        let error = try #require(throws: ToolError.self) { try parse(text) }
        #expect(error.code == .usage)
        #expect(error.message.hasPrefix("/home/me/.config/kingbus/ctl.yaml, " + message))
        #expect(!error.description.contains("topsecret") && !error.description.contains("0123456789"))
    }

    @Test func `an option wins over the environment, and the environment over the file`() throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: "kingbus-ctl-\(UUID().uuidString)")
        defer { try? FileManager.default.removeItem(at: folder) }
        let path = folder.path(percentEncoded: false)
        try FileManager.default.createDirectory(at: folder.appending(path: "kingbus"), withIntermediateDirectories: true)
        try Data("admin: http://file:1\ntoken-file: /file\ntls-ca: /file\n".utf8).write(to: folder.appending(path: "kingbus/ctl.yaml"))
        var environment = Environment(variables: ["XDG_CONFIG_HOME": path, "HOME": "/nowhere"])
        func access(_ arguments: String...) throws -> ClusterAccess {
            try ClusterAccess(try ConnectionOptions.parse(arguments), environment: environment)
        }

        #expect(try access() == ClusterAccess(endpoints: ["http://file:1"], tokenFile: "/file", authority: "/file"))
        let refusal = ToolError(.notPermitted, "it needs a token")
        let other = try access("--admin", "http://other:1")
        #expect(other.tokenFile == nil && other.explained(refusal).description.contains("only to the addresses in that file"))
        #expect(try access().explained(refusal) == refusal)
        environment.variables?["KINGBUS_ADMIN"] = "http://variable:1"
        environment.variables?["KINGBUS_TOKEN_FILE"] = "/variable"
        environment.variables?["KINGBUS_CA"] = ""
        #expect(try access() == ClusterAccess(endpoints: ["http://variable:1"], tokenFile: "/variable", authority: nil))
        #expect(
            try access("--admin", "http://option:1", "--token-file", "/option", "--tls-ca", "/option")
                == ClusterAccess(endpoints: ["http://option:1"], tokenFile: "/option", authority: "/option"))
        environment.variables = ["HOME": "/nowhere"]
        #expect(try access().endpoints == [AdminClient.defaultEndpoint])
    }

    @Test(arguments: [
        "admin: [http://a:1, http://b:1]", "admin: # both\n- http://a:1\n\t\n- 'http://b:1'", "admin:\n  http://a:1,http://b:1",
        "---\ntls-ca: ''\n---\nadmin: http://a:1,http://b:1\n--- # end", "admin: http://a:1 # first\n\n- http://b:1",
        "admin: # both\n\t-http://a:1\n    - 'http://b:1'",
    ]) func `addresses are a list, or a value with commas`(text: String) throws {
        #expect(try parse(text)[.admin] == "http://a:1,http://b:1")
    }

    @Test(arguments: ["/a: b/ca.pem", "/ca:", "/team's files/ca.pem", "/a#b", "/a 'b #c'/d", "/a\\b"])
    func `a path needs no quotes`(path: String) throws { #expect(try parse("tls-ca: \(path)  # ours")[.authority] == path) }

    @Test func `the files that init and install write are read`() throws {
        let file = try parse("admin: https://[::1]:8707,https://kb2:8707\ntoken-file: '/a: b/#c/token'\ntls-ca: ca.pem\n")
        #expect(file[.admin] == "https://[::1]:8707,https://kb2:8707" && file[.tokenFile] == "/a: b/#c/token")
    }

    @Test(arguments: ["/team's files/token", "/a\nb/token", "/a\\b #c/token"]) func `a cluster in any folder becomes known`(path: String)
        throws
    {
        let folder = FileManager.default.temporaryDirectory.appending(path: "kingbus-ctl-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        let known = KnownClusters(Environment(variables: ["XDG_CONFIG_HOME": folder.path(percentEncoded: false)]))
        #expect(known.add("shop", ClusterAccess(endpoints: ["https://kb1:8707"], tokenFile: path)) == nil)
        #expect(try ConfigurationFile(reading: known.path(of: "shop") ?? "", home: nil)[.tokenFile] == path)
    }
}
