import Common

extension AdminClient {
    /// A node accepts no request with a much longer path.
    private static let maxSetCharacters = 64 << 10

    /// Finds a cut through the log. This waits while the node indexes old segments.
    ///
    /// - Parameters:
    ///   - after: the search for a time begins in the segment in which a dump for this set would begin; nil for the whole log.
    ///   - listing: the other transactions to list; nil for none.
    /// - Throws: ``ToolError``; for a GTID with the API code `gtid_purged` or `gtid_unknown`.
    package func locate(_ target: LocateTarget, after: GTIDSet? = nil, listing: LocateListing? = nil) async throws(ToolError) -> Reply<
        LocateAnswer
    > {
        var route = API.locate
        switch target {
        case .time(let microseconds): route = route.adding("microseconds", String(microseconds))
        case .gtid(let gtid): route = route.adding("gtid", gtid.description)
        case .end: break
        }
        switch listing {
        case .around(let count): route = route.adding("around", String(count))
        case .table(let database, let table): route = route.adding("table", "`\(database)`.`\(table)`")
        case nil: break
        }
        if let after, case .time = target {
            let text = after.description
            // Without the set, the search only begins earlier.
            if PercentCoding.encoded(text).utf8.count <= Self.maxSetCharacters { route = route.adding("after", text) }
        }
        while true {
            do { return try await request(route) } catch {
                guard error.has(.stillSearching), !Task.isCancelled else { throw error }
            }
        }
    }
}
