import Common
import Testing

@Suite struct QuantityTextTests {
    @Test(
        "spans of time are read as people write them",
        arguments: [
            ("90s", 90 as UInt64), ("1h30m", 5400), ("1d 12h", 129_600), ("90min", 5400), ("2 hours", 7200), ("2Hours", 7200),
            ("1w", 604_800),
            ("1500ms", 1), ("1.5h", 5400), ("4.1m", 246), ("2y", 63_072_000),
        ])
    func spans(text: String, seconds: UInt64) { #expect(QuantityText.seconds(text) == seconds) }

    @Test(
        "what may be a mistake is no span of time",
        arguments: ["", "5", "h", "-1h", "1h30", "30m1h", "1h1h", "5M", "1 month", "1.h", "9999999999999d", "106751d106751d"])
    func mistakes(text: String) { #expect(QuantityText.nanoseconds(text) == nil) }

    @Test("a span may have decimals where seconds are told with a fraction")
    func decimals() {
        #expect(QuantityText.fractionalSeconds("1.5h") == 5400)
        #expect(QuantityText.fractionalSeconds("1e3s") == nil)
    }

    @Test func `sizes are read as MySQL, Kubernetes and the tools write them`() {
        for text in ["100G", "100g", "100Gi", "100 GiB", "100.0 GiB", "102400M"] { #expect(QuantityText.bytes(text) == 107_374_182_400) }
        #expect(QuantityText.bytes("1.5TiB") == 1_649_267_441_664)
        #expect(QuantityText.bytes("18446744073709551615") == UInt64.max)
        for text in ["1.5", "1.5B", "30m", "1,5G", "1.G", "1 ", "16777216T", "18446744.9TB"] { #expect(QuantityText.bytes(text) == nil) }
    }
}
