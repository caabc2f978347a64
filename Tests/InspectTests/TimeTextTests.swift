import BinlogInput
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

    // Now is 2027-01-15T08:00:00Z.
    @Test(
        "a time of day is the last such time",
        arguments: [
            ("7:05", "UTC", "2027-01-15T07:05:00Z"), ("08:00", "UTC", "2027-01-15T08:00:00Z"),
            ("14:05:07.5", "UTC", "2027-01-14T14:05:07.5Z"),
            ("08:30", "Europe/Berlin", "2027-01-15T07:30:00Z"), ("2:05 pm", "-10:00", "2027-01-15T00:05:00Z"),
            ("16:00+09:00", "UTC", "2027-01-15T07:00:00Z"),
        ])
    func timeOfDay(text: String, zone: String, moment: String) throws {
        #expect(try microseconds(text, zone: zone) == microseconds(moment))
        #expect(TimeText.isTimeOfDay(text) && !TimeText.isTimeOfDay(moment))
    }

    @Test("a time of day is refused if clocks were just set back over it")
    func repeatedTimeOfDay() throws {
        // It is 02:10 for the second time.
        let now = Date(timeIntervalSince1970: Double(try microseconds("2026-10-25T01:10:00Z") / 1_000_000))
        #expect(throws: TimeText.ParseError.self) { try TimeText(timeZone: "Europe/Berlin", now: now).microseconds("02:50") }
    }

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
            ("2601051305", "more than a year in the future"), ("260105130507", "is not a time"), ("201201051305", "is not a time"),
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

    @Test(arguments: [("GMT+2", "14:00"), ("UTC-05:30", "06:30"), ("Etc/GMT+2", "10:00"), ("JST", "21:00"), ("america/new york", "07:00")])
    func `a zone has several spellings`(zone: String, noon: String) throws {
        #expect(try microseconds("2026-11-21 \(noon)", zone: zone) == microseconds("2026-11-21 12:00"))
    }

    @Test(arguments: ["Europe", "", "zone.tab", "../zoneinfo/Europe/Berlin", "Europe/Berlin/Mitte"])
    func `other entries of the database are not zones`(name: String) {
        #expect(throws: TimeText.ParseError.self) { try TimeText(timeZone: name) }
    }

    /// From 2038 on, the files have only a rule. The zones have a negative saving, a saving of 30 minutes, and changes before midnight.
    @Test(arguments: ["Europe/Berlin", "Europe/Dublin", "Australia/Lord_Howe", "America/Nuuk", "America/Santiago", "Asia/Kolkata"])
    func `a zone has the offsets that the C library finds`(name: String) throws {
        let file = try #require(ZoneFile(Array(Data(contentsOf: URL(filePath: "/usr/share/zoneinfo/\(name)")))))
        let zdump = Process()
        let output = Pipe()
        zdump.executableURL = URL(filePath: "/usr/bin/zdump")
        zdump.arguments = ["-V", "-c", "1940,2050", name]
        zdump.standardOutput = output
        try zdump.run()
        let text = String(decoding: try output.fileHandleForReading.readToEnd() ?? Data(), as: UTF8.self)
        let changes = text.matches(of: /\s\s(\w{3} \w{3} [^=]*) UT = .* gmtoff=(-?\d+)/)
        #expect(!changes.isEmpty)
        let format = DateFormatter()
        (format.dateFormat, format.locale, format.timeZone) = ("EEE MMM d HH:mm:ss yyyy", Locale(identifier: "en_US_POSIX"), .gmt)
        for change in changes {
            let time = try #require(format.date(from: String(change.1))).timeIntervalSince1970
            #expect(file.offset(at: Int(time)) == Int(change.2), "\(change.1)")
        }
    }

    @Test func `an incomplete file is not a zone`() throws {
        let bytes = Array(try Data(contentsOf: URL(filePath: "/usr/share/zoneinfo/Asia/Kolkata")))
        #expect((0..<bytes.count).allSatisfy { ZoneFile(Array(bytes[..<$0])) == nil })
    }
}
