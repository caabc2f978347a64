import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Job
import Testing

@testable import kingbus_ctl

@Suite struct ProxyCommandTests {
    @Test(arguments: [
        ("--writers /run/mysql.sock", "cannot be a Unix socket"), ("--readers db1", "--readers must be an address"),
        ("--wait soon", "is not a duration"), ("--zone a/b", "a zone name must have"),
    ]) func `a wrong option is refused with the reason`(line: String, reason: String) throws {
        let error = try #require(throws: (any Error).self) { try ProxyCommand.parse(line.split(separator: " ").map(String.init)) }
        #expect(ProxyCommand.message(for: error).contains(reason))
    }

    @Test func `each cluster has a state file of its own`() throws {
        var access = ClusterAccess(endpoints: ["https://kb2:8707", "https://kb1:8707"])
        func file(_ variables: [String: String]) throws -> String {
            try ProxyCommand.defaultStateFile(for: access, environment: Environment(variables: variables))
        }
        #expect(try file(["HOME": "/h", "XDG_STATE_HOME": "relative"]) == "/h/.local/state/kingbus/proxy-kb1:8707.json")
        access.name = "shop"
        #expect(try file(["HOME": "/h", "XDG_STATE_HOME": "/s"]) == "/s/kingbus/proxy-shop.json")
        #expect(throws: ToolError.self) { try file([:]) }
    }

    @Test func `the status lists the proxies with their epochs, the silent ones first`() {
        var status = StatusAnswer(node: "n1", leader: "n1", appliedIndex: 9, executed: "", members: [])
        status.proxies = [
            ProxyStatus(name: "app1:6446", epoch: 5, silentSeconds: 1, following: true),
            ProxyStatus(name: "app2:6446", epoch: 4, silentSeconds: 20, following: false),
        ]
        let text = StatusText(status: status, palette: Palette(isOn: false)).text
        #expect(text.contains(/PROXY +EPOCH +STATE\napp2:6446 +4 +no contact for 20 ?s\napp1:6446 +5 +following\n/), "\(text)")
    }
}

@Suite struct PrimaryNewsTests {
    /// - Parameter answers: each as `NODE ADDRESS EPOCH [CLUSTER]`, with `-` for no primary.
    /// - Returns: those that are printed.
    private func printed(_ answers: String...) -> [String] {
        var news = PrimaryNews(endpoints: ["n1", "n2"])
        return answers.filter { answer in
            let words = answer.split(separator: " ").map(String.init)
            let server = words[1] == "-" ? nil : words[1]
            var primary = PrimaryAnswer(server: server, address: server, epoch: UInt64(words[2])!, step: server == nil ? .closed : .open)
            primary.cluster = words.dropFirst(3).first
            return news.take(primary, from: words[0], hasLeader: true)
        }
    }

    @Test func `each epoch is printed once, and a node that is behind prints nothing`() {
        #expect(printed("n1 a 1", "n1 - 2", "n1 b 2", "n2 a 1", "n1 a 3", "n2 b 2", "n2 a 3") == ["n1 a 1", "n1 b 2", "n1 a 3"])
    }

    @Test func `a new address within an epoch is printed once`() {
        #expect(printed("n1 a 1", "n2 a 1", "n1 b 1", "n2 a 1", "n2 b 1") == ["n1 a 1", "n1 b 1"])
    }

    @Test func `after a recovery, a lower epoch is printed only for another cluster`() {
        let recovered = "n1 b 1800000000 x"
        #expect(printed(recovered, "n1 a 4 x", "n2 a 4 x", "n1 a 4", "n1 c 1 y", "n2 c 1 y") == [recovered, "n2 c 1 y"])
    }

    @Test func `a lower epoch is printed as soon as all nodes report it`() {
        #expect(printed("n1 b 5", "n1 a 1", "n2 a 1", "n1 b 2") == ["n1 b 5", "n2 a 1", "n1 b 2"])
    }
}
