import Foundation
import Glibc
import TestSupport
import Testing

/// The live page in a headless Chromium, which chromedriver controls.
private struct Browser: Sendable {
    private let port: Int
    private let space: NetworkNamespace?
    private var session = ""

    /// Opens a page, and closes the browser afterwards.
    ///
    /// - Parameter space: the network to run in.
    static func show(_ address: String, in space: NetworkNamespace? = nil, _ body: (Browser) async throws -> Void) async throws {
        try await Command.succeed("\(Repository.root)/scripts/install", ["browser"], within: .seconds(600))
        var browser = Browser(port: FreePort.next(), space: space)
        let (executable, arguments) = NetworkNamespace.command("/usr/bin/env", ["chromedriver", "--port=\(browser.port)"], in: space)
        let driver = try ChildProcess(executable, arguments)
        let flags = ["--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage"]
        let options: [String: Any] = ["capabilities": ["alwaysMatch": ["goog:chromeOptions": ["args": flags]]]]
        try await eventually("the driver to start") { [browser] in try await browser.request("GET", "/status") != nil }
        let session = try await browser.post("/session", options)
        browser.session = try #require((session as? [String: Any])?["sessionId"] as? String, "\(session ?? "")")
        let result: Result<Void, any Error>
        do {
            _ = try await browser.post("/session/\(browser.session)/url", ["url": address])
            result = .success(try await body(browser))
        } catch { result = .failure(error) }
        // Without this request, the browser would continue to run after the driver has ended.
        _ = try? await browser.post("/session/\(browser.session)/goog/cdp/execute", ["cmd": "Browser.close", "params": [:]])
        try await driver.terminate()
        try result.get()
    }

    /// The text that a person sees.
    func text() async throws -> String {
        let script: [String: Any] = ["script": "return document.body.innerText", "args": []]
        return try await post("/session/\(session)/execute/sync", script) as? String ?? ""
    }

    /// Waits until the page shows something, and expects that to take about two seconds at most.
    func expect(_ text: String) async throws {
        let start = ContinuousClock.now
        var shown = ""
        do {
            try await eventually("the page to show '\(text)'", within: .seconds(30)) {
                shown = try await self.text()
                return shown.contains(text)
            }
        } catch { throw CommandFailed(description: "\(error); it shows:\n\(shown)") }
        let time = ContinuousClock.now - start
        print("the page shows '\(text)' after \(time)")
        #expect(time < .milliseconds(2500).ifQuiet)
    }

    private func post(_ path: String, _ body: [String: Any]) async throws -> Any? {
        try await request("POST", path, String(decoding: JSONSerialization.data(withJSONObject: body), as: UTF8.self))
    }

    private func request(_ method: String, _ path: String, _ json: String? = nil) async throws -> Any? {
        let answer = try await onThread { try NamespaceClient(in: space, port: port, withinSeconds: 60).request(method, path, json).body }
        return (try JSONSerialization.jsonObject(with: answer) as? [String: Any])?["value"]
    }
}

extension IntegrationTests.AlertRules {
    @Test("the live page shows a killed node, a disk that stands still and a replica that falls behind")
    func page() async throws {
        let servers = try Site.current
        try await servers.settleAlerts()
        let leader = try await servers.cluster.waitForLeader()
        let others = servers.cluster.others(than: leader.name)
        try await Browser.show(leader.adminURL + "/") { page in
            try await eventually("the page to be quiet") { try await page.text().contains("All is well") }
            await others[0].kill()
            try await page.expect("no answer for")
            try await others[0].start()
            try await servers.settleAlerts()
            try await eventually("the page to be quiet") { try await page.text().contains("All is well") }

            try servers.disk.begin(others[1].name)
            try await servers.write(rows: 1, secondsAgo: 0)
            try await page.expect("no answer from its disk for")
            try servers.disk.end(others[1].name)
            // The replica may read from that node. If it stopped inside the new row, its lag would be the age of that row.
            try await servers.settleAlerts()

            servers["replica"].signal(SIGSTOP)
            try await servers.write(rows: 24, secondsAgo: 60)
            try await page.expect("The replica reports (server_id")
            servers["replica"].signal(SIGCONT)
        }
    }
}

extension IntegrationTests.NetworkFaults {
    @Test("the live page shows a node that is cut off from the others")
    func page() async throws {
        let site = try await Site.repaired()
        let leader = try await site.leaderIndex()
        let other = (leader + 1) % site.cluster.nodes.count
        try await Browser.show(site.cluster.nodes[leader].adminURL + "/", in: site.cluster.nodes[leader].machine?.space) { page in
            try await eventually("the page to be quiet") { try await page.text().contains("All is well") }
            try await site.network.apply([.partition], to: other)
            try await page.expect("no answer for")
            try await site.network.apply([], to: other)
        }
        try await site.settleNodes()
    }
}
