import ArgumentParser
import BinlogInput
import Common
import Foundation
import Testing

/// Times as people write them, and what is printed back.
@Suite struct TypedTimeTests {
    /// Friday, 2027-01-15T08:00:00Z.
    private static let now = Date(timeIntervalSince1970: 1_800_000_000)

    private static func time(_ text: String, zone: String? = nil, on machine: String = "UTC") throws -> TypedTime {
        try TypedTime(text, option: "--until", timeZone: zone, now: now, machine: try #require(Zone(named: machine)))
    }

    /// The advice with which a time is refused; nil if it is accepted.
    private static func refusal(of time: TypedTime, answer: Bool? = nil) -> String? {
        do throws(ToolError) { try time.checkZone(asking: answer.map { answer in { _ in answer } }) } catch {
            #expect(error.code == .usage)
            return error.hint
        }
        return nil
    }

    @Test(arguments: [
        ("yesterday 7:05", "2027-01-14 07:05:00 UTC"), ("Today 14:05", "2027-01-15 14:05:00 UTC"), ("2pm", "2027-01-14 14:00:00 UTC"),
        ("yesterday at 12 a.m.", "2027-01-14 00:00:00 UTC"), ("2027-01-03 2PM", "2027-01-03 14:00:00 UTC"),
        ("8:30 CET", "2027-01-15 08:30:00 CET"), ("2026-07-01 14:05 cest", "2026-07-01 14:05:00 CEST"),
        ("14:05 Europe/Berlin", "2027-01-14 14:05:00 CET"), ("2:05 America/New_York", "2027-01-15 02:05:00 EST"),
        ("today 21:00 Pacific/Honolulu", "2027-01-14 21:00:00 HST"), ("2026-10-25 02:30 CEST", "2026-10-25 02:30:00 CEST"),
        ("2040-07-01 12:00 Europe/Berlin", "2040-07-01 12:00:00 CEST"), ("2040-07-01 12:00 Asia/Dubai", "2040-07-01 12:00:00 +04"),
        ("Sat Nov 21 14:05:00 CET 2026", "2026-11-21 14:05:00 CET"), ("Sun Nov  1 02:05:00 PM UTC 2026", "2026-11-01 14:05:00 UTC"),
        ("Sat 21 Nov 2026 02:05:00 PM +03", "2026-11-21 14:05:00 +03:00"),
        ("Sat, 21 Nov 2026 14:05:00 -0330", "2026-11-21 14:05:00 -03:30"),
        ("14:05:07.25", "2027-01-14 14:05:07.250000 UTC"), ("-15m", "2027-01-15 07:45:00 UTC"), ("1800000000", "2027-01-15 08:00:00 UTC"),
    ])
    func `a time is printed back with its zone, in a form that can be typed again`(text: String, understood: String) throws {
        let time = try Self.time(text)
        #expect(time.understood == understood && Self.refusal(of: time) == nil)
        #expect(try Self.time(understood).microseconds == time.microseconds)
    }

    @Test(arguments: [
        ("14.05", "write 14:05"), ("yesterday 14.05", "write yesterday 14:05"), ("2026-11-21 8.05 CET", "write 2026-11-21 8:05 CET"),
        ("1.50 hours", "is a duration"), ("14:05 BST", "is unknown or ambiguous"), ("14:05 IST", "is unknown or ambiguous"),
        ("2026-07-01 14:05 CET", "write CEST or +01:00"), ("14:05 Europe/Nowhere", "unknown time zone in"), ("13pm", "is not a time"),
        ("2026-10-25 02:30 Europe/Berlin", "occurs twice in Europe/Berlin"), ("Fri Nov 21 14:05:00 CET 2026", "weekday does not match"),
        ("2026-11-21 14", "is not a time"), ("Mon Feb 30 14:05:00 UTC 2026", "'Mon Feb 30"), ("today", "is not a time"),
    ])
    func `a text without exactly one meaning is refused with advice`(text: String, advice: String) {
        let error = #expect(throws: TimeText.ParseError.self) { try Self.time(text) }
        #expect(error?.description.contains(advice) == true, "\(error?.description ?? "")")
    }

    @Test(arguments: [("Europe/London", "BST", "11:00"), ("Asia/Shanghai", "CST", "04:00"), ("Africa/Algiers", "CET", "11:00")])
    func `an abbreviation of the machine's zone has its meaning there`(machine: String, name: String, utc: String) throws {
        #expect(try Self.time("2026-07-01 12:00 \(name)", on: machine).microseconds == Self.time("2026-07-01 \(utc)").microseconds)
    }

    @Test func `a time without a zone has a second meaning on a machine that is not in UTC`() throws {
        let time = try Self.time("7:05", on: "Europe/Berlin")
        #expect(time.notice == "--until 7:05 is 2027-01-15 07:05:00 UTC (2027-01-15 08:05:00 CET)")
        #expect(Self.refusal(of: time)?.contains("--until '2027-01-15 07:05:00 UTC' or --until '2027-01-15 07:05:00 +01:00'") == true)
        #expect(Self.refusal(of: time, answer: false) != nil && Self.refusal(of: time, answer: true) == nil)
        // It is 9:00 in Berlin, so the two meanings of the first time are on different days.
        for (text, local) in [("8:30", "2027-01-15 08:30:00 +01:00"), ("2026-10-25 02:30", "2026-10-25 02:30:00 +02:00")] {
            #expect(try Self.refusal(of: Self.time(text, on: "Europe/Berlin"))?.contains(local) == true)
            #expect(try Self.refusal(of: Self.time(local, on: "Europe/Berlin")) == nil)
        }
        #expect(try Self.refusal(of: Self.time("2026-03-29 02:30", on: "Europe/Berlin")) != nil)
    }

    @Test func `there is no doubt if a zone is named, or makes no difference`() throws {
        for text in ["7:05Z", "7:05 CET", "-15m", "1800000000"] {
            #expect(try Self.refusal(of: Self.time(text, on: "Europe/Berlin")) == nil)
        }
        #expect(try Self.refusal(of: Self.time("7:05", zone: "UTC", on: "Europe/Berlin")) == nil)
        #expect(try Self.refusal(of: Self.time("7:05", on: "Europe/London")) == nil)
        #expect(try Self.time("7:05", zone: "Asia/Tokyo").notice == "--until 7:05 is 2027-01-15 07:05:00 JST (2027-01-14 22:05:00 UTC)")
    }

    @Test(arguments: ["yesterday 14:05", "today 14:05", "2pm", "14:05 JST"])
    func `a time without a date is known to mean another one tomorrow`(text: String) throws {
        #expect(try FilterOptions.parse(["--since", text]).hasRelativeTimes)
    }

    @Test func `only the short names of zones that mislead are refused`() throws {
        let error = #expect(throws: TimeText.ParseError.self) { try Self.time("7:05", zone: "BST") }
        #expect(error?.description.contains("use a name such as Europe/London") == true)
        #expect(throws: (any Error).self) { try FilterOptions.parse(["--since", "2026-07-01 12:00", "--time-zone", "IST"]) }
        for zone in ["JST", "CET", "Europe/London"] { _ = try Self.time("7:05", zone: zone) }
    }
}
