import ClusterAPI
import NIOCore
import Testing

@testable import NodeStatus

@Suite struct KnownProxiesTests {
    private let start = NIODeadline.uptimeNanoseconds(0) + .hours(2)

    private func sender(_ sequence: UInt64, run: UInt32 = 1, name: String = "app1:6446", stops: Bool = false) -> RoutingQuery.Sender {
        RoutingQuery.Sender(name: name, run: run, sequence: sequence, isStopping: stops)
    }

    @Test func `a proxy that goes silent is an alert, until it is back or forgotten`() {
        let (node, late) = (KnownProxies(), start + KnownProxies.pollTimeout)
        node.recordPoll(sender(1), epoch: 4, at: start)
        #expect(node.statuses(at: start + .seconds(2)) == [ProxyStatus(name: "app1:6446", epoch: 4, silentSeconds: 2, following: true)])
        #expect(node.alerts(at: start + .seconds(2)).isEmpty && node.statuses(at: start + KnownProxies.maxAge).isEmpty)
        #expect(node.alerts(at: late).map { "\($0.code) \($0.subject ?? "")" } == ["proxy_silent app1:6446"])
        node.recordPoll(sender(1, run: 2), epoch: 5, at: late)
        #expect(node.alerts(at: late).isEmpty && node.statuses(at: late).map(\.epoch) == [5])
    }

    @Test func `a server that has blocked a proxy's host is an alert at each node, until it greets again`() {
        let (reached, other) = (KnownProxies(), KnownProxies())
        var blocked = sender(1)
        blocked.refusals = ["db2": 1129]
        reached.recordPoll(blocked, epoch: 4, at: start)
        other.recordReported(reached.contacts(at: start), at: start)
        #expect(other.alerts(at: start).map(\.code) == ["proxy_refused"])
        #expect(other.alerts(at: start).allSatisfy { $0.hint.hasPrefix("Run on db2: SET PERSIST max_connect_errors") })
        other.recordPoll(sender(2), epoch: 4, at: start)
        #expect(other.alerts(at: start).isEmpty)
    }

    @Test func `a proxy at its limit of open files is an alert that names the limit`() {
        let node = KnownProxies()
        var full = sender(1)
        full.refusals = [RoutingQuery.Sender.itself: 1040]
        node.recordPoll(full, epoch: 4, at: start)
        #expect(node.alerts(at: start).map(\.code) == ["proxy_refused"])
        #expect(node.alerts(at: start).allSatisfy { $0.message.hasSuffix("limit of open files") && $0.hint.hasPrefix("Raise LimitNOFILE") })
    }

    @Test func `a farewell to one node reaches the others, and a delayed report does not undo it`() {
        let (reached, other) = (KnownProxies(), KnownProxies())
        other.recordPoll(sender(1), epoch: 4, at: start)
        let delayed = other.contacts(at: start)
        reached.recordPoll(sender(2, stops: true), epoch: 4, at: start + .seconds(1))
        reached.recordReported(delayed, at: start + .seconds(9))
        other.recordReported(reached.contacts(at: start + .seconds(9)), at: start + .seconds(9))
        #expect(reached.statuses(at: start + .minutes(1)).isEmpty && other.statuses(at: start + .minutes(1)).isEmpty)
    }

    @Test func `a node that has restarted learns of a silent proxy from a report`() {
        let (old, new, late) = (KnownProxies(), KnownProxies(), start + .minutes(1))
        old.recordPoll(sender(1), epoch: 4, at: start)
        new.recordReported(old.contacts(at: late), at: late)
        #expect(new.statuses(at: late) == [ProxyStatus(name: "app1:6446", epoch: 4, silentSeconds: 60, following: false)])
    }

    @Test func `proxies that have stopped make room first`() {
        let node = KnownProxies()
        node.recordPoll(sender(1), epoch: 4, at: start)
        for number in 0..<300 { node.recordPoll(sender(1, name: "pod\(number):6446", stops: true), epoch: 4, at: start + .seconds(1)) }
        #expect(node.contacts(at: start).count == KnownProxies.maxCount && node.statuses(at: start).map(\.name) == ["app1:6446"])
    }

    @Test func `a change wakes a waiting request, also if it comes just before the wait`() async {
        let signal = ChangeSignal()
        async let waiting: Void = signal.wait(after: 0, atMost: .seconds(3600))
        await signal.wait(after: 0, atMost: .milliseconds(20))
        signal.announce()
        await waiting
        await signal.wait(after: 0, atMost: .seconds(3600))
        #expect(signal.count == 1)
    }
}
