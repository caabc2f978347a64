import LogFormat
import Testing

@testable import NodeBase

/// What the audit trail says about a change.
@Suite struct ChangedFieldsTests {
    private func changes(_ change: (inout ClusterSettings) -> Void) -> ChangedFields {
        var old = ClusterSettings(segmentSize: 1 << 20)
        old.users = [ClusterSettings.User(name: "repl", sealedVerifier: [1])]
        old.consumers = [ClusterSettings.Consumer(name: "cdc", holdBytes: 7, expandCompressed: false, neededIndex: 1)]
        var new = old
        change(&new)
        return ChangedFields(old.auditedFields, new.auditedFields)
    }

    @Test func `only fields that differ are shown, and never a secret`() {
        let fields = changes { settings in
            settings.users[0].sealedVerifier = [2]
            settings.users.append(ClusterSettings.User(name: "new", sealedVerifier: [3]))
            settings.consumers[0].holdBytes = 8
        }
        #expect(fields.before == ["consumer cdc=hold_bytes 7", "user new=none", "user repl=(secret)"])
        #expect(fields.after == ["consumer cdc=hold_bytes 8", "user new=(set)", "user repl=(changed)"])
    }

    @Test func `what the cluster notes while it works is not a change`() {
        #expect(changes { $0.consumers[0].neededIndex = 99 }.isEmpty)
        #expect(changes { $0.upstream.version += 1 }.isEmpty)
    }

    @Test func `members are shown with their role and address`() {
        var membership = ClusterFixture.membership
        let old = membership.auditedFields
        membership.members.removeLast()
        membership.members[0].peerAddress = "kb9:7707"
        let fields = ChangedFields(old, membership.auditedFields)
        #expect(fields.before == ["n1=voter n1:7707", "n3=voter n3:7707"])
        #expect(fields.after == ["n1=voter kb9:7707", "n3=none"])
    }
}
