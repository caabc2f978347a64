import ClusterAPI
import Common
import Foundation
import LogFormat
import LogStore
import MySQLWire
import NIOCore
import NIOEmbedded
import TestSupport
import Testing

@testable import NodeBase
@testable import NodeConsensus
@testable import NodeOperations
@testable import NodeServing
@testable import NodeStatus

/// Dumps of logins such as `repl+before=GTID`.
@Suite final class BoundedDumpTests {
    private static let replica = "SET @replica_uuid = '4e11fa47-71ca-11e1-9e33-c80aa9429562'"
    /// The seconds at which transactions 1 to 8 were committed. So the cut at 30 is before 4, and later ones have earlier times.
    private static let times: [UInt32] = [10, 20, 15, 30, 25, 12, 40, 50]
    /// Two ways to end before transaction 4.
    private static let ends = ["repl+before=\(SourceFile.gtid(4))", "repl+until=19700101T000030Z"]

    private let fixture: LogFixture
    private var file = SourceFile("b.000001")
    /// Where each transaction begins, by its number.
    private var places: [UInt64: (file: String, position: UInt32)] = [:]
    private var clients: [PortClient] = []
    private lazy var service = try! PortClient.service(fixture)

    init() throws {
        fixture = try LogFixture()
        try fixture.append([file.format()])
        _ = file.previousGTIDs(GTIDSet())
    }

    deinit { for client in clients { client.close() } }

    private func transaction(_ number: UInt64) -> [SourceEvent] {
        file.time = Self.times[Int(number) - 1]
        places[number] = (String(decoding: file.name, as: UTF8.self), UInt32(file.position))
        return file.transaction(number)
    }

    /// Transactions 3 to 5 share an entry. A segment begins with 6, and a file with 7.
    private func fill() throws {
        for numbers: [UInt64] in [[1], [2], [3, 4, 5]] { try fixture.append(numbers.flatMap(transaction)) }
        try fixture.roll()
        try fixture.append(transaction(6))
        try fixture.append([file.rotate(to: "b.000002")])
        file = SourceFile("b.000002")
        try fixture.append(Batch(chunk: .whole, file: file.name, position: 4, payload: .bytes(file.format().bytes)))
        _ = file.previousGTIDs(SourceFile.set("1-6"))
        for number: UInt64 in 7...8 { try fixture.append(transaction(number)) }
    }

    private func client(_ user: String, of service: MySQLService? = nil) throws -> PortClient {
        clients.append(try PortClient(service ?? self.service, user: user))
        return clients[clients.count - 1]
    }

    private func holding(_ set: String) -> ClientCommand { RecordedSessions.dump(SourceFile.set(set)) }

    private func from(_ number: UInt64) throws -> ClientCommand {
        let place = try #require(places[number])
        return RecordedSessions.dump(file: place.file, position: place.position)
    }

    // MARK: - The end

    @Test(arguments: ends, [("", [1, 2, 3]), ("1", [2, 3]), ("1-3", []), ("1:3:5-8", [2]), ("1-3:5-8", [])] as [(String, [UInt64])])
    func `a reader gets what it lacks before the cut, each time that it connects`(user: String, _ sample: (String, [UInt64])) throws {
        try fill()
        let dump = try client(user).dump(holding(sample.0))
        #expect(dump.numbers == sample.1 && dump.error == nil && !dump.hasEOF)
        #expect(dump.types.count { $0 == .xid } == sample.1.count && dump.types.count { $0 == .query } == sample.1.count)
    }

    @Test(arguments: ends, ["1-4", "4", "1-5", "1-8", "1-99"])
    func `a reader that has the transaction at the cut gets error 1236`(user: String, held: String) throws {
        try fill()
        let dump = try client(user).dump(holding(held))
        #expect(dump.events.isEmpty && dump.error?.code == .fatalErrorReadingBinlog)
        #expect(dump.error?.message.contains("\(SourceFile.gtid(4))") == true)
    }

    @Test(arguments: ends) func `a reader by position gets nothing after the cut, wherever it begins`(user: String) throws {
        try fill()
        for number: UInt64 in 1...8 {
            let dump = try client(user).dump(from(number))
            #expect(dump.numbers == Array(min(number, 4)..<4), "from \(number)")
            #expect(dump.error?.code == (number > 4 ? .fatalErrorReadingBinlog : nil), "from \(number)")
        }
        let atEnd = try client(user).dump(RecordedSessions.dump(file: "b.000002", position: UInt32(file.position)))
        #expect(atEnd.error?.code == .fatalErrorReadingBinlog)
    }

