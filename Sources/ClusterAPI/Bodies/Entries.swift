/// `GET /v1/entries/{index}`: a committed entry in the log of the node that answers, without its events.
package struct EntryAnswer: Codable, Hashable, Sendable {
    package struct Kind: Word {
        package let rawValue: String
        package init(rawValue: String) { self.rawValue = rawValue }

        package static let segment = Kind(rawValue: "segment")
        package static let noop = Kind(rawValue: "noop")
        package static let membership = Kind(rawValue: "membership")
        package static let settings = Kind(rawValue: "settings")
        package static let purge = Kind(rawValue: "purge")
        package static let events = Kind(rawValue: "events")
        package static let abort = Kind(rawValue: "abort")
        package static let allCases = [segment, noop, membership, settings, purge, events, abort]
    }

    package var index: UInt64
    package var term: UInt64
    package var kind: Kind
    /// 32 hexadecimal digits. If two nodes have the same value here, their logs are equal up to this entry.
    package var chain: String
    package var payloadChecksum: UInt32

    package init(index: UInt64, term: UInt64, kind: Kind, chain: String, payloadChecksum: UInt32) {
        self.index = index
        self.term = term
        self.kind = kind
        self.chain = chain
        self.payloadChecksum = payloadChecksum
    }

    enum CodingKeys: String, CodingKey {
        case index, term, kind, chain
        case payloadChecksum = "payload_crc32c"
    }
}
