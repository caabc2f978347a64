import ClusterAPI
import LogFormat
import MySQLClient
import NIOCore
import Testing

@testable import Proxy

extension ServerReport {
    fileprivate static let readOnly = facts(Facts(isWritable: false))
    /// As Kingbus leaves a primary.
    fileprivate static let promoted = facts(Facts(isWritable: true, waitsForACK: true))
    /// By an operator.
    fileprivate static let writable = facts(Facts(isWritable: true))
    fileprivate static let bypassing = facts(Facts(isWritable: true, isBypassing: true))
}

extension Listener {
    /// A proxy that has had no leader for long enough since this response.
    fileprivate init(cutOffAfter answer: RoutingAnswer) {
        self.init()
        hear(answer)
        save()
        lose("n1", "n2", "n3")
        now = now + ClusterKnowledge.pollingDelay
    }

    /// Polls servers in this order.
    ///
    /// - Returns: the server to which clients may stay connected; nil for none.
    @discardableResult
    fileprivate mutating func poll(_ reports: KeyValuePairs<String, ServerReport>) -> String? {
        for (name, report) in reports {
            for server in knowledge.state.servers where server.name == name { knowledge.record(report, of: server, at: now) }
        }
        save()
        return knowledge.directions(at: now).primary?.name
    }
}

@Suite struct ServerWatchTests {
    private let first = RoutingAnswer(.open, "db1", epoch: 1).of()

    @Test func `the servers are polled only after 15 seconds without a leader, and only while there is none`() {
        var proxy = Listener()
        proxy.hear(first)
        proxy.lose("n2", "n3")
        proxy.now = proxy.now + .minutes(1)
        #expect(proxy.poll(["db1": .offline]) == "db1")
        proxy.hear(first, hasLeader: false)
        #expect(proxy.knowledge.serversToPoll(at: proxy.now + .seconds(14)).isEmpty)
        #expect(proxy.knowledge.serversToPoll(at: proxy.now + .seconds(15)).count == 4)
    }

    @Test func `silence, read-only replicas and a restart of the primary are no proof`() {
        var proxy = Listener(cutOffAfter: first)
        #expect(proxy.poll(["db1": .unknown, "db2": .unknown, "db3": .offline]) == "db1" && proxy.way() == "db1")
        #expect(proxy.poll(["db1": .promoted, "db2": .readOnly]) == "db1" && proxy.way() == "db1")
        #expect(proxy.poll(["db1": .readOnly]) == "db1" && proxy.way() == "the primary db1 is not writable" && proxy.way(.reader) == "db1")
        #expect(proxy.poll(["db1": .unknown]) == "db1" && proxy.way() == "db1")
        #expect(proxy.poll(["db1": .readOnly, "db1": .bypassing]) == "db1" && proxy.way() == "db1")
    }

    @Test func `a writable server is no proof if its priority is 0, it is in maintenance, or it is a former primary`() {
        var answer = RoutingAnswer(.open, "db1", epoch: 2).of()
        answer.servers?[1].replica = false
        answer.servers?[2].maintenance = true
        var proxy = Listener(cutOffAfter: answer)
        #expect(proxy.poll(["db2": .promoted, "db3": .writable, "db4": .promoted, "db4": .writable]) == "db1")
        #expect(proxy.poll(["db2": .readOnly, "db2": .promoted]) == "db2")
    }

    @Test func `a fenced primary gets no client through its crash and the proxy's, until it is writable again`() throws {
        var proxy = Listener(cutOffAfter: first)
        #expect(proxy.poll(["db1": .offline]) == nil && proxy.way(.reader).hasPrefix("the primary db1 is fenced"))
        proxy = try proxy.restarted()
        proxy.lose("n1")
        #expect(proxy.poll(["db1": .unknown, "db1": .readOnly]) == nil)
        #expect(proxy.poll(["db1": .promoted]) == "db1")
    }

    @Test func `a proxy follows each promotion, and never returns to a former primary that is still writable`() throws {
        var proxy = Listener(cutOffAfter: first)
        #expect(proxy.poll(["db1": .promoted, "db2": .promoted, "db1": .promoted]) == "db2" && proxy.way(.reader) == "db2")
        proxy = try proxy.restarted()
        proxy.lose("n1")
        #expect(proxy.poll(["db2": .unknown, "db1": .promoted]) == "db2")
        #expect(proxy.poll(["db1": .readOnly, "db1": .promoted, "db2": .promoted]) == "db1")
    }

    @Test func `a candidate that an operator has made writable gets no client, and keeps them from the primary unless that has a bypass`() {
        var proxy = Listener(cutOffAfter: first)
        #expect(proxy.poll(["db1": .promoted, "db2": .writable, "db2": .unknown]) == nil && proxy.way().hasPrefix("db2 is writable"))
        var bypassed = proxy
        #expect(bypassed.poll(["db1": .bypassing, "db2": .writable]) == "db1")
        // After failover --force.
        #expect(bypassed.poll(["db2": .promoted]) == "db2")
        #expect(proxy.poll(["db2": .readOnly]) == "db1")
    }

    @Test func `the mark of a higher generation ends the old primary, and the old cluster's nodes do not bring it back`() {
        var proxy = Listener(cutOffAfter: first)
        let marked = ServerReport.facts(.init(isWritable: true, waitsForACK: true, generation: .recovered))
        #expect(proxy.poll(["db1": .bypassing, "db4": .facts(.init(isWritable: false, generation: .recovered))]) == nil)
        var kept = proxy
        #expect(kept.poll(["db1": marked]) == "db1")
        #expect(proxy.poll(["db3": .promoted]) == nil)
        #expect(proxy.poll(["db2": marked]) == "db2")
        proxy.hear(RoutingAnswer(.open, "db1", epoch: 1, confirmed: true).of())
        #expect(proxy.way() == "db2")
    }

    @Test func `after a recovery, a server without the mark stays the primary that the new cluster has named`() {
        var proxy = Listener(cutOffAfter: RoutingAnswer(.open, "db1", epoch: Generation.recovered.time).of(.recovered))
        #expect(proxy.poll(["db1": .promoted, "db2": .facts(.init(isWritable: false, generation: .recovered))]) == "db1")
    }

    @Test func `a leader overrules the servers, but not a node that is still catching up`() {
        var proxy = Listener(cutOffAfter: first)
        proxy.poll(["db2": .promoted])
        proxy.hear(RoutingAnswer(.closed, epoch: 2).of(), hasLeader: false)
        #expect(proxy.way() == "db2")
        proxy.hear(RoutingAnswer(.open, "db3", epoch: 3).of())
        #expect(proxy.way() == "db3" && proxy.knowledge.state.watch == nil)

        proxy = Listener(cutOffAfter: first)
        proxy.poll(["db2": .promoted])
        proxy.hear(first)
        #expect(proxy.way() == "db2")
        proxy.now = proxy.now + ClusterKnowledge.catchUpTime
        proxy.hear(first)
        #expect(proxy.way() == "db1")
    }

    @Test(arguments: [ClientError.Code.tls, .silent, .malformed, .unsupported])
    func `a year of aborted handshakes does not get the host blocked`(code: ClientError.Code) {
        var (pause, elapsed, count) = (ServerPoll.interval, Duration.zero, 0)
        while elapsed < .seconds(365 * 86_400), count < 100 {
            pause = ServerPoll.pause(after: ClientError(code, at: "db1", ""), last: pause)
            (elapsed, count) = (elapsed + pause, count + 1)
        }
        #expect(count < 100)
    }
}
