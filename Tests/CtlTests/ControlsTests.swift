import ArgumentParser
import ClusterAPI
import Testing

@testable import kingbus_ctl

/// What the commands for settings, dry runs, maintenance and the history read and print.
@Suite struct ControlsTests {
    @Test func `the settings are typed as they are printed`() throws {
        let settings = FailoverSettingsAnswer(detectAfter: 90, stuckAfter: nil, maxPerHour: 2, enableEvents: false)
        #expect(
            settings.text
                == "detect-after   1m30s\nrefused-after  never\nstuck-after    never\nmax-per-hour   2\nenable-events  no\n"
                + "cross-zones    yes\ntarget-lag     never\n"
        )
        #expect(try FailoverSettingsCommand.parse(["--refused-after", "0.5s"]).refusedAfter == .at(ShortAgeAmount(milliseconds: 500)))
        #expect(try FailoverSettingsCommand.parse(["--refused-after", "never"]).refusedAfter == .unlimited)
        for wrong in ["10ms", "2h", "300", "-1s"] {
            #expect(throws: (any Error).self) { try FailoverSettingsCommand.parse(["--refused-after=\(wrong)"]) }
        }
        let typed = try FailoverSettingsCommand.parse(["--detect-after", "1m30s", "--stuck-after", "never", "--no-enable-events"])
        #expect(
            typed.detectAfter?.seconds == 90 && typed.stuckAfter == .unlimited && typed.maxPerHour == nil && typed.enableEvents == false)
        #expect(try FailoverSettingsCommand.parse([]).enableEvents == nil)
    }

    @Test func `a maintenance needs an end and a reason`() throws {
        #expect(try MaintenanceCommand.On.parse(["db2", "--for", "2h", "--reason", "disk"]).duration.seconds == 7200)
        for arguments in [["--for", "2h"], ["--reason", "disk"], ["--for", "2", "--reason", "disk"]] {
            #expect(throws: (any Error).self) { try MaintenanceCommand.On.parse(arguments) }
        }
        let maintenance = MaintenanceStatus(server: nil, since: "S", until: "U", secondsLeft: 7199, reason: "new\u{1b}disk", by: "ann")
        #expect(maintenance.line == "the cluster is in maintenance until U (1h59m): new?disk; by ann")
    }

    @Test func `a dry run shows the servers and the writes`() {
        let plan = FailoverPlan(
            next: "db3", refusal: nil, servers: [ServerChoice(name: "db2", reason: "a"), ServerChoice(name: "db3", reason: "b")],
            writes: [LongWrite(id: 12, user: "app", seconds: 40, rows: 7, statement: nil)])
        #expect(
            plan.text == """
                db3 would become the primary

                SERVER  NEXT  REASON
                db2     no    a
                db3     yes   b

                these writes on the primary would delay the switchover, or fail during it:
                SESSION  USER  TIME  ROWS  STATEMENT
                12       app   40 s  7     -

                """)
    }

    @Test func `the history shows how long a change took, and a hook that has failed`() {
        let event = HistoryEventAnswer(
            number: 1, time: "T", kind: .init(rawValue: "promoted"), message: "m", epoch: 2, seconds: 0.5, hookFailure: "h")
        #expect(
            HistoryAnswer(events: [event]).text.hasSuffix(
                "T     promoted  -   m; 0.5 s after the primary change started; the hook failed: h\n"))
    }
}
