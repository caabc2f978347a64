/// `GET /v1/servers/{name}/errant`: the transactions that only one server has.
package struct ErrantAnswer: Codable, Hashable, Sendable {
    package var gtidSet: String
    /// Those that change rows or definitions.
    package var changingGTIDSet: String
    /// Those that could not be read from the server's binary log. They may change anything.
    package var unreadGTIDSet: String
    /// The first ones that were read.
    package var transactions: [ErrantTransaction]

    package init(gtidSet: String, changingGTIDSet: String, unreadGTIDSet: String, transactions: [ErrantTransaction]) {
        self.gtidSet = gtidSet
        self.changingGTIDSet = changingGTIDSet
        self.unreadGTIDSet = unreadGTIDSet
        self.transactions = transactions
    }

    enum CodingKeys: String, CodingKey {
        case gtidSet = "gtid_set"
        case changingGTIDSet = "changing_gtid_set"
        case unreadGTIDSet = "unread_gtid_set"
        case transactions
    }
}

package struct ErrantTransaction: Codable, Hashable, Sendable {
    package var gtid: String
    /// RFC 3339, UTC.
    package var time: String
    package var changesData: Bool
    /// The kinds of its statements, and the tables whose rows it changes.
    package var summary: String

    package init(gtid: String, time: String, changesData: Bool, summary: String) {
        self.gtid = gtid
        self.time = time
        self.changesData = changesData
        self.summary = summary
    }

    enum CodingKeys: String, CodingKey {
        case gtid, time, summary
        case changesData = "changes_data"
    }
}

/// The body of `POST /v1/servers/{name}/errant`: commits empty transactions with the server's own GTIDs at the primary.
package struct CoverRequest: RequestParameters {
    /// Only these are covered, for example those that a person has looked at; nil for all.
    package var gtidSet: String?
    /// Whether to cover also those that change data, or cannot be read.
    package var force: Bool?

    package init(gtidSet: String? = nil, force: Bool? = nil) {
        self.gtidSet = gtidSet
        self.force = force
    }

    package enum CodingKeys: String, CodingKey, CaseIterable {
        case gtidSet = "gtid_set"
        case force
    }
}

/// The answer to `POST /v1/servers/{name}/errant`.
package struct CoverAnswer: Codable, Hashable, Sendable {
    package var coveredGTIDSet: String
    /// Those for which there was no time. The same request continues with them.
    package var remainingGTIDSet: String

    package init(coveredGTIDSet: String, remainingGTIDSet: String) {
        self.coveredGTIDSet = coveredGTIDSet
        self.remainingGTIDSet = remainingGTIDSet
    }

    enum CodingKeys: String, CodingKey {
        case coveredGTIDSet = "covered_gtid_set"
        case remainingGTIDSet = "remaining_gtid_set"
    }
}
