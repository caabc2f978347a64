import Common
import Testing

@testable import Terminal

@Suite struct ProgressRateTests {
    @Test(
        "a time has the two largest units",
        arguments: [(0, "0 s"), (0.2, "1 s"), (59, "59 s"), (61, "1 min 1 s"), (3725, "1 h 2 min")])
    func durations(seconds: Double, text: String) { #expect(ProgressRate.duration(seconds) == text) }

    @Test("the time left is missing if nothing is done yet, or the total is not known")
    func unknown() {
        let rate = ProgressRate()
        #expect(rate.text(done: 0, left: 7, unit: " MB") == "0 MB/s" && rate.text(done: 0, left: nil, unit: " MB") == "0 MB/s")
        #expect(rate.text(done: 1, left: 0, unit: " MB").hasSuffix(" MB/s, 0 s left"))
        #expect(ProgressRate.duration(.infinity) == "days")
    }
}
