import Common
import LogFormat
import Logging
import NIOCore
import TestSupport
import Testing

@testable import NodeBase
@testable import NodeServing

/// Questions about definitions that never reach an upstream.
@Suite struct DefinitionsTests {
    private let definitions = Definitions(logger: Logger(label: "test", factory: { _ in SwiftLogNoOpLogHandler() }))

    @Test func `a node that is cut off lets the client wait, and reports the failure`() async {
        definitions.setSource { () throws(DefinitionSource.Absence) in
            let sealer = Sealer(key: [UInt8](repeating: 7, count: Sealer.keyBytes))
            return try DefinitionSource(ClusterSettings(segmentSize: 1 << 20), isRead: true, isIsolated: true, sealer)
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

    @Test(.enabled(if: runsAllTests))
    func `waiting questions are bounded by their bytes`() {
        let (monitor, isOver, answers) = (Monitor(), Reloadable<Bool>(false), Reloadable<Definitions.Answer?>(nil))
        definitions.setSource { () throws(DefinitionSource.Absence) in
            monitor.locked { while !isOver.value { monitor.wait() } }
            throw DefinitionSource.Absence(reason: "the test is over")
        }
        let statement = String(repeating: "x", count: Definitions.maxWaitingBytes / 2)
        // The threads take one each, and one fits into the queue.
        for _ in 0..<Definitions.maxConnections + 2 { definitions.ask(statement, within: .seconds(600)) { answers.set($0) } }
        #expect(answers.value == .unavailable)
        isOver.set(true)
        monitor.locked { monitor.changed() }
    }

    @Test func `a SELECT ends at the upstream when the node gives it up`() {
        #expect(DefinitionSession.limiting("SELECT 1", toMilliseconds: 70) == "SELECT /*+ MAX_EXECUTION_TIME(70) */ 1")
        #expect(DefinitionSession.limiting("SHOW DATABASES", toMilliseconds: 70) == "SHOW DATABASES")
    }

    @Test func `combining marks do not make a long name of a database pass`() {
        var session = SessionVariables()
        #expect(throws: (any Error).self) { try session.use("a" + String(repeating: "\u{301}", count: 100)) }
    }

    @Test(.enabled(if: runsAllTests))
    func `the check of privileges ends with a warning if the upstream does not answer`() async {
        let (monitor, isOver) = (Monitor(), Reloadable<Bool>(false))
        definitions.setSource { () throws(DefinitionSource.Absence) in
            monitor.locked { while !isOver.value { monitor.wait() } }
            throw DefinitionSource.Absence(reason: "the test is over")
        }
        let warning = await definitions.missingGrants()
        #expect(warning?.hasSuffix("cannot be checked: the upstream did not respond in time") == true)
        isOver.set(true)
        monitor.locked { monitor.changed() }
    }
}
