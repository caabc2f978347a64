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
                API.entry.template, "A committed entry of this node's log, without its events."
            ) { (request) async throws(AdminError) in
                guard let index = UInt64(request["index"]) else { throw .badRequest("an entry's index is a whole number, not negative") }
                return try await node.entryAnswer(index)
            },
        ]
    }

    private static func segments(_ node: any LogBackend) -> AdminRoute {
        AdminRoute.json(
            API.segments, "The files of this node's log, the oldest first.",
            query: [.init(name: "brief", summary: "With true, a file has only the difference to the GTID set before it.", type: "boolean")]
        ) { (request) async throws(AdminError) in
            guard let isBrief = Bool(request.query["brief"] ?? "false") else { throw .badRequest("\"brief\" is not true or false") }
            return await node.segmentsAnswer(isBrief: isBrief)
        }
    }

    private static func locate(_ node: any LogBackend) -> AdminRoute {
        AdminRoute.json(
            API.locate, "The transactions on both sides of a cut through the log: at a time, before a GTID, or else at the log's end.",
            query: [
                .init(name: "time", summary: "The cut is before the log's first transaction with this time or a later one: RFC 3339."),
                .init(name: "microseconds", summary: "The same time, in microseconds since 1970.", type: "integer"),
                .init(name: "gtid", summary: "The cut is before this transaction."),
                .init(name: "after", summary: "The search for a time begins in the segment in which a dump for this GTID set would begin."),
                .init(name: "around", summary: "Also list so many transactions on each side of the cut.", type: "integer"),
                .init(name: "table", summary: "Also list the last transactions before the cut that change this table: DATABASE.TABLE."),
            ]
        ) { (request) async throws(AdminError) in
            let target = try LocateTarget(query: request.query)
            var held: GTIDSet?
            if let text = request.query["after"] {
                guard case .time = target else { throw .badRequest("\"after\" needs a time") }
                do { held = try GTIDSet(parsing: text) } catch { throw .badRequest("\"after\" is not a GTID set: \(error)") }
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
                throw .badRequest("\"around\" is not a number from 1 to \(Self.aroundCounts.upperBound)")
            }
            self = .around(count)
        case (nil, let text?):
            guard let table = Self(table: text) else { throw .badRequest("\"table\" is not a name like shop.coupons") }
            self = table
        default: throw .badRequest("only one of \"around\" and \"table\" can be given")
        }
    }
}

extension LocateTarget {
    fileprivate init(query: [String: String]) throws(AdminError) {
        guard ["time", "microseconds", "gtid"].count(where: { query[$0] != nil }) <= 1 else {
            throw .badRequest("only one of \"time\", \"microseconds\" and \"gtid\" can be given")
        }
        if let text = query["time"] {
            guard let time = Self.microseconds(text) else {
                throw .badRequest("\"time\" is not a time like 2026-11-21T08:00:00.25Z", hint: "write a plus sign as %2B")
            }
            self = .time(time)
        } else if let text = query["microseconds"] {
            guard let time = UInt64(text) else { throw .badRequest("\"microseconds\" is not a whole number, or is negative") }
            self = .time(time)
        } else if let text = query["gtid"] {
            do { self = .gtid(try GTID(parsing: text)) } catch { throw .badRequest("\"gtid\" is not one GTID: \(error)") }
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
