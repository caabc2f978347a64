import ClusterAPI
import Common
import Glibc
import LogFormat
import NIOCore
import Testing

@testable import NodeFailover
@testable import NodeOperations
@testable import NodeStatus

/// A primary whose host does not even respond to TCP is replaced sooner than one whose MySQL is slow.
@Suite struct HostSilenceTests {
    private static func time(_ milliseconds: Int64) -> NIODeadline { .uptimeNanoseconds(0) + .milliseconds(milliseconds) }

    /// Probes for ten seconds, and returns when the host first counts as silent. All times are in milliseconds.
    /// - Parameters:
    ///   - outage: when probes are lost.
    ///   - pause: when the node does not run.
    ///   - event: something that happens once, at the end of the first round after its time.
    private static func silentAt(
        outage: Range<Int64>, roundTrip: Int64 = 0, pause: Range<Int64> = 0..<0, event: (Int64, (inout HostSilence) -> Void)? = nil
    ) -> Int64? {
        var (host, now, event) = (HostSilence(), Int64(0), event)
        var responseAt: Int64?
        host.limit = .milliseconds(1500)
        func advance(to end: Int64) { now = pause.contains(end) ? pause.upperBound : end }
        while now < 10_000 {
            let (begin, end) = (now, now + host.roundTime.nanoseconds / 1_000_000)
            if !outage.contains(now) { responseAt = responseAt ?? now + roundTrip }
            advance(to: min(end, responseAt ?? .max))
            if let (due, action) = event, now >= due {
                action(&host)
                event = nil
            }
            if responseAt ?? .max <= now {
                host.recordResponse(roundTrip: .milliseconds(roundTrip), at: time(now))
                responseAt = nil
                advance(to: now + HostSilence.interval.nanoseconds / 1_000_000)
            } else {
                host.recordLoss(from: time(begin), to: time(now))
                if host.silentSince != nil { return now }
            }
        }
        return nil
    }

    @Test func `a host is silent 1500 ms after its last response`() {
        #expect([901, 1200].map { Self.silentAt(outage: $0..<10_000) } == [2400, 2400])
    }

    @Test(arguments: [0, 80, 280] as [Int64])
    func `an outage of a second is no silence, whenever it begins, and however far the host is`(roundTrip: Int64) {
        #expect((1000..<1600).allSatisfy { (begin: Int64) in Self.silentAt(outage: begin..<begin + 1100, roundTrip: roundTrip) == nil })
        #expect(Self.silentAt(outage: 1000..<10_000, roundTrip: roundTrip) != nil)
    }

    @Test func `a node does not take its own pause for silence`() {
        #expect(Self.silentAt(outage: 1000..<2000, pause: 1300..<5000) == nil)
        #expect(Self.silentAt(outage: 4900..<5900, pause: 1000..<5000) == nil)
        #expect(Self.silentAt(outage: 1000..<10_000, pause: 1300..<5000) == 6000)
    }

    @Test func `lost probes prove nothing if none has passed, MySQL is stalled, or an open connection works`() {
        #expect(Self.silentAt(outage: 0..<10_000) == nil)
        let events: [(inout HostSilence) -> Void] = [
            { $0.recordStall() }, { $0.recordAcknowledgement(at: Self.time(2000)) }, { $0.recordContact(at: Self.time(2000)) },
            { $0.recordOwnFailure() }, { $0.limit = nil },
        ]
        for event in events { #expect(Self.silentAt(outage: 1000..<10_000, event: (2000, event)) == nil) }
        // The accept queue is full only some time after the stall has begun.
        #expect(Self.silentAt(outage: 3000..<10_000, event: (1000, { $0.recordStall() })) == nil)
        #expect(Self.silentAt(outage: 1000..<10_000, event: (2000, { $0.recordAcknowledgement(at: Self.time(1250)) })) == 2400)
    }

    @Test func `a probe gets a response from an open and from a closed port, and none if the accept queue is full`() throws {
        let type = Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue)
        let (listener, client) = (socket(AF_INET, type, 0), socket(AF_INET, type, 0))
        defer { for descriptor in [listener, client] { close(descriptor) } }
        try #require(try SocketAddress(ipAddress: "127.0.0.1", port: 0).withSockAddr { bind(listener, $0, socklen_t($1)) } == 0)
        var (name, size) = (sockaddr_in(), socklen_t(MemoryLayout<sockaddr_in>.size))
        _ = withUnsafeMutablePointer(to: &name) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { getsockname(listener, $0, &size) }
        }
        let address = SocketAddress(name)
        func outcome(within time: TimeAmount) -> String {
            var probe = HostProbe()
            return String("\(probe.runRound(to: address, until: .now() + time))".prefix { $0 != "(" })
        }
        #expect(outcome(within: .seconds(30)) == "response")
        // The queue has room for one connection. So the second probe passes only if the first one has left none.
        try #require(listen(listener, 0) == 0)
        #expect([outcome(within: .seconds(30)), outcome(within: .seconds(30))] == ["response", "response"])
        try #require(address.withSockAddr { connect(client, $0, socklen_t($1)) } == 0)
        var queue = pollfd(fd: listener, events: Int16(POLLIN), revents: 0)
        try #require(poll(&queue, 1, 30_000) == 1)
        #expect(outcome(within: .milliseconds(50)) == "loss")
    }

    @Test(arguments: [FeatureLevel.eight, .nine])
    func `only a new cluster probes the host, until an operator sets any time`(level: FeatureLevel) throws {
        var settings = ClusterSettings(segmentSize: 1 << 20)
        settings.featureLevel = level
        settings.register(RegisteredServer(name: "db1", url: "mysql://k@db1", sealedPassword: [], serverUUID: "u"), at: 1)
        try settings.checkLevel()
        settings.raiseFeatureLevel(to: .nine)
        settings.register(RegisteredServer(name: "db2", url: "mysql://k@db2", sealedPassword: [], serverUUID: "v"), at: 1)
        try settings.failover.apply(FailoverSettingsChange(maxPerHour: 5))
        let (bytes, shown) = (settings.encoded(), FailoverSettingsAnswer(settings.failover.policy))
        #expect(try ClusterSettings(decoding: bytes.span.bytes) == settings)
        #expect(shown.detectionText == (level == .nine ? "3s (1500ms for a silent host)" : "3s"))
        #expect(shown.explicitDetectAfter == (level == .nine ? nil : 3))
        try settings.failover.apply(FailoverSettingsChange(detectAfter: AgeAmount(seconds: 3)))
        #expect(settings.failover.policy.silentHostMilliseconds == nil)
    }

    @Test func `the history names the silent host`() throws {
        let overview = ServerSamples.overview({ $0.failover.isAutomatic = true }) {
            ($0["db1"].facts, $0.isPrimaryUnreachable, $0.isPrimaryHostSilent) = (nil, true, true)
        }
        let change = FailoverDecision.Change.stopAcknowledging(.silence, symptom: .silentHost)
        #expect(overview.decision.next == .change(change))
        let old = ServerSamples.settings()
        var settings = old
        let isApplied = change.apply(to: &settings, epoch: 1, at: 1)
        let (bytes, message) = (settings.encoded(), settings.events(since: old).first?.message ?? "")
        #expect(isApplied && message.hasSuffix("it was unresponsive, and its host was silent for at least 1500 ms"))
        #expect(try ClusterSettings(decoding: bytes.span.bytes) == settings)
    }
}
