import ClusterAPI
import Foundation
import NIOCore
import TestSupport
import Testing

@testable import Proxy

@Suite struct ClusterKnowledgeTests {
    private let closed = "no new primary has been promoted yet"
    private let saved = ProxyState(primary: KnownPrimary(RoutingAnswer(.open, "db1", epoch: 4), after: nil))

    @Test(arguments: [false, true]) func `without a leader between two primaries, clients go to the former one`(hasSurvivor: Bool) {
        var proxy = Listener()
        proxy.hear(.init(.open, "db1", epoch: 1))
        var (overruled, change) = (proxy, RoutingAnswer(.closed, epoch: 2))
        overruled.hear(change, hasLeader: false)
        overruled.now = overruled.now + .minutes(1)
        #expect(overruled.way() == closed)
        change.mayUseFormer = true
        proxy.hear(change)
        proxy.now = proxy.now + .minutes(1)
        #expect(proxy.way() == closed)
        proxy.lose("n1", "n2", "n3")
        if hasSurvivor { proxy.hear(.init(.chosen, epoch: 2, index: 21), from: "n2", hasLeader: false) }
        #expect(proxy.way().hasPrefix(closed))
        proxy.now = proxy.now + ClusterKnowledge.leaderlessTime
        #expect(proxy.way() == "db1" && proxy.knowledge.primary?.former?.name == "db1")
        proxy.hear(.init(.closed, epoch: 2))
        #expect(proxy.way() == closed)
        // Another server has been the primary in between.
        (change.primary.epoch, change.index) = (3, 30)
        proxy.hear(change, hasLeader: false)
        proxy.now = proxy.now + .minutes(1)
        #expect(proxy.way() == closed)
    }

    @Test func `writers wait from the closing of a primary until a node has seen the next one writable`() {
        var proxy = Listener()
        #expect(proxy.way() == "no Kingbus node has responded yet")
        proxy.hear(.init(.leaving, "db1", epoch: 1))
        #expect(proxy.way() == "db1")
        proxy.hear(.init(.leaving, "db1", epoch: 1, writable: false))
        #expect(proxy.way() == "the primary db1 is not writable" && proxy.way(.reader) == "db1")
        proxy.hear(.init(.closed, epoch: 2))
        #expect(proxy.way() == closed && proxy.way(.reader) == closed)
        proxy.hear(.init(.open, "db2", epoch: 2, writable: nil), from: "n3")
        #expect(proxy.way() == "no Kingbus node has confirmed yet that the primary db2 is writable")
        proxy.hear(.init(.open, "db2", epoch: 2, writable: false))
        #expect(proxy.way() == "the primary db2 is not writable")
        proxy.hear(.init(.open, "db2", epoch: 2))
        #expect(proxy.way() == "db2")
    }

    @Test(arguments: [false, true]) func `a drain ends with the leader, unless the primary is read-only by then`(isReadOnly: Bool) {
        var (proxy, drain) = (Listener(), RoutingAnswer(.leaving, "db1", epoch: 1))
        proxy.hear(drain, from: "n2")
        #expect(!proxy.knowledge.directions(at: proxy.now).isDraining)
        drain.drain = 7
        proxy.hear(drain)
        #expect(proxy.way() == "a switchover from the primary db1 is in progress" && proxy.way(.reader) == "db1")
        var informed = proxy
        informed.hear(.init(.open, "db1", epoch: 1, index: 19), from: "n3")
        #expect(informed.way() == "db1")
        proxy.lose("n1")
        proxy.hear(.init(.leaving, "db1", epoch: 1, writable: !isReadOnly), from: "n2")
        #expect(proxy.knowledge.directions(at: proxy.now).isDraining == isReadOnly)
        proxy.lose("n2", "n3")
        #expect(!proxy.knowledge.directions(at: proxy.now).isDraining && proxy.way() == "db1")
    }

    @Test func `a replica is unfit only if a node with a leader says so`() {
        var proxy = Listener()
        func hold() -> Directions.Hold? {
            proxy.knowledge.directions(at: proxy.now).hold(of: .reader, at: .init(name: "db2", address: "b"))
        }
        proxy.hear(.init(.open, "db1", epoch: 1))
        #expect(hold() == .unfitReplica)
        proxy.hear(.init(.open, "db1", epoch: 1), hasLeader: false)
        #expect(hold() == nil)
        proxy.hear(.init(.none, epoch: 1, index: 99))
        #expect(hold() == nil)
    }

