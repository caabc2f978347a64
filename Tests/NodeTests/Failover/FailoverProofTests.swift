import Common
import MySQLClient
import NIOCore
import Testing

@testable import kingbus_node

/// Nothing is undone, promoted or opened without proof.
@Suite struct FailoverProofTests {
    private static func set(_ text: String) -> GTIDSet { ServerSamples.set(text) }

    private func next(_ change: (inout ClusterSettings) -> Void = { _ in }, seen: (inout FailoverDecision.View) -> Void)
        -> FailoverDecision.Action
    {
        FailoverDecision(ServerSamples.overview(change, seen: seen).view).next
    }

    /// The next action if db1 was the primary, and has two transactions of its own.
    private func next(
        _ standing: RegisteredServer.Standing, reason: String = "", seen: (inout FailoverDecision.View) -> Void = { _ in }
    ) -> FailoverDecision.Action {
        next { settings in
            ServerSamples.replace(&settings)
            _ = settings.setStanding(standing, of: "db1", reason: reason)
        } seen: { view in
            ServerSamples.replaced(&view)
            view.facts["db1"]!.executed = Self.set("db1:1-12")
            seen(&view)
        }
    }

    private func isHeld(_ action: FailoverDecision.Action, _ name: String) -> Bool {
        if case .change(.standing(.held, of: name, _, _)) = action { return true }
        return false
    }

    // MARK: - Undoing

