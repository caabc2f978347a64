import ClusterAPI
import LogFormat
import NIOCore
import Testing

@testable import Proxy

extension Generation {
    /// That of a recovery, and of a later one.
    static let recovered = Generation(after: .first, at: 1_800_000_000, random: 7)
    static let later = Generation(after: recovered, at: 0, random: 1)
}

extension RoutingAnswer {
    /// The same response from a node of this cluster and generation, with the servers db1 to db4. The priority of db4 is 0.
    func of(_ generation: Generation = .first, cluster: String = "shop") -> RoutingAnswer {
        var answer = self
        (answer.primary.cluster, answer.password) = (cluster, "password")
        if generation != .first { answer.generation = "\(generation).signature" }
        answer.servers = ["db1", "db2", "db3", "db4"].map { name in
            var server = RoutedServer(name: name, address: "\(name):3306", serverUUID: name)
            (server.candidate, server.replica) = (name != "db4", name != primary.server)
            return server
        }
        return answer
    }

    func standingAside(isReplaced: Bool) -> RoutingAnswer {
        var answer = self
        answer.standAside(isReplaced: isReplaced)
        return answer
    }
}

@Suite struct GenerationTests {
    private let old = RoutingAnswer(.open, "db1", epoch: 4).of()
    private let new = RoutingAnswer(.open, "db2", epoch: Generation.recovered.time, index: 30).of(.recovered)
    private let replaced = "the cluster was replaced by a recovery, and no node of the new cluster has reported its primary"

    @Test func `a proxy leaves the old primary at once, and follows the new one only when the generation is in its file`() {
        var proxy = Listener()
        proxy.hear(old)
        let before = proxy.knowledge.state
        proxy.hear(new, from: "n3")
        proxy.knowledge.recordSaved(before)
        #expect(proxy.knowledge.directions(at: proxy.now).primary == nil && proxy.way(.reader).contains("saving the generation"))
        proxy.save()
        #expect(proxy.way() == "db2" && proxy.knowledge.state.generation?.token == new.generation)
    }

    @Test func `a recovery that keeps the primary closes no connection`() {
        var proxy = Listener()
        proxy.hear(old)
        proxy.save()
        proxy.hear(RoutingAnswer(.open, "db1", epoch: Generation.recovered.time).of(.recovered), from: "n3")
        #expect(proxy.way() == "db1")
    }

    @Test(arguments: [false, true]) func `no response of the old cluster brings a proxy back`(isRestarted: Bool) throws {
        var proxy = Listener()
        proxy.hear(new, from: "n3")
        proxy.save()
        if isRestarted { proxy = try proxy.restarted() }
        proxy.lose("n3")
        // The second one is from a node of release 0.8.0, and the third one has a higher epoch.
        let confirmed = RoutingAnswer(.open, "db1", epoch: 4, confirmed: true)
        for answer in [confirmed.of(), confirmed, RoutingAnswer(.open, "db1", epoch: Generation.recovered.time + 9).of()] {
            proxy.hear(answer)
            #expect(proxy.way() == "db2" && proxy.way(.reader) == "db2")
        }
    }

    @Test func `a later recovery wins even with a lower epoch`() {
        var proxy = Listener()
        proxy.hear(RoutingAnswer(.open, "db2", epoch: Generation.recovered.time + 9).of(.recovered))
        proxy.hear(RoutingAnswer(.open, "db3", epoch: Generation.later.time).of(.later), from: "n2")
        proxy.save()
        #expect(proxy.way() == "db3")
    }

    @Test func `a replaced node takes the primary away, also from the nodes that do not know it yet`() throws {
        var proxy = Listener()
        proxy.hear(old)
        proxy.hear(old.of(.recovered).standingAside(isReplaced: true), from: "n2", hasLeader: false)
        proxy.hear(old)
        proxy.save()
        #expect(proxy.way() == replaced && proxy.way(.reader) == replaced)
        #expect(try proxy.restarted().way() == replaced)
        proxy.hear(new, from: "n3")
        proxy.hear(old.of(.recovered).standingAside(isReplaced: true), from: "n2", hasLeader: false)
        #expect(proxy.way() == "db2")
    }

    @Test func `a recovered node that has not claimed moves no proxy, and is not taken for a leader`() {
        var proxy = Listener()
        proxy.hear(old)
        let copy = RoutingAnswer(.open, "db2", epoch: 9).of().standingAside(isReplaced: false)
        proxy.hear(copy, from: "n3")
        proxy.lose("n1", "n2")
        #expect(proxy.way() == "db1" && !proxy.knowledge.serversToPoll(at: proxy.now + ClusterKnowledge.pollingDelay).isEmpty)
        // All that a proxy of release 0.8.0 compares.
        #expect(copy.primary.epoch == 0 && copy.index == 0 && !copy.confirmed && copy.primary.server == nil)
    }

    @Test func `a new cluster on the same addresses is followed, but not while a node of the known one responds`() {
        var proxy = Listener()
        proxy.hear(new, from: "n3", hasLeader: false)
        proxy.save()
        let other = RoutingAnswer(.open, "db3", epoch: 1).of(cluster: "other")
        for node in ["n1", "n2", "n1"] { proxy.hear(other, from: node) }
        #expect(proxy.way() == "db2")
        proxy.hear(RoutingAnswer(.none, epoch: 0).of(cluster: "empty"), from: "n3")
        #expect(proxy.way() == "db2")
        proxy.hear(other)
        #expect(proxy.way() == "db3" && proxy.knowledge.state.generation == nil)
        // The first cluster's generation is not forgotten.
        for node in ["n1", "n2", "n3", "n1"] { proxy.hear(old, from: node) }
        #expect(proxy.way() == "db3")
    }

    @Test func `the state file of an older proxy that has followed a recovery counts as that generation`() {
        let saved = ProxyState(primary: KnownPrimary(RoutingAnswer(.open, "db3", epoch: Generation.later.time), after: nil))
        var proxy = Listener(saved: saved)
        proxy.hear(RoutingAnswer(.open, "db1", epoch: 4, confirmed: true))
        proxy.hear(new, from: "n2")
        proxy.hear(old.of(.later).standingAside(isReplaced: true), from: "n3", hasLeader: false)
        proxy.save()
        #expect(proxy.way() == "db3")
    }

    @Test(arguments: [false, true]) func `the first leader does not end the wait for the other nodes`(hasFile: Bool) {
        var proxy = Listener(saved: hasFile ? ProxyState(primary: KnownPrimary(old, after: nil)) : nil, isStarting: true)
        proxy.hear(old)
        #expect(proxy.way() == "no Kingbus node has responded yet")
        var silent = proxy
        silent.knowledge.endStartIfLed()
        #expect(silent.way() == (hasFile ? "db1" : "no Kingbus node has responded yet"))
        proxy.hear(new, from: "n3")
        proxy.lose("n2")
        proxy.save()
        #expect(proxy.way() == "db2")
    }
}
