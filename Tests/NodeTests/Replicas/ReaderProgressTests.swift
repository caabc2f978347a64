import Testing

@testable import NodeServing

@Suite struct ReaderProgressTests {
    /// For each look, the bytes that were sent and the bytes that wait. Then the number of looks after which the reader is stuck; nil if it is not.
    @Test(
        arguments: [
            ([(100, 0), (100, 0), (100, 0), (100, 0), (100, 0), (100, 0)], nil),
            ([(100, 100), (100, 100), (100, 100), (100, 100)], 4),
            ([(100, 40), (100, 40), (100, 40), (100, 40), (100, 40)], 5),
            // One byte that the reader takes is enough.
            ([(100, 90), (100, 90), (100, 90), (100, 90), (100, 89), (100, 89), (100, 89), (100, 89)], nil),
            // New writes are not progress, and neither are the bytes that TLS adds.
            ([(100, 40), (160, 100), (220, 160), (280, 222), (340, 284)], 5),
        ] as [([(UInt64, Int)], Int?)])
    func `a reader is stuck when it has taken nothing at so many looks in a row`(looks: [(UInt64, Int)], stuckAfter: Int?) {
        var progress = ReaderProgress()
        let first = looks.firstIndex { progress.isStuck(sentBytes: $0.0, waitingBytes: $0.1) }
        #expect(first.map { $0 + 1 } == stuckAfter)
    }
}
