import LogFormat

/// The setting `regions`: the body of `PUT /v1/regions`, and its answer.
package struct RegionSettings: RequestParameters {
    @Field(
        "The names of the nodes and servers in each of two regions; empty for no regions. "
            + "A member or registered server that is left out stays in its region.")
    package var regions: [String: [String]]

    package init() {}

    package init(_ regions: Regions) { self.regions = regions.names.mapValues { $0.sorted() } }

    /// The setting. It is not checked.
    package var value: Regions { Regions(names: regions.mapValues(Set.init)) }
}

/// The regions in the status.
package struct RegionsAnswer: APIObject {
    @Field("The names of the nodes and servers in each region.")
    package var names: [String: [String]]
    @Field("The region whose nodes vote. Absent while nodes of both regions vote.", .occasional)
    package var voting: String?
    @Field("The other region. Absent while nodes of both regions vote.", .occasional)
    package var standby: String?
    @Field(
        "The age of the oldest commit that the standby region lacks, or 0. Absent without a leader or a node in that region.", .occasional)
    package var lossSeconds: Double?

    package init() {}

    package init(_ regions: Regions, voting: String?, lossSeconds: Double?) {
        names = RegionSettings(regions).regions
        (self.voting, standby, self.lossSeconds) = (voting, voting.flatMap(regions.other), lossSeconds)
    }
}

extension StatusAnswer {
    /// The setting `regions`.
    package var regionSettings: Regions { Regions(names: regions?.names.mapValues(Set.init) ?? [:]) }

    /// Whether a node or server is in the standby region.
    package func isStandby(_ name: String) -> Bool { regions?.standby.flatMap { regions?.names[$0] }?.contains(name) == true }
}
