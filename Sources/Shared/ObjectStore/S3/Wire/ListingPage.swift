/// One answer to ListObjectsV2.
struct ListingPage: Sendable {
    /// Names that no object of ours can have are left out, such as the empty objects with which consoles mark folders.
    private(set) var listing = ObjectListing()
    /// Continues the listing; nil at its end.
    private(set) var token: String?

    /// The parameters of the request; nil if no name can match.
    ///
    /// - Parameter root: the URL's prefix with a slash at its end, or empty.
    static func parameters(of query: ListQuery, root: String) -> [String: String]? {
        var parameters = ["list-type": "2", "prefix": root + query.prefix, "max-keys": "\(min(query.limit, ListQuery.pageNames))"]
        if query.groupsFolders { parameters["delimiter"] = "/" }
        // SeaweedFS ignores the prefix if the start is outside of it.
        guard let after = query.startAfter, !ObjectNames.precedes(after, query.prefix) else { return parameters }
        guard after.hasPrefix(query.prefix) else { return nil }
        guard after != query.prefix || ObjectNames.isValid(after) else { return parameters }
        // Some servers would list the folder again for the objects in it. All their names are before "~".
        parameters["start-after"] = root + after + (query.groupsFolders && after.hasSuffix("/") ? "~" : "")
        return parameters
    }

    /// - Throws: `badAnswer`, or `refused` if the names are not in order.
    init(_ document: XMLElement, for query: ListQuery, root: String) throws(StoreError) {
        let malformed = StoreError(.badAnswer, "the listing is incomplete")
        /// Empty for a key outside of the prefix.
        func name(_ key: String?) throws(StoreError) -> String {
            guard let key else { throw malformed }
            guard key.utf8.starts(with: (root + query.prefix).utf8) else { return "" }
            return String(decoding: key.utf8.dropFirst(root.utf8.count), as: UTF8.self)
        }
        let start = query.startAfter ?? ""
        var previous = ""
        for entry in document.children {
            if entry.name == "Contents" {
                let name = try name(entry["Key"])
                guard ObjectNames.isValid(name) else { continue }
                guard let bytes = entry["Size"].flatMap({ UInt64($0) }), let time = entry["LastModified"].flatMap(WireTime.seconds(iso:))
                else { throw malformed }
                guard ObjectNames.precedes(previous, name) else {
                    throw StoreError(.refused, "the store does not list objects in lexicographic order; a directory bucket cannot be used")
                }
                previous = name
                // In a bucket with versions, SeaweedFS also lists the start itself.
                guard ObjectNames.precedes(start, name) else { continue }
                let coldClass = entry["StorageClass"].flatMap { ["GLACIER", "DEEP_ARCHIVE"].contains($0) ? $0 : nil }
                listing.objects.append(.init(name: name, bytes: bytes, modifiedAt: UInt64(clamping: time), coldClass: coldClass))
            } else if entry.name == "CommonPrefixes" {
                let name = try name(entry["Prefix"])
                if name.hasSuffix("/"), ObjectNames.isValid(name.dropLast()), ObjectNames.precedes(start, name) {
                    listing.folders.append(name)
                }
            }
        }
        listing.folders.sort(by: ObjectNames.precedes)
        guard let isTruncated = document["IsTruncated"].flatMap(Bool.init) else { throw malformed }
        guard isTruncated else { return }
        guard let token = document["NextContinuationToken"], !token.isEmpty else { throw malformed }
        self.token = token
        listing.next = [listing.objects.last?.name, listing.folders.last].compactMap { $0 }.max(by: ObjectNames.precedes)
    }
}
