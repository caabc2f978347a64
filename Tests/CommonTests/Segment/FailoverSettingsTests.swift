import Common
import TestSupport
import Testing

@testable import LogFormat

/// The steps of a change of the primary, as the log has them.
@Suite struct FailoverSettingsTests {
    private static let surplus = try! GTIDSet(parsing: "\(SourceID.sample):7-8")

    private func server(_ name: String, password: [UInt8] = [1]) -> RegisteredServer {
        RegisteredServer(name: name, url: "mysql://k@\(name):3306", sealedPassword: password, serverUUID: "uuid of \(name)")
    }

    /// db1 is the primary, and db2 its replica.
    private func settings() -> ClusterSettings {
        var settings = ClusterSettings(segmentSize: 1 << 20)
        settings.upstream.urls = ["mysql://old@db1:3306"]
        for name in ["db2", "db1"].reversed() { settings.register(server(name), at: 1) }
        return settings
    }

    private typealias Step = (inout ClusterSettings) -> Bool

    /// The step as `closed db1 2`, with the epoch at the end.
    private func step(_ settings: ClusterSettings) -> String {
        settings.failover.primary.map { "\($0.step) \($0.server) \($0.epoch)" } ?? "none"
    }

    @Test func `the first server becomes the primary, and is pulled from`() {
        let settings = settings()
        #expect(step(settings) == "open db1 1")
        #expect(settings.failover.servers.map(\.name) == ["db1", "db2"])
        #expect(settings.upstream.urls == ["mysql://k@db1:3306"] && settings.upstream.sealedPassword == [1])
        #expect(settings.upstream.isStarted && settings.upstream.version == 1)
    }

    @Test func `a planned change goes through all steps, and nothing is pulled between the two primaries`() {
        var settings = settings()
        var fits = settings.leavePrimary(to: "db2", at: 2)
        #expect(fits && step(settings) == "leaving db1 1" && settings.failover.openPrimary?.name == "db1" && settings.upstream.isStarted)
        fits = settings.closePrimary(of: 1, because: .request, at: 3)
        #expect(fits && step(settings) == "closed db1 2" && settings.failover.openPrimary == nil && !settings.upstream.isStarted)
        #expect(settings.failover.primary?.target == "db2" && settings.failover["db1"]?.standing == .left)
        fits = settings.choosePrimary("db2", of: 2, at: 4)
        #expect(fits && step(settings) == "chosen db2 2" && !settings.upstream.isStarted)
        fits = settings.openPrimary("db2", of: 2, at: 5)
        #expect(fits && step(settings) == "open db2 2" && settings.failover.openPrimary?.name == "db2")
        #expect(settings.upstream.isStarted && settings.upstream.urls == ["mysql://k@db2:3306"])
        #expect(settings.failover.primary?.former == "db1" && settings.failover.automaticChanges.isEmpty)
    }

    @Test func `a change that is given up leaves the primary as it was`() {
        var settings = settings()
        let before = settings.upstream
        let fits = settings.leavePrimary(to: "", at: 2) && settings.keepPrimary(at: 3)
        #expect(fits && step(settings) == "open db1 1" && settings.upstream == before)
    }

    @Test func `a step that no longer fits changes nothing`() {
        var open = settings()
        var closed = open
        _ = closed.closePrimary(of: 1, because: .silence, at: 2)
        let steps: [(ClusterSettings, Step)] = [
            (open, { $0.leavePrimary(to: "db1", at: 9) }), (open, { $0.keepPrimary(at: 9) }),
            (open, { $0.closePrimary(of: 2, because: .silence, at: 9) }), (open, { $0.choosePrimary("db2", of: 1, at: 9) }),
            (open, { $0.openPrimary("db1", of: 1, at: 9) }), (open, { $0.setStanding(.left, of: "db1") }),
            (open, { $0.setStanding(.left, of: "db9") }), (open, { $0.unregister("db1") }),
            (closed, { $0.closePrimary(of: 2, because: .silence, at: 9) }), (closed, { $0.choosePrimary("db2", of: 1, at: 9) }),
            (closed, { $0.choosePrimary("db9", of: 2, at: 9) }), (closed, { $0.openPrimary("db2", of: 2, at: 9) }),
        ]
        for (index, (before, step)) in steps.enumerated() {
            var settings = before
            let fits = step(&settings)
            #expect(!fits && settings == before, "\(index)")
        }
        let isRemoved = open.unregister("db2") && open.unregister("db1")
        var empty = FailoverSettings()
        empty.retiredEpoch = 1
        #expect(isRemoved && open.failover == empty && open.upstream.urls == ["mysql://k@db1:3306"])
    }

    @Test func `a server that is registered again keeps its standing, and the primary is pulled from with the new password`() {
        var settings = settings()
        _ = settings.setStanding(.undone, of: "db2", surplus: Self.surplus)
        settings.register(server("db2", password: [2]), at: 2)
        #expect(settings.failover["db2"]?.surplus == Self.surplus && settings.failover["db2"]?.sealedPassword == [2])
        #expect(settings.upstream.version == 1)
        settings.register(server("db1", password: [2]), at: 2)
        #expect(settings.upstream.version == 2 && settings.upstream.sealedPassword == [2])
    }

    @Test func `the epoch goes on after all servers were removed`() throws {
        var settings = settings()
        let isRemoved = settings.closePrimary(of: 1, because: .silence, at: 2) && settings.unregister("db2") && settings.unregister("db1")
        settings = try ClusterSettings(decoding: settings.encoded().span.bytes)
        #expect(isRemoved && settings.failover.epoch == 2)
        settings.register(server("db2"), at: 3)
        #expect(step(settings) == "open db2 3")
    }

    @Test func `after three automatic changes within an hour a person has to decide`() {
        var settings = settings()
        settings.failover.isAutomatic = true
        for (epoch, time) in [(1, 1000), (2, 2000), (3, 3000)] as [(UInt64, UInt64)] {
            #expect(settings.failover.mayChangeAutomatically(at: time))
            _ = settings.closePrimary(of: epoch, because: .silence, at: time)
            _ = settings.choosePrimary("db1", of: epoch + 1, at: time)
            _ = settings.openPrimary("db1", of: epoch + 1, at: time)
        }
        #expect(!settings.failover.mayChangeAutomatically(at: 4599))
        #expect(settings.failover.mayChangeAutomatically(at: 4600))
        settings.failover.isAutomatic = false
        #expect(!settings.failover.mayChangeAutomatically(at: 4600))
    }

    @Test func `all of it survives encoding and decoding`() throws {
        let settings = try SegmentSamples.fullState().settings
        #expect(try ClusterSettings(decoding: settings.encoded().span.bytes) == settings)
    }
}
