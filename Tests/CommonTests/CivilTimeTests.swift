import Common
import Glibc
import Testing

@Suite struct CivilTimeTests {
    @Test(arguments: [0, 1900, 1969, 1970, 2000, 2024, 2026, 2100, 9999])
    func `days are counted as the C library counts them`(year: Int) {
        for month in 1...12 {
            for day in [1, 28, 29, 30, 31] {
                var fields = tm()
                (fields.tm_year, fields.tm_mon, fields.tm_mday, fields.tm_sec) = (Int32(year - 1900), Int32(month - 1), Int32(day), 7)
                let seconds = timegm(&fields)
                let time = CivilTime(date: (year, month, day), clock: (0, 0, 7))
                #expect(time.secondsSince1970 == seconds && time.exists == (Int(fields.tm_mday) == day))
            }
        }
    }

    @Test func `a compact time is read as it is written`() {
        for seconds in [0, 951_782_400, 1_798_761_661, CompactTime.latest] {
            #expect(CompactTime.seconds(CompactTime.text(seconds)[...]) == seconds)
        }
        #expect(CompactTime.text(.max) == "99991231T235959Z" && CompactTime.text(61) == "19700101T000101Z")
        #expect(CompactTime.microseconds("19700101T000001.25Z") == 1_250_000 && CompactTime.seconds("19700101T000001.25Z") == nil)
    }

    @Test(arguments: [
        "", "20260229T000000Z", "20261301T000000Z", "20260100T000000Z", "20260101T240000Z", "20260101T000060Z", "19691231T235959.5Z",
        "20260101T000000", "20260101T000000.Z", "20260101T000000.1234567Z", "20260101T000000ZZ", "+0260101T000000Z",
    ])
    func `other text is not a compact time`(text: String) { #expect(CompactTime.microseconds(text[...]) == nil) }
}
