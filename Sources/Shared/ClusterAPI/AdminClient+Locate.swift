import Common

extension AdminClient {
    /// The error code with which a node answers if its search needs more time. The search goes on when it is asked again.
    package static let searchingReason: String = "still_searching"
    /// A node accepts no request with a much longer path.
    private static let maxSetCharacters = 64 << 10

    /// Finds a cut through the log. This waits while the node indexes old segments.
    ///
    /// - Parameters:
    ///   - after: the search for a time begins in the segment in which a dump for this set would begin; nil for the whole log.
    ///   - listing: nodes of older releases refuse it.
    /// - Throws: ``ToolError``; for a GTID with the API code `gtid_purged` or `gtid_unknown`.
    package func locate(_ target: LocateTarget, after: GTIDSet? = nil, listing: LocateListing? = nil) async throws(ToolError) -> Answer {
        var query: [String] = []
        switch target {
        case .time(let microseconds): query.append("microseconds=\(microseconds)")
        case .gtid(let gtid): query.append("gtid=\(Self.encoded(pathPart: gtid.description))")
        case .end: break
        }
        switch listing {
        case .around(let count): query.append("around=\(count)")
        case .table(let database, let table): query.append("table=\(Self.encoded(pathPart: "`\(database)`.`\(table)`"))")
        case nil: break
        }
        if let after, case .time = target {
            let text = Self.encoded(pathPart: after.description)
            // Without the set, the search only begins earlier.
            if text.utf8.count <= Self.maxSetCharacters { query.append("after=\(text)") }
        }
        while true {
            do { return try await get("/v1/locate" + (query.isEmpty ? "" : "?" + query.joined(separator: "&"))) } catch {
                if listing != nil, error.message.hasSuffix("is unknown") {
                    throw ToolError(.failure, error.message, hint: "the node runs an older release; upgrade it, or ask another one")
                }
                guard error.apiCode == Self.searchingReason, !Task.isCancelled else { throw error }
            }
        }
    }
}
