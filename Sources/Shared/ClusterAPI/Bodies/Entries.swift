/// `GET /v1/entries/{index}`: a committed entry in the log of the node that answers, without its events.
package struct EntryAnswer: APIObject {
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

    @Field("The index (sequence number) of this Raft entry in the cluster log.")
    package var index: UInt64
    @Field("The Raft term.")
    package var term: UInt64
    @Field("What the entry contains.")
    package var kind: Kind
    /// 32 hexadecimal digits.
    @Field("A checksum of the cluster log up to this entry. If it matches on two nodes, their logs are identical up to this entry.")
    package var chain: String
    @Field("A checksum of the entry's content.", key: "payload_crc32c")
    package var payloadChecksum: UInt32

    package init() {}

    package init(index: UInt64, term: UInt64, kind: Kind, chain: String, payloadChecksum: UInt32) {
        self.index = index
        self.term = term
        self.kind = kind
        self.chain = chain
        self.payloadChecksum = payloadChecksum
    }
}