    @Test(arguments: ends) func `a dump that does not block ends with EOF at the cut`(user: String) throws {
        try fill()
        let dump = try client(user).dump(RecordedSessions.dump(file: "", position: 4, flags: .nonBlocking))
        #expect(dump.numbers == [1, 2, 3] && dump.hasEOF)
    }

    @Test(arguments: ends) func `a cut that arrives later ends the dump, which then has only heartbeats and no segment`(user: String) throws
    {
        try fixture.append(transaction(1))
        let reader = try client(user)
        #expect(try reader.dump(holding(""), after: ["SET @source_heartbeat_period = 1000000"]).numbers == [1])
        try fixture.append([2, 3].flatMap(transaction))
        // A part of the transaction is aborted, and then all of it comes in parts.
        let bad = transaction(4)
        try fixture.append(Array(bad[..<2]), chunk: .begin)
        try fixture.abort()
        #expect(try reader.more().numbers == [2, 3])
        try fixture.append(Array(bad[..<2]), chunk: .begin)
        try fixture.append(Array(bad[2...]), chunk: .end)
        weak let segment = fixture.log.catalog.segments().last
        try fixture.roll()
        try fixture.append(transaction(5))
        var later: [EventType] = []
        // Heartbeats depend on the real clock, too.
        for _ in 0..<100_000 where later.count < 2 {
            reader.channel.embeddedEventLoop.advanceTime(by: .milliseconds(1))
            later += try reader.more().types
        }
        #expect(Set(later) == [.heartbeatV2])
        fixture.log.catalog.purge(below: fixture.state.segment.firstIndex)
        #expect(segment == nil && service.registry.connections.map(\.activity) == [.waiting])
        service.registry.closeAll()
        _ = reader.output()
        #expect(!reader.isOpen)
    }

    @Test(arguments: ends) func `a semi-synchronous reader is asked to acknowledge the last transaction before the cut`(user: String) throws
    {
        try fill()
        let reader = try client(user)
        #expect(try reader.dump(holding(""), after: ["SET @rpl_semi_sync_replica = 1"]).numbers == [1, 2, 3])
        _ = reader.ask(SemiSyncACK(file: Array("b.000001".utf8), position: UInt64(places[4]?.position ?? 0)).encoded(), sequence: 0)
        #expect(service.registry.connections.map(\.acknowledgedGTID) == [SourceFile.gtid(3)])
    }

    @Test(arguments: ends) func `a reader of expanded transactions stops at the cut, and its count is corrected`(user: String) throws {
        try fixture.change { try! $0.addConsumer(.init(name: "repl", expandCompressed: true), neededIndex: 1) }
        for number: UInt64 in 1...5 {
            file.time = Self.times[Int(number) - 1]
            try fixture.append(file.compressedTransaction(number, rowBytes: Array(repeating: 10, count: 20)))
        }
        let dump = try client(user).dump(holding(""), after: ["SET @source_heartbeat_period = 1000000000"])
        #expect(dump.numbers == [1, 2, 3] && dump.types.count { $0 == .writeRows } == 60)
        #expect(dump.types.suffix(4) == [.xid, .rotate, .formatDescription, .heartbeatV2])
    }

    @Test func `a dump ends where an operator has skipped the transaction at its end`() throws {
        try fixture.append([1, 2, 3].flatMap(transaction))
        try fixture.skip(SourceFile.set("4"))
        try fixture.append(transaction(5))
        #expect(try client(Self.ends[0]).dump(from(1)).numbers == [1, 2, 3])
    }

    @Test(arguments: ends) func `only skipped transactions before its end refuse a dump by GTID`(user: String) throws {
        try fixture.append([1, 2].flatMap(transaction))
        try fixture.skip(SourceFile.set("3"))
        try fixture.append(transaction(4))
        try fixture.skip(SourceFile.set("5"))
        try fixture.append(transaction(6))
        let whole = try client(user).dump(holding("3"))
        #expect(whole.numbers == [1, 2] && whole.error == nil)
        for (user, held) in [(user, "1"), ("repl+before=\(SourceFile.gtid(6))", "1:3"), ("repl", "1:3")] {
            let refused = try client(user).dump(holding(held))
            #expect(refused.numbers.isEmpty && refused.error?.message.contains("purged") == true, "\(user)")
        }
    }

    // MARK: - The beginning

