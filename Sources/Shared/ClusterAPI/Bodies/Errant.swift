/// `GET /v1/servers/{name}/errant`: the transactions that only one server has.
package struct ErrantAnswer: APIObject {
    @Field("The server's errant transactions.")
    package var gtidSet: String
    @Field("The errant transactions that change rows or schema.")
    package var changingGTIDSet: String
    @Field("The errant transactions that were purged from the server's binlog, or not read in time. Their effect is unknown.")
    package var unreadGTIDSet: String
    @Field("The first 100 errant transactions that were read.")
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
    @Field("When the server wrote the transaction: RFC 3339, UTC.")
    package var time: String
    @Field("Whether the transaction changes rows or schema.")
    package var changesData: Bool
    @Field("The transaction's statement types and the tables whose rows it changes, without row values.")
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
    @Field("Inject empty transactions only for these GTIDs. Defaults to all of the server's errant transactions.")
    package var gtidSet: String?
    @Field(
        "Also inject empty transactions for GTIDs that change data or cannot be read. "
            + "The server's data may then differ from the primary's.")
    package var force: Bool?

    package init() {}

    package init(gtidSet: String? = nil, force: Bool? = nil) {
        self.gtidSet = gtidSet
        self.force = force
    }
}

/// The answer to `POST /v1/servers/{name}/errant`.
package struct CoverAnswer: APIObject {
    @Field("The GTIDs for which this request injected empty transactions.")
    package var coveredGTIDSet: String
    @Field("The GTIDs that were not processed in time. Repeat the request to continue.")
    package var remainingGTIDSet: String

    package init() {}

    package init(coveredGTIDSet: String, remainingGTIDSet: String) {
        self.coveredGTIDSet = coveredGTIDSet
        self.remainingGTIDSet = remainingGTIDSet
    }
}
