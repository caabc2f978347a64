/// `GET /v1/servers/{name}/errant`: the transactions that only one server has.
package struct ErrantAnswer: APIObject {
    @Field("The transactions that only the server has.")
    package var gtidSet: String
    @Field("Those that change rows or definitions.")
    package var changingGTIDSet: String
    @Field("Those that its binary log no longer has, or that were not read in time. They may change anything.")
    package var unreadGTIDSet: String
    @Field("The first 100 that were read.")
    package var transactions: [ErrantTransaction]

    package init() {}

    package init(gtidSet: String, changingGTIDSet: String, unreadGTIDSet: String, transactions: [ErrantTransaction]) {
        self.gtidSet = gtidSet
        self.changingGTIDSet = changingGTIDSet
        self.unreadGTIDSet = unreadGTIDSet
        self.transactions = transactions
    }
}

package struct ErrantTransaction: APIObject {
    @Field("The transaction's GTID.")
    package var gtid: String
    @Field("When the server wrote it: RFC 3339, UTC.")
    package var time: String
    @Field("Whether it changes rows or definitions.")
    package var changesData: Bool
    @Field("The kinds of its statements, and the tables whose rows it changes. It has no values.")
    package var summary: String

    package init() {}

    package init(gtid: String, time: String, changesData: Bool, summary: String) {
        self.gtid = gtid
        self.time = time
        self.changesData = changesData
        self.summary = summary
    }
}

/// The body of `POST /v1/servers/{name}/errant`: commits empty transactions with the server's own GTIDs at the primary.
package struct CoverRequest: RequestParameters {
    @Field("Cover only these transactions. Without it, all that only the server has.")
    package var gtidSet: String?
    @Field("Also cover transactions that change data or cannot be read. The server's data then differs.")
    package var force: Bool?

    package init() {}

    package init(gtidSet: String? = nil, force: Bool? = nil) {
        self.gtidSet = gtidSet
        self.force = force
    }
}

/// The answer to `POST /v1/servers/{name}/errant`.
package struct CoverAnswer: APIObject {
    @Field("The GTIDs that this request has given to empty transactions.")
    package var coveredGTIDSet: String
    @Field("Those for which there was no time. Send the request again to continue.")
    package var remainingGTIDSet: String

    package init() {}

    package init(coveredGTIDSet: String, remainingGTIDSet: String) {
        self.coveredGTIDSet = coveredGTIDSet
        self.remainingGTIDSet = remainingGTIDSet
    }
}
