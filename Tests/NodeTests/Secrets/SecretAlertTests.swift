import ClusterAPI
import Common
import NIOCore
import Testing

@testable import NodeBase
@testable import NodeStatus

/// What a cluster of three reports about its secret files. The leader is n1.
@Suite struct SecretAlertTests {
    private func secret(_ first: String, check: String = "A", needsOther: Bool = false, unreadable: [String] = []) -> SecretReport {
        var report = SecretReport(first: first, check: check)
        report.needsOther = needsOther
        report.unreadable = unreadable
        report.lacksClusterSecret = !unreadable.isEmpty
        return report
    }

    /// - Parameter secrets: what n1, n2 and n3 report.
    private func view(_ secrets: SecretReport..., silent: Set<String> = []) -> ClusterView {
        let reports = zip(["n1", "n2", "n3"], secrets).map { name, secret in
            var report = ClusterFixture.report(name, role: name == "n1" ? .leader : .follower)
            report.secret = secret
            return report
        }
        return ClusterFixture.view(
            own: reports[0], leader: "n1",
            heard: reports.dropFirst().map { ($0, silent.contains($0.name) ? .seconds(9) : .zero) })
    }

    private func messages(_ view: ClusterView) -> [String] { view.secretAlerts.map { "\($0.code): \($0.message)" } }

    @Test func `a cluster with one secret has no alert`() {
        let (old, new) = (secret("A"), secret("B", check: "B"))
        #expect(messages(view(old, old, old)) == [] && messages(view(new, new, new)) == [])
    }

    @Test func `the passwords are encrypted again once all members have the same first line`() {
        let (old, new) = (secret("A"), secret("B", needsOther: true))
        let begin = "secret_change: the secret file has a new secret in its first line, but the old secrets are still needed: "
        #expect(messages(view(new, old, old)) == [begin + "n2 has a different first line; n3 has a different first line"])
        #expect(messages(view(old, new, new)) == [begin + "n1 has a different first line"])
        #expect(messages(view(new, new, new, silent: ["n3"])) == [begin + "n3 is not reachable"])
        for waiting in [view(new, old, old), view(new, new, new, silent: ["n3"])] { #expect(!waiting.agreesOnSecret) }
        #expect(view(new, new, new).agreesOnSecret)
        #expect(messages(view(new, new, new)) == [begin + "the leader is re-encrypting the passwords"])
        // The change is committed, and one member is behind.
        let done = secret("B", check: "B")
        #expect(messages(view(done, done, new)) == [begin + "n3 has not received the change yet"])
        #expect(messages(view(done, done, secret("B", unreadable: ["user repl"]))) == [])
    }

    @Test func `members with another token or CA are named, unless their secret allows no comparison`() {
        func alerts(_ prints: [String: String]..., silent: Set<String> = [], lastSecret: String = "A") -> [AlertAnswer] {
            var view = view(secret("A"), secret("A"), secret(lastSecret), silent: silent)
            view.own.fingerprints = prints[0]
            for (id, heard) in view.received { view.received[id]?.report.fingerprints = prints[heard.report.name == "n2" ? 1 : 2] }
            return view.secretAlerts
        }
        let (old, new) = (["token": "1", "read-token": "2", "ca": "3"], ["token": "4", "read-token": "2", "ca": "5"])
        let end = ", so an old token or CA may still be accepted"
        #expect(alerts(new, new, old).map(\.message) == ["n3 does not have the same admin token, CA file as n1, n2" + end])
        #expect(alerts(["read-token": "6"], old, old).map(\.message) == ["n1 does not have the same read token as n2, n3" + end])
        #expect(alerts(new, [:], old).map { $0.code == "secret_change" && $0.hint.hasPrefix("Install the newest bundle") } == [true])
        #expect(alerts(new, new, new).isEmpty && alerts(new, new, [:]).isEmpty)
        #expect(alerts(new, new, old, silent: ["n3"]).isEmpty && alerts(new, new, old, lastSecret: "B").isEmpty)
    }

    @Test func `a fingerprint cannot be computed without the secret`() {
        func fingerprint(_ token: String, key: UInt8) -> String {
            Sealer(key: [UInt8](repeating: key, count: Sealer.keyBytes)).fingerprint(of: Array(token.utf8))
        }
        #expect(fingerprint("a", key: 1) == fingerprint("a", key: 1))
        #expect(Set([fingerprint("a", key: 1), fingerprint("b", key: 1), fingerprint("a", key: 2)]).count == 3)
    }

    @Test func `a member with another secret file than the others is told to copy it`() throws {
        let wrong = secret("X", unreadable: ["upstream", "user repl"])
        let view = view(secret("A"), secret("A"), wrong)
        let alert = try #require(view.secretAlerts.first)
        #expect(view.secretAlerts.count == 1 && alert.code == "secret_wrong" && alert.message.hasPrefix("n3 cannot decrypt"))
        #expect(alert.hint.contains("from n1 to n3"))
    }

    @Test func `if no member has the secret, the alert names the passwords to set again, with the commands`() throws {
        let lost = secret("B", unreadable: ["upstream", "user repl"])
        let view = view(lost, lost, lost, silent: ["n3"])
        let alert = try #require(view.secretAlerts.first)
        #expect(view.secretAlerts.count == 1 && alert.code == "secret_lost" && alert.message.hasSuffix(": upstream, user repl"))
        #expect(alert.hint.contains("upstream set") && alert.hint.contains("users passwd") && !alert.hint.contains("servers add"))
        // A member that is down must not prevent it. One that has another file must.
        #expect(view.agreesOnSecret)
        #expect(!self.view(lost, lost, lost, silent: ["n2", "n3"]).agreesOnSecret)
        let other = self.view(lost, lost, secret("C", unreadable: ["user repl"]))
        #expect(!other.agreesOnSecret)
        #expect(other.secretAlerts.first?.hint.hasPrefix("Use the same secret file (--secret-file) on all nodes") == true)
    }
}