    @Test func `a dump begins at the cut, and has later transactions with earlier times`() throws {
        try fill()
        let user = "repl+since=19700101T000030Z"
        #expect(try client(user).dump(holding("")).numbers == [4, 5, 6, 7, 8])
        #expect(try client(user).dump(holding("4-5")).numbers == [6, 7, 8])
        for number: UInt64 in 1...8 { #expect(try client(user).dump(from(number)).numbers == Array(max(number, 4)...8)) }
        #expect(try client(user + "+until=19700101T000040Z").dump(holding("")).numbers == [4, 5, 6])
        #expect(try client(user + "+before=\(SourceFile.gtid(6))").dump(from(1)).numbers == [4, 5])
        let empty = try client("repl+since=19700101T000031Z+until=19700101T000032Z").dump(from(1))
        #expect(empty.numbers.isEmpty && empty.error == nil)
    }

    @Test(arguments: [false, true]) func `a dump waits for a beginning that is not in the log yet`(isByPosition: Bool) throws {
        try fixture.append(transaction(1))
        let reader = try client("repl+since=19700101T000030Z")
        #expect(try reader.dump(isByPosition ? from(1) : holding("")).numbers.isEmpty)
        try fixture.append(transaction(2))
        #expect(try !reader.more().types.contains(.rotate))
        try fixture.append([3, 4, 5].flatMap(transaction))
        let dump = try reader.more()
        #expect(dump.numbers == [4, 5] && dump.types.first == (isByPosition ? .rotate : .heartbeatV2))
    }

    @Test func `a beginning needs no purged transaction from before it, and is refused if it may be purged itself`() throws {
        try fill()
        fixture.purgeAllButLastSegment()
        #expect(try client("repl+since=19700101T000040Z").dump(holding("")).numbers == [7, 8])
        #expect(try client("repl+since=19700101T000011Z").dump(holding("")).error?.message.contains("purged") == true)
    }

    // MARK: - Logins

    @Test(arguments: [AuthPlugin.cachingSHA2, .nativePassword], [false, true])
    func `the bounds hold with each way to log in`(plugin: AuthPlugin, isSwitched: Bool) throws {
        try fill()
        let reader = try client(Self.ends[0], of: PortClient.service(fixture, requiredPlugin: plugin, asksForPassword: true))
        _ = reader.ask(reader.response(isSwitched ? nil : plugin))
        if isSwitched { _ = reader.ask(plugin.scramble(PortClient.password, nonce: reader.nonce)) }
        if plugin == .cachingSHA2 { _ = reader.ask(reader.encryptedPassword) }
        _ = reader.ask(.resetConnection)
        _ = reader.ask(RecordedSessions.announcement)
        #expect(try ReceivedDump(reader.ask(holding(""))).numbers == [1, 2, 3])
    }

    @Test(arguments: [false, true]) func `a node with or without users keeps a bound, and refuses a wrong one`(hasUsers: Bool) throws {
        try fill()
        let service = hasUsers ? service : try PortClient.service(fixture, logins: Logins(accounts: [:], allowsAnyone: true))
        #expect(try client(Self.ends[0], of: service).dump(holding("")).numbers == [1, 2, 3])
        let wrong = try client("repl+until=14:05", of: service)
        let error = try ReceivedDump(wrong.ask(wrong.response(.cachingSHA2))).error
        #expect(error?.code == .accessDenied && error?.message.contains("'14:05' is not a UTC time") == true && !wrong.isOpen)
    }

    @Test func `wrong passwords count for the user, whatever the bounds are`() throws {
        for number in 1...FailedLogins.maxFast + 1 {
            let guesser = try client("repl+before=\(SourceFile.gtid(UInt64(number)))")
            let answer = guesser.ask(guesser.response(.cachingSHA2, Array(repeating: 1, count: 32)))
            #expect(answer?.isEmpty == (number > FailedLogins.maxFast))
        }
    }

    @Test func `a bounded dump is not the replica or the consumer whose names it has`() throws {
        try fixture.append(transaction(1))
        let readers = try [Self.ends[0], "repl", Self.ends[0], Self.ends[1]].map { try client($0) }
        for reader in readers { _ = try reader.dump(holding(""), after: [Self.replica]) }
        #expect(try readers.allSatisfy { try $0.more().error == nil && $0.isOpen })
        service.registry.closeDumps(of: ["4e11fa47-71ca-11e1-9e33-c80aa9429562"])
        for reader in readers { _ = reader.output() }
        #expect(readers.map(\.isOpen) == [true, false, true, true])
        let needs = LogNeeds(of: service.registry.connections, consumers: ["repl"], isDiskLow: false, at: .now())
        #expect(needs.consumers.isEmpty && !needs.readers.isEmpty)
    }
}
