import Common
import LogFormat
import TestSupport

@testable import NodeBase

/// A semi-synchronous primary: its binlog files, and clients that write.
final class Source {
    /// An event outside transactions, or all events of a transaction.
    struct Item {
        enum Content {
            case transaction(UInt64)
            case format, rotate
        }

        var content: Content
        var start: UpstreamPosition
        var events: [[UInt8]]

        var byteCount: Int { events.reduce(0) { $0 + $1.count } }
        var end: UpstreamPosition { UpstreamPosition(file: start.file, offset: start.offset + UInt64(byteCount)) }
    }

    static let id = SourceID.sample

    private(set) var items: [Item] = []
    /// The events that a log stores, one after the other.
    private(set) var bytes: [UInt8] = []
    private(set) var lastGTID: UInt64
    let purged: GTIDSet
    var clients: WaitingClients
    /// The server dies when the next leader connects, and loses all transactions that are not committed in the log.
    var isDying = false
    private(set) var isReset = false
    /// How often the server has started. Connections to an earlier process are closed.
    private(set) var starts = 1
    /// Where in ``bytes`` each file's first event begins, and where each transaction is.
    private var fileOffsets: [[UInt8]: Int] = [:]
    private var transactions: [UInt64: Range<Int>] = [:]

    private var file = 1
    private var position = UInt64(BinlogMagic.byteCount)
    private var version = "8.4.3"

    init(_ plan: Plan) {
        lastGTID = plan.purgedAtStart
        purged = Self.set(through: lastGTID)
        clients = WaitingClients(count: plan.clients)
        addFormat()
    }

    static func set(through number: UInt64) -> GTIDSet {
        var set = GTIDSet()
        if number > 0 { set.insert(source: id, range: 1...number) }
        return set
    }

    /// Where in ``bytes`` an event begins, by its position in the source's files.
    func offset(file: [UInt8], position: UInt64) -> Int? { fileOffsets[file].map { $0 + Int(position) - BinlogMagic.byteCount } }

    /// Where in ``bytes`` a reader that has all transactions through `number` can continue without a gap.
    func places(after number: UInt64) -> ClosedRange<Int> {
        (transactions[number]?.upperBound ?? 0)...(transactions[number + 1]?.lowerBound ?? bytes.count)
    }

    /// The first item that a log does not have.
    func firstMissing(in state: LogState) -> Int {
        guard state.epoch > 0 else { return 0 }
        let lastHeld = state.executed.lastNumber(source: Self.id) ?? 0
        let end = UpstreamPosition(file: state.file, offset: state.position)
        return items.firstIndex { item in
            if case .transaction(let number) = item.content { number > lastHeld } else { item.start.isAtOrAfter(end) }
        } ?? items.count
    }

    // MARK: - Writing

    /// Lets clients write a group of transactions, unless all clients wait for earlier ones.
    ///
    /// - Returns: the number of transactions.
    func write(atMost limit: Int, _ random: inout SeededGenerator) -> Int {
        let count = min(limit, clients.freeCount)
        guard count > 0 else { return 0 }
        if random.oneIn(30) {
            addRotate()
            if random.oneIn(3) { version = version == "8.4.3" ? "9.7.4" : "8.4.3" }
            addFormat()
        }
        for _ in 0..<count { addTransaction(&random) }
        clients.wait(for: items.suffix(count))
        return count
    }

    /// Starts the server again after a crash in which it lost the items from `first` on. Clients then write other transactions with the same
    /// GTIDs.
    func restart(without first: Int) {
        isDying = false
        starts += 1
        clients.disconnect()
        for item in items[first...].reversed() {
            bytes.removeLast(item.byteCount)
            guard case .transaction(let number) = item.content else { continue }
            transactions[number] = nil
            lastGTID = number - 1
        }
        items.removeSubrange(first...)
        fileOffsets = fileOffsets.filter { $0.value < bytes.count }
        beginFile(fileOffsets.count + 1)
        addFormat()
    }

    /// Deletes all files, and lets a client commit in the new first one. Dumps stay at the end of the deleted file.
    func reset() {
        isReset = true
        clients.disconnect()
        let start = UpstreamPosition(file: Self.name(1), offset: UInt64(items[0].byteCount + BinlogMagic.byteCount))
        clients.wait(for: [Item(content: .transaction(lastGTID + 1), start: start, events: [envelope.commit])])
    }

    private func beginFile(_ number: Int) {
        file = number
        position = UInt64(BinlogMagic.byteCount)
    }

    // MARK: - Events

    private var fileName: [UInt8] { Self.name(file) }

    private static func name(_ number: Int) -> [UInt8] { Array("binlog.\(1_000_000 + number)".utf8) }

    private var envelope: EventEnvelope {
        EventEnvelope(timestamp: 1_700_000_000, serverID: 1, position: .startingAt(position), checksum: .crc32)
    }

    private func add(_ content: Item.Content, _ events: [(EventEnvelope) -> [UInt8]]) {
        if fileOffsets[fileName] == nil { fileOffsets[fileName] = bytes.count }
        let start = bytes.count
        var item = Item(content: content, start: UpstreamPosition(file: fileName, offset: position), events: [])
        for make in events {
            let event = make(envelope)
            item.events.append(event)
            bytes += event
            position += UInt64(event.count)
        }
        items.append(item)
        if case .transaction(let number) = content { transactions[number] = start..<bytes.count }
    }

    private func addFormat() { add(.format, [{ [version] in $0.format(version, checksum: .crc32) }]) }

    private func addRotate() {
        let next = String(decoding: Self.name(file + 1), as: UTF8.self)
        add(.rotate, [{ $0.rotate(to: next) }])
        beginFile(file + 1)
    }

    private func addTransaction(_ random: inout SeededGenerator) {
        lastGTID += 1
        let number = lastGTID
        let sizes = (0..<(random.oneIn(8) ? Int.random(in: 2...5, using: &random) : 1)).map { _ in
            random.oneIn(20) ? 9000 : Int.random(in: 20...700, using: &random)
        }
        var events: [(EventEnvelope) -> [UInt8]] = [{ $0.gtid(number) }, { $0.query("BEGIN", database: "shop") }]
        for size in sizes {
            // After a crash the same GTID comes with other rows.
            let fill = UInt8.random(in: 0...255, using: &random)
            events.append { $0.event(.writeRows, [UInt8](repeating: fill, count: size)) }
        }
        events.append(\.commit)
        add(.transaction(number), events)
    }
}