    @Test func `with one replica, proxies prefer different ones, and stay at the one that has their readers`() {
        var (even, odd) = (Listener(seed: 0), Listener(seed: 1))
        let answer = RoutingAnswer(.open, "db1", epoch: 1, replicas: [("db2", nil, 0), ("db3", nil, 0)])
        even.hear(answer)
        odd.hear(answer)
        #expect(even.way(.reader) == "db2" && odd.way(.reader) == "db3" && even.way(.reader, avoided: ["db2:3306"]) == "db3")
        #expect(even.way(.reader, readers: ["db3:3306": 1]) == "db3")
    }

    @Test func `what a replaced node has reported counts no longer`() {
        var proxy = Listener()
        proxy.hear(.init(.open, "db1", epoch: 1, writable: false))
        proxy.knowledge.setEndpoints(["n4"], at: proxy.now)
        proxy.hear(.init(.closed, epoch: 2))
        #expect(proxy.way() == "db1")
        proxy.hear(.init(.open, "db2", epoch: 2), from: "n4")
        #expect(proxy.way() == "db2")
    }

    @Test func `a node that is behind changes nothing, whether by an epoch or by a step`() {
        var proxy = Listener()
        proxy.hear(.init(.open, "db2", epoch: 2))
        proxy.hear(.init(.open, "db1", epoch: 1, index: 99, replicas: [("db2", nil, 0)]), from: "n2")
        proxy.hear(.init(.chosen, epoch: 2), from: "n3")
        #expect(proxy.way() == "db2" && proxy.knowledge.directions(at: proxy.now).replicas.isEmpty)
    }

    @Test func `the newest answer of the primary decides, also at a node that is some entries behind`() {
        var proxy = Listener()
        proxy.hear(.init(.open, "db1", epoch: 1, index: 50, writable: false))
        proxy.hear(.init(.open, "db1", epoch: 1, index: 48), from: "n2")
        proxy.hear(.init(.open, "db1", epoch: 1, index: 51, writable: false, age: 90), from: "n3")
        #expect(proxy.way() == "db1")
    }

    @Test func `a primary that no node reaches gets writers after a moment`() {
        var proxy = Listener()
        proxy.hear(.init(.open, "db1", epoch: 1, writable: nil))
        #expect(proxy.way() != "db1")
        proxy.now = proxy.now + ClusterKnowledge.openingTime
        #expect(proxy.way() == "db1")
    }

    @Test func `without nodes, all clients go to the last primary, even if that was read-only`() {
        var proxy = Listener()
        proxy.hear(.init(.open, "db1", epoch: 1, writable: false, replicas: [("db2", nil, 0)]))
        #expect(proxy.way() != "db1" && proxy.way(.reader) == "db2")
        proxy.lose("n1", "n2", "n3")
        #expect(proxy.way() == "db1" && proxy.way(.reader) == "db1")
    }

    @Test func `without nodes, a closed primary stays closed, and the reason names both`() {
        var proxy = Listener(saved: saved)
        proxy.hear(.init(.closed, epoch: 5))
        proxy.lose("n1", "n2", "n3")
        #expect(proxy.way() == closed + ", and no Kingbus node responds: refused")
    }

    @Test func `the saved primary is used only after the nodes had their chance`() {
        var proxy = Listener(saved: saved, isStarting: true)
        proxy.lose("n1")
        proxy.hear(.init(.open, "db1", epoch: 4), from: "n2", hasLeader: false)
        #expect(proxy.way() == "no Kingbus node has responded yet")
        var (silent, failed, informed) = (proxy, proxy, proxy)
        silent.knowledge.endStart()
        failed.lose("n3")
        informed.hear(.init(.open, "db2", epoch: 5), from: "n3")
        #expect([silent.way(), failed.way(), informed.way()] == ["db1", "db1", "db2"])
    }

    @Test func `a majority overrules a higher epoch, and a node from before the restore does not bring it back`() {
        var proxy = Listener(saved: saved)
        proxy.hear(.init(.open, "db2", epoch: 2))
        #expect(proxy.knowledge.state == saved)
        proxy.hear(.init(.open, "db2", epoch: 2, confirmed: true))
        #expect(proxy.way() == "db2")
        proxy.hear(.init(.open, "db1", epoch: 4), from: "n3", hasLeader: false)
        #expect(proxy.way() == "db2")
    }