    @Test func `only transactions that still waited at the fence are undone without a look at the binary log`() {
        let doubt = "Kingbus has not seen their commits wait"
        #expect(next(.fenced) == .perform(.examine(Self.set("db1:11-12"), doubt: doubt), on: "db1"))
        #expect(
            next(.fenced) { $0.evidence["db1"] = .init(expendable: Self.set("db1:12")) }
                == .perform(.examine(Self.set("db1:11"), doubt: doubt), on: "db1"))
        #expect(isHeld(next(.fenced) { $0.evidence["db1"] = .init(reasonToHold: "they were reported") }, "db1"))
    }

    @Test func `a crash proves nothing if the primary was left in doubt`() {
        #expect(next(.left) == .perform(.examine(Self.set("db1:11-12"), doubt: nil), on: "db1"))
        #expect(next(.left, reason: "it was off") == .perform(.examine(Self.set("db1:11-12"), doubt: "it was off"), on: "db1"))
        var settings = ServerSamples.settings()
        let isApplied = FailoverDecision.Change.close(.request, doubt: "it was off").apply(to: &settings, epoch: 1, at: 1)
        #expect(isApplied && settings.failover["db1"]?.reason == "it was off")
    }

    @Test func `what is written during the undoing is neither undone nor counted as undone`() {
        let approved = Self.set("db1:11")
        #expect(next(.undoing, reason: "\(approved)") == .perform(.undo(approved), on: "db1"))
        #expect(
            next(.undoing, reason: "\(approved)") { $0.evidence["db1"] = .init(undone: approved) }
                == .change(.standing(.undone, of: "db1", surplus: approved)))
    }

    @Test func `a dead primary is replaced while a former one is undone`() {
        let action = next { settings in
            ServerSamples.replace(&settings)
            settings.failover.isAutomatic = true
            _ = settings.setStanding(.undoing, of: "db1")
        } seen: { view in
            ServerSamples.replaced(&view)
            view.running["db1"] = .undo(Self.set("db1:11"))
            (view.facts["db2"], view.isPrimarySilent) = (nil, true)
        }
        #expect(action == .change(.close(.silence)))
    }

    // MARK: - The binary log

    enum Event: Sendable {
        /// A file whose PREVIOUS_GTIDS has the transactions up to this number.
        case file(after: Int)
        case statement(UInt64, thread: UInt32, String)
        case stop, rotate
    }

    private static let insert = "INSERT INTO t VALUES (1)"

    @Test(
        arguments: [
            ([.file(after: 5), .statement(11, thread: 1, insert), .statement(12, thread: 2, insert), .file(after: 12)], nil),
            ([.file(after: 10), .statement(11, thread: 1, "FLUSH PRIVILEGES"), .statement(12, thread: 1, "BEGIN")], nil),
            (
                [.file(after: 5), .statement(11, thread: 1, insert), .statement(12, thread: 2, insert), .stop, .file(after: 12)],
                "shut down"
            ),
            (
                [.file(after: 5), .statement(11, thread: 1, insert), .statement(12, thread: 2, insert), .rotate, .file(after: 12)],
                "have ended"
            ),
            ([.file(after: 5), .statement(11, thread: 1, insert), .statement(12, thread: 2, insert)], "have ended"),
            ([.file(after: 5), .statement(11, thread: 1, insert), .statement(12, thread: 1, insert), .file(after: 12)], "committed again"),
            (
                [.file(after: 10), .statement(11, thread: 1, insert), .statement(12, thread: 2, insert), .file(after: 12)],
                "since it had started"
            ),
            ([.file(after: 11), .statement(12, thread: 2, insert), .file(after: 12)], "no longer has"),
        ] as [([Event], String?)])
    func `the binary log shows whether commits waited until a crash`(events: [Event], reason: String?) throws {
        var examination = SurplusExamination(Self.set("db1:11-12"), executed: Self.set("db1:1-12"))
        func take(_ type: EventType, _ body: [UInt8]) throws {
            var bytes: [UInt8] = []
            EventHeader(
                timestamp: 0, type: type, serverID: 1, eventLength: UInt32(EventHeader.byteCount + body.count), endPosition: 0, flags: []
            )
            .encode(into: &bytes)
            bytes += body
            try examination.take(bytes.span.bytes)
        }
        func bytes(_ number: some FixedWidthInteger) -> [UInt8] { withUnsafeBytes(of: number.littleEndian, Array.init) }
        for event in events {
            switch event {
            case .file(let last):
                examination.beginFile()
                try take(.previousGTIDs, Self.set("db1:1-\(last)").encoded())
            case .statement(let number, let thread, let text):
                try take(.gtid, [0] + [UInt8](repeating: 0, count: 15) + [0xa1] + bytes(number))
                try take(.query, bytes(thread) + [UInt8](repeating: 0, count: 10) + text.utf8)
            case .stop: try take(.stop, [])
            case .rotate: try take(.rotate, [])
            }
        }
        let found = examination.reasonToKeep(doubt: nil)
        #expect(reason.map { found?.contains($0) == true } ?? (found == nil), "\(found ?? "")")
    }

    // MARK: - Replicas

    @Test func `a replica whose rows can differ waits for a person`() {
        #expect(isHeld(next { $0.facts["db2"]!.channels[0].filters = ["replicate_ignore_db": "a"] }, "db2"))
        let skipping = next { view in
            // It lacks the transaction 10, and applies the next one.
            for (second, executed, log) in [(0, "db1:1-9", "db1:1-10"), (5, "db1:1-9:11", "db1:1-11")] {
                (view.facts["db2"]!.executed, view.log) = (Self.set(executed), Self.set(log))
                view.progress["db2", default: .init()].take(
                    view.facts["db2"]!, required: view.log, at: .uptimeNanoseconds(0) + .seconds(Int64(second)))
            }
        }
        #expect(isHeld(skipping, "db2"))
    }

    @Test func `a GTID of a replica is given away only if its transaction changes no data`() {
        let errant = Self.set("db2:1")
        func action(_ evidence: FailoverDecision.Evidence) -> FailoverDecision.Action {
            next { ($0.facts["db2"]!.executed, $0.evidence["db2"]) = ($0.log.union(errant), evidence) }
        }
        #expect(action(.init()) == .perform(.examine(errant, doubt: "somebody has written to this replica"), on: "db2"))
        #expect(action(.init(expendable: errant)) == .perform(.giveAway(errant, of: "db2"), on: "db1"))
    }

    @Test func `replicas are left alone while the log lacks transactions that the primary has, too`() {
        #expect(next { ($0.log, $0.required) = (Self.set("db1:1-5"), Self.set("db1:1-5")) } == .wait(for: ""))
    }

    // MARK: - The next primary

    @Test func `a writable candidate is made read-only before it is opened`() {
        let action = next { settings in
            Self.close(&settings)
            _ = settings.choosePrimary("db2", of: 2, at: 1)
        } seen: {
            ($0.facts["db1"], $0.facts["db2"]!.isReadOnly) = (nil, false)
        }
        #expect(action == .perform(.makeReadOnly, on: "db2"))
    }

    private static func close(_ settings: inout ClusterSettings) { _ = settings.closePrimary(of: 1, because: .silence, at: 1) }

    @Test(arguments: ["filter", "delay", "lock", "lag", "skipped errors", "the primary's server_id", "group"])
    func `a server is passed over for`(reason: String) {
        let action = next(Self.close) { view in
            view.facts["db1"] = nil
            switch reason {
            case "filter": view.facts["db2"]!.channels[0].filters = ["replicate_ignore_db": "a"]
            case "delay": view.facts["db2"]!.channels[0].delaySeconds = 3600
            case "lock": view.facts["db2"]!.isLocked = true
            case "skipped errors": view.facts["db2"]!.variables["slave_skip_errors"] = "1062"
            case "group": view.facts["db2"]!.variables["group_replication_group_name"] = "a"
            default:
                for name in ["db2", "db3"] { view.facts[name]!.executed = Self.set("db1:1-9") }
                if reason == "lag" { view.facts["db2"]!.channels[0].lagSeconds = 60 } else { view.serverIDs = ["db1": 1, "db2": 1] }
            }
        }
        #expect(action == .change(.choose("db3")))
    }

    @Test func `no server is opened while another one accepts writes, but a person can go on with that one`() {
        let promoted: (inout FailoverDecision.View) -> Void = { view in
            (view.facts["db2"]!.isReadOnly, view.facts["db2"]!.channels, view.facts["db2"]!.executed) = (
                false, [], Self.set("db1:1-10,db2:1")
            )
            (view.facts["db1"]!.isReadOnly, view.facts["db1"]!.waitsForACK, view.resting) = (true, false, ["db2"])
        }
        #expect(next(seen: promoted) == .wait(for: "db2 to become read-only"))
        let adopted = next({ _ = $0.closePrimary(of: 1, because: .request, to: "db2", at: 1) }, seen: promoted)
        #expect(adopted == .change(.choose("db2")))
        // Nobody uses a replica as the primary that still replicates and has nothing of its own.
        let writable = next {
            ($0.facts["db1"]!.isReadOnly, $0.facts["db1"]!.waitsForACK, $0.facts["db2"]!.isReadOnly) = (true, false, false)
        }
        #expect(writable == .perform(.makeReadOnly, on: "db2"))
    }

    @Test func `a change that waits goes on with the server that a person names`() {
        let action = next { settings in
            Self.close(&settings)
            _ = settings.choosePrimary("db2", of: 2, at: 1)
            _ = settings.redirectPrimary(to: "db3", of: 2)
        } seen: { view in
            view.facts["db1"] = nil
            for name in ["db2", "db3"] { view.facts[name]!.executed = Self.set("db1:1-9") }
        }
        #expect(action == .change(.choose("db3")))
    }
}
