import Common
import LogFormat
import Testing

@Suite struct UpstreamVariablesTests {
    @Test func `facts are found by name, whatever their order was, and a variable that the server lacks is nil`() {
        let facts = UpstreamVariables([
            .init(name: "Version", value: "8.4.3"), .init(name: "binlog_format", value: "MIXED"), .init(name: "version", value: "9"),
        ])
        #expect(facts["version"] == "8.4.3")
        #expect(facts["binlog_format"] == "MIXED")
        #expect(facts["binlog_row_metadata"] == nil)
        #expect(facts == UpstreamVariables([.init(name: "binlog_format", value: "MIXED"), .init(name: "version", value: "8.4.3")]))
    }

    @Test func `variables that are not wanted, or are too long for the log, are left out`() {
        let facts = UpstreamVariables([
            .init(name: "secret", value: "x"),
            .init(name: "sql_mode", value: String(repeating: "a", count: UpstreamVariables.maxValueBytes + 1)),
        ])
        #expect(facts.isEmpty)
    }

    @Test func `the candidate that is used is kept with the facts until the upstream is set again`() throws {
        var settings = ClusterSettings(segmentSize: 1 << 20)
        settings.upstream.urls = ["mysql://r@a", "mysql://r@b"]
        settings.upstream.candidate = 1
        // The candidate must not appear as a fact while there are no facts.
        #expect(settings.upstream.facts.isEmpty)
        let facts = UpstreamVariables([.init(name: "version", value: "8.4.3"), .init(name: "binlog_format", value: "ROW")])
        settings.upstream.setFacts(facts, epoch: 1)
        settings.upstream.candidate = 1
        settings.upstream.setFacts(facts, epoch: 2)
        let stored = try ClusterSettings(decoding: settings.encoded().span.bytes)
        #expect(stored == settings && stored.upstream.candidate == 1)
        #expect(stored.upstream.reportedFacts == facts && stored.upstream.facts["version"] == "8.4.3")
        settings.upstream.urls.removeLast()
        #expect(settings.upstream.candidate == nil)
        settings.upstream.urls.append("mysql://r@c")
        settings.upstream.version += 1
        #expect(settings.upstream.candidate == nil)
    }

    @Test func `transactions that the upstream may lack are kept with the facts, whichever server they are about`() throws {
        var settings = ClusterSettings(segmentSize: 1 << 20)
        let loss = try GTIDSet(parsing: "3e11fa47-71ca-11e1-9e33-c80aa9429562:4-5")
        settings.upstream.acceptedLoss = loss
        let facts = UpstreamVariables([.init(name: "version", value: "8.4.3")])
        settings.upstream.setFacts(facts, epoch: 2)
        settings.upstream.version += 1
        let stored = try ClusterSettings(decoding: settings.encoded().span.bytes)
        #expect(stored.upstream.acceptedLoss == loss && stored.upstream.reportedFacts == facts)
    }

    @Test func `settings without facts are written as the first release wrote them`() {
        var settings = ClusterSettings(segmentSize: 1 << 20)
        let before = settings.encoded()
        settings.upstream.facts = UpstreamVariables([.init(name: "version", value: "8.4.3")])
        #expect(settings.encoded().count > before.count)
        settings.upstream.facts = UpstreamVariables()
        #expect(settings.encoded() == before)
        // The last field of that release is the key check, which is empty here.
        #expect(before.suffix(6) == [10, 0, 0, 0, 0, 0])
    }
}