    @Test func `a confirmation from before the last change overrules nothing`() {
        var proxy = Listener(saved: saved)
        let query = proxy.query
        proxy.hear(.init(.open, "db2", epoch: 5))
        proxy.hear(.init(.open, "db3", epoch: 3, confirmed: true), from: "n2", to: query)
        #expect(proxy.way() == "db2")
    }

    @Test func `after leave, clients stay at the last primary until a server is registered again`() {
        var (proxy, new) = (Listener(), Listener())
        proxy.hear(.init(.open, "db2", epoch: 2))
        proxy.hear(.init(.none, epoch: 2, index: 25))
        new.hear(.init(.none, epoch: 2, index: 25))
        #expect(proxy.way() == "db2" && proxy.way(.reader) == "db2" && new.way() == "no MySQL server is registered")
        proxy.hear(.init(.open, "db1", epoch: 3))
        #expect(proxy.way() == "db1")
    }

    @Test func `a proxy that has missed a change before leave does not stay at the former primary`() {
        var proxy = Listener()
        proxy.hear(.init(.open, "db1", epoch: 1))
        proxy.hear(.init(.none, epoch: 2, index: 25))
        #expect(proxy.way() == "no MySQL server is registered")
    }

    @Test func `a reader goes to its zone, then to the fewest connections, and last to the primary`() {
        let answer = RoutingAnswer(.open, "db1", epoch: 1, replicas: [("db2", nil, 0), ("db3", "west", 5), ("db4", "west", 6)])
        var (any, west) = (Listener(), Listener(zone: "west"))
        any.hear(answer)
        west.hear(answer)
        #expect(any.way(.reader, readers: ["db2:3306": 2, "db3:3306": 1]) == "db3" && any.way(.reader, readers: ["db3:3306": 1]) == "db2")
        #expect(west.way(.reader, readers: ["db3:3306": 9]) == "db3" && west.way(.reader, avoided: ["db3:3306"]) == "db2")
        #expect(west.way(.reader, avoided: ["db2:3306", "db3:3306", "db1:3306"]) == "db1" && west.way() == "db1")
    }

    @Test func `a reader goes to the standby region only if the proxy's zone names it`() {
        var answer = RoutingAnswer(.open, "db1", epoch: 1, replicas: [("db2", nil, 0)])
        answer.standbyRegion = "west"
        answer.standbyReplicas = [ReadableReplica(name: "db3", address: "db3:3306", zone: "rack7", lagSeconds: 0)]
        let ways = [nil, "east", "west", "rack7"].map { zone in
            var proxy = Listener(zone: zone)
            proxy.hear(answer)
            return proxy.way(.reader, readers: ["db2:3306": 9])
        }
        #expect(ways == ["db2", "db2", "db3", "db2"])
    }

    @Test func `the state file is used only for the same nodes, and a damaged one is an error`() throws {
        let folder = try TemporaryFolder()
        let path = folder.path("new/state.json")
        #expect(try StateFile(path: path, endpoints: ["n1"]).read() == nil)
        try StateFile(path: path, endpoints: ["n1", "n2"]).write(saved)
        #expect(try StateFile(path: path, endpoints: ["n2", "n4"]).read() == saved)
        #expect(try StateFile(path: path, endpoints: ["n4"]).read() == ProxyState())
        #expect(try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int == 0o600)
        let damaged = StateFile(path: try folder.write("{", to: "damaged"), endpoints: ["n1"])
        #expect(throws: (any Error).self) { try damaged.read() }
    }

    @Test func `a full replica gets no new readers, and keeps those that it has`() {
        var listener = Listener()
        var answer = RoutingAnswer(.open, "db1", epoch: 1, replicas: [("db2", nil, 0), ("db3", nil, 0)])
        answer.replicas[0].full = true
        listener.hear(answer)
        #expect(listener.way(.reader, readers: ["db3:3306": 9]) == "db3" && listener.way(.reader, avoided: ["db3:3306"]) == "db1")
        #expect(listener.knowledge.directions(at: listener.now).hold(of: .reader, at: Destination(name: "db2", address: "db2:3306")) == nil)
    }
}
