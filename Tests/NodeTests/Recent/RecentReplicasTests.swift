import ClusterAPI
import TestSupport
import Testing

@testable import NodeStatus

@Suite struct RecentReplicasTests {
    private func replica(_ serverID: UInt32, uuid: String? = nil, node: String = "n1", port: Int = 5000) -> ReplicaStatus {
        ReplicaStatus(
            id: 7, node: node, user: "repl", address: "10.0.0.9:\(port)", serverID: serverID, serverUUID: uuid, state: .waiting,
            sentGTID: nil, lagTransactions: 0, lagSeconds: 0)
    }

    @Test func `a replica that has gone stays for an hour, with its name`() {
        var recent = RecentReplicas()
        var named = replica(2, uuid: "u2")
        named.name = "reports"
        recent.record([named, replica(3)], at: 60)
        recent.record([replica(3)], at: 61)
        recent.record([], at: 3659)
        #expect(recent.gone(from: [], except: []).map(\.name) == ["repl@10.0.0.9", "reports"])
        #expect(recent.gone(from: [], except: []).map(\.lastSeen) == ["1970-01-01T00:01:01Z", "1970-01-01T00:01:00Z"])
        recent.record([], at: 3660)
        #expect(recent.gone(from: [], except: []).map(\.serverID) == [3])
    }

    @Test func `a replica at another node, a registered server and a tool without an identity have not gone`() {
        var recent = RecentReplicas()
        recent.record([replica(2, uuid: "u2"), replica(3), replica(4, uuid: "u4"), replica(0)], at: 60)
        let moved = [replica(2, uuid: "u2", node: "n2", port: 5001), replica(3, node: "n3", port: 5002)]
        #expect(recent.gone(from: moved, except: []).map(\.serverID) == [4])
        #expect(recent.gone(from: moved, except: ["u4"]).isEmpty)
    }

    @Test(.enabled(if: runsAllTests))
    func `of many replicas that have gone, the latest are kept`() {
        var recent = RecentReplicas()
        for number in UInt32(1)...230 { recent.record([replica(number)], at: UInt64(number)) }
        let latest: [UInt32] = (31...230).reversed()
        #expect(recent.gone(from: [], except: []).map(\.serverID) == latest)
        // The others are forgotten, not only left out.
        #expect(recent.gone(from: latest.map { replica($0) }, except: []).map(\.serverID) == [30])
    }
}
