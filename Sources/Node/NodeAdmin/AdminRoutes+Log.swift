import ClusterAPI
import Common

/// Questions about this node's log.
package protocol LogBackend: Sendable {
    /// - Parameter isBrief: whether the segments after the first have only the differences between their GTID sets.
    func segmentsAnswer(isBrief: Bool) async -> [SegmentAnswer]
    func entryAnswer(_ index: UInt64) async throws(AdminError) -> EntryAnswer
    /// - Parameter held: see ``AdminClient/locate(_:after:listing:)``.
    func locate(_ target: LocateTarget, after held: GTIDSet?, listing: LocateListing?) async throws(AdminError) -> LocateAnswer
}

extension AdminRoutes {
    static func log(_ node: any LogBackend) -> [AdminRoute] {
        [
            segments(node),
            locate(node),
            AdminRoute.json(
                API.entry.template, "A committed Raft entry of this node's log, without its binlog events."
            ) { (request) async throws(AdminError) in
                guard let index = UInt64(request["index"]) else { throw .badRequest("the entry index must be a non-negative integer") }
                return try await node.entryAnswer(index)
            },
        ]
    }

    private static func segments(_ node: any LogBackend) -> AdminRoute {
        AdminRoute.json(
            API.segments, "The segments of this node's log, oldest first.",
            query: [.init(name: "brief", summary: "If true, list only the GTIDs added since the previous segment.", type: "boolean")]
        ) { (request) async throws(AdminError) in
            guard let isBrief = Bool(request.query["brief"] ?? "false") else { throw .badRequest("\"brief\" must be true or false") }
            return await node.segmentsAnswer(isBrief: isBrief)
        }
    }

    private static func locate(_ node: any LogBackend) -> AdminRoute {
        AdminRoute.json(
            API.locate, "The transactions around a recovery point: at a time, before a GTID, or by default at the end of the cluster log.",
            query: [
                .init(name: "time", summary: "Stop before the first transaction committed at or after this time: RFC 3339."),
                .init(name: "microseconds", summary: "The same time, in microseconds since 1970.", type: "integer"),
                .init(name: "gtid", summary: "Stop before this transaction."),
                .init(name: "after", summary: "Start the search by time in the segment where a binlog dump for this GTID set would start."),
                .init(name: "around", summary: "Also list this many transactions on each side of the recovery point.", type: "integer"),
                .init(name: "table", summary: "Also list the last changes to this table before the recovery point: DATABASE.TABLE."),
            ]
        ) { (request) async throws(AdminError) in
            let target = try LocateTarget(query: request.query)
            var held: GTIDSet?
            if let text = request.query["after"] {
                guard case .time = target else { throw .badRequest("\"after\" requires a time") }
                do { held = try GTIDSet(parsing: text) } catch { throw .badRequest("\"after\" is not a valid GTID set: \(error)") }
            }
            return try await node.locate(target, after: held, listing: try LocateListing(query: request.query))
        }
    }
}

extension LocateListing {
    fileprivate init?(query: [String: String]) throws(AdminError) {
        switch (query["around"], query["table"]) {
        case (nil, nil): return nil
        case (let text?, nil):
            guard let count = Int(text), Self.aroundCounts.contains(count) else {
                throw .badRequest("\"around\" must be a number from 1 to \(Self.aroundCounts.upperBound)")
            }
            self = .around(count)
        case (nil, let text?):
            guard let table = Self(table: text) else { throw .badRequest("\"table\" must be a name like shop.coupons") }
            self = table
        default: throw .badRequest("specify only one of \"around\" and \"table\"")
        }
    }
}

extension LocateTarget {
    fileprivate init(query: [String: String]) throws(AdminError) {
        guard ["time", "microseconds", "gtid"].count(where: { query[$0] != nil }) <= 1 else {
            throw .badRequest("specify only one of \"time\", \"microseconds\" and \"gtid\"")
        }
        if let text = query["time"] {
            guard let time = Self.microseconds(text) else {
                throw .badRequest("\"time\" must be a timestamp like 2026-11-21T08:00:00.25Z", hint: "write a plus sign as %2B")
            }
            self = .time(time)
        } else if let text = query["microseconds"] {
            guard let time = UInt64(text) else { throw .badRequest("\"microseconds\" must be a non-negative integer") }
            self = .time(time)
        } else if let text = query["gtid"] {
            do { self = .gtid(try GTID(parsing: text)) } catch { throw .badRequest("\"gtid\" must be a single GTID: \(error)") }
        } else {
            self = .end
        }
    }

    /// Reads a time of RFC 3339 from 1970 on. Foundation would round its fraction, and take 31 February for a day of March.
    private static func microseconds(_ text: String) -> UInt64? {
        Array(text.utf8).withUnsafeBytes { (bytes) -> UInt64? in
            var rest = bytes[...]
            guard let date = rest.takeNumbers(4...4, "-", 2...2), rest.take("T"), let clock = rest.takeNumbers(2...2, ":", 2...2),
                let fraction = rest.takeFraction(), case let time = CivilTime(date: date, clock: clock), time.exists
            else { return nil }
            var offset = 0
            if !rest.take("Z") {
                let isWest = rest.take("-")
                guard isWest || rest.take("+"), let hours = rest.takeNumber(2...2), rest.take(":"), let minutes = rest.takeNumber(2...2),
                    hours < 20, minutes < 60
                else { return nil }
                offset = (isWest ? -60 : 60) * (hours * 60 + minutes)
            }
            return rest.isEmpty ? UInt64(exactly: (time.secondsSince1970 - offset) * 1_000_000 + fraction) : nil
        }
    }
}
