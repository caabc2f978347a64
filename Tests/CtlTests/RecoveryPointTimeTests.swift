import ArgumentParser
import BinlogInput
import Testing

@testable import kingbus_ctl

/// The time of a cut in the log.
@Suite struct RecoveryPointTimeTests {
    @Test func `a short name of a zone is refused if people mean different zones by it`() throws {
        let error = #expect(throws: ValidationError.self) {
            try TypedTime(recoveryPoint: "2026-07-01 14:05", option: "--until", timeZone: "BST")
        }
        #expect(error?.message.contains("Europe/London") == true)
        #expect(
            try TypedTime(recoveryPoint: "2026-07-01 14:05", option: "--until", timeZone: "JST").understood == "2026-07-01 14:05:00 JST")
    }
}
