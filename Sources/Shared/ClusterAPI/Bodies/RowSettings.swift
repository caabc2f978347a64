import LogFormat

/// The setting `compare-rows`: the body of `PUT /v1/rows`, and its answer.
package struct RowSettings: RequestParameters {
    @Field(
        "The share of the time for which the comparison may keep a connection busy, from 1 to 100 percent; 0 means off. The default is 5.")
    package var share: WholeNumber?
    @Field("The tables that are not compared, as patterns such as shop.cache or scratch.*. The default is none.")
    package var skip: [String]?

    package init() {}

    package init(_ policy: RowRecord.Policy) { (share, skip) = (WholeNumber(policy.percent), policy.skip) }

    /// The setting, with the defaults for omitted keys. It is not checked.
    package var policy: RowRecord.Policy {
        var policy = RowRecord.Policy()
        policy.percent = share?.value ?? policy.percent
        policy.skip = skip ?? []
        return policy
    }
}

extension RowRecord.Policy {
    /// Why the cluster would refuse the setting; nil if it is valid.
    package var problem: String? {
        if percent > 100 { return "share must be at most 100%" }
        if skip.count > Self.maxPatterns { return "skip can have at most \(Self.maxPatterns) patterns" }
        if skip.contains(where: { $0.utf8.count > Self.maxPatternBytes }) {
            return "a pattern of skip can have at most \(Self.maxPatternBytes) bytes"
        }
        // The name of a database alone would match none of its tables.
        guard skip.allSatisfy({ $0.contains(".") }) else {
            return "a pattern of skip must have a database and a table, such as shop.cache or scratch.*"
        }
        return nil
    }

    /// `5%` or `off`, as in the cluster configuration file.
    package var shareText: String { isOn ? "\(percent)%" : "off" }
}

extension ServersAnswer {
    /// The setting `compare-rows`. Nodes of release 0.8.0 do not send it, and their clusters have the default.
    package var rowPolicy: RowRecord.Policy { compareRows?.policy ?? RowRecord.Policy() }
}
