import Common
import Testing

@Suite struct QuantityTextTests {
    @Test(
        "spans of time are read as people write them",
        arguments: [
            ("90s", 90 as UInt64), ("1h30m", 5400), ("1d 12h", 129_600), ("90min", 5400), ("2 hours", 7200), ("2Hours", 7200),
            ("1w", 604_800),
            ("1500ms", 1), ("2y", 63_072_000),
        ])
    func spans(text: String, seconds: UInt64) { #expect(QuantityText.seconds(text) == seconds) }

    @Test(
        "what may be a mistake is no span of time",
        arguments: ["", "5", "h", "-1h", "1h30", "30m1h", "1h1h", "5M", "1 month", "1.5h", "9999999999999d", "106751d106751d"])
    func mistakes(text: String) { #expect(QuantityText.nanoseconds(text) == nil) }

    @Test("a span may have decimals where seconds are told with a fraction")
    func decimals() {
        #expect(QuantityText.fractionalSeconds("1.5h") == 5400)
        #expect(QuantityText.fractionalSeconds("1e3s") == nil)
    }
}
