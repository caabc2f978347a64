import Common
import LogFormat
import Logging
import Testing

@testable import NodeBase
@testable import NodeServing

/// Questions about definitions that never reach an upstream.
@Suite struct DefinitionsTests {
    private let definitions = Definitions(logger: Logger(label: "test", factory: { _ in SwiftLogNoOpLogHandler() }))

    @Test func `a node that is cut off lets the client wait, and reports the failure`() async {
        definitions.setSource { () throws(DefinitionSource.Absence) in
            let sealer = Sealer(key: [UInt8](repeating: 7, count: Sealer.keyBytes))
            return try DefinitionSource(ClusterSettings(segmentSize: 1 << 20), isRead: true, isCutOff: true, sealer)
        }
        #expect(definitions.recentFailure == nil)
        let (answers, continuation) = AsyncStream.makeStream(of: Definitions.Answer.self)
        definitions.ask("SHOW DATABASES", within: Definitions.answerTimeout) { answer in
            continuation.yield(answer)
            continuation.finish()
        }
        for await answer in answers { #expect(answer == .unavailable) }
        #expect(definitions.recentFailure?.contains("no leader") == true)
    }

    @Test func `the check of privileges ends with a warning if the upstream does not answer`() async {
        let (monitor, isOver) = (Monitor(), Reloadable<Bool>(false))
        definitions.setSource { () throws(DefinitionSource.Absence) in
            monitor.locked { while !isOver.value { monitor.wait() } }
            throw DefinitionSource.Absence(reason: "the test is over")
        }
        let warning = await definitions.missingGrants()
        #expect(warning?.hasSuffix("cannot be checked: it has not answered in time") == true)
        isOver.set(true)
        monitor.locked { monitor.changed() }
    }
}
