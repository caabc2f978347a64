import BinlogInput
import FilterArguments
import Foundation
import Testing

@Suite struct TimeTextTests {
    private static let now = Date(timeIntervalSince1970: 1_800_000_000)

    private func microseconds(_ text: String, zone: String = "UTC") throws -> UInt64 {
        try TimeText(timeZone: zone, now: Self.now).microseconds(text)
    }

    @Test(
        "a text that means exactly one time is accepted in every form",
        arguments: [
            "2026-01-05T13:05:07Z", "2026/01/05 13:05:07", "2026.1.5 13:05:07", "20260105130507", "20260105T130507Z", "1767618307",
            "@1767618307", "1767618307000", "1767618307000000", "2026-01-05 1:05:07 PM", "2026-01-05 14:05:07+01",
            "2026-01-05 13:05:07 UTC",
            "\u{feff}2026-01-05\u{a0}13:05:07\r\n",
        ])
    func forms(text: String) throws { #expect(try microseconds(text) == 1_767_618_307_000_000) }

    @Test(
        "a time before now may have any unit",
        arguments: [("-1h30m", 5400), ("-90min", 5400), ("-2 hours", 7200), ("2 hours ago", 7200), ("-1.5h", 5400), ("\u{2013}1d", 86400)])
    func spans(text: String, seconds: UInt64) throws {
        #expect(try microseconds(text) == (1_800_000_000 - seconds) * 1_000_000)
        #expect(TimeText.isRelative(text))
    }

    @Test(
        "a text that may mean two times, or none, is refused with the reason",
        arguments: [
            ("05.01.2026", "year first"), ("01/05/2026 10:00", "year first"), ("-15", "no unit"), ("15m", "write -15m"),
            ("2601051305", "more than a year from now"), ("260105130507", "is not a time"), ("201201051305", "is not a time"),
            ("20260105-0900", "is not a time"),
            ("2026-02-30", "does not exist"), ("2026-01-05 13:05 PM", "is not a time"), ("-1h30", "as -15m"),
        ])
    func refused(text: String, reason: String) {
        let error = #expect(throws: TimeText.ParseError.self) { try microseconds(text) }
        #expect(error?.description.contains(reason) == true)
    }

    @Test("an hour that clocks show twice, or never, needs an offset")
    func changedClocks() throws {
        #expect(throws: TimeText.ParseError.self) { try microseconds("2026-10-25 02:30", zone: "Europe/Berlin") }
        #expect(throws: TimeText.ParseError.self) { try microseconds("2026-03-29 02:30", zone: "Europe/Berlin") }
        let hour: UInt64 = 3_600_000_000
        let before = try microseconds("2026-10-25 01:30", zone: "Europe/Berlin")
        #expect(try microseconds("2026-10-25 03:30", zone: "Europe/Berlin") == before + 3 * hour)
        #expect(try microseconds("2026-10-25 02:30+02:00", zone: "Europe/Berlin") == before + hour)
    }

    @Test("the names of time zones are not case-sensitive")
    func zones() throws {
        #expect(try microseconds("2026-11-21 13:00", zone: "europe/berlin") == microseconds("2026-11-21 12:00"))
        #expect(try microseconds("2026-11-21 07:00", zone: "-5") == microseconds("2026-11-21 12:00"))
    }
}
