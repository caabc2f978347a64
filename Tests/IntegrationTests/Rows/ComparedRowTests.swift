import TestSupport
import Testing

extension IntegrationTests {
    @Suite("Compared rows", .serialized, .site { try await Site.forRows() }) struct ComparedRows {
        @Test("each column type and kind of key is equal, differs after a small change, and is equal again after its repair")
        func types() async throws { try await RowTrials(site: .current).types() }

        @Test("a replica that was loaded from a dump differs only in the changed row")
        func dumped() async throws { try await RowTrials(site: .current).dumped() }

        @Test("counters, queues, cascades, XA and lag raise no alarm, and do not hide a changed row")
        func hot() async throws { try await RowTrials(site: .current).hot() }

        @Test("constant DDL raises no alarm")
        func ddl() async throws { try await RowTrials(site: .current).constantDDL() }

        @Test("a missing table or column differs, another type is unproven, a missing trigger is a note, and additions are ignored")
        func definitions() async throws { try await RowTrials(site: .current).definitions() }
    }

    /// The primary has MySQL 8.0 and compresses its transactions. The replicas have 8.4 and the newest release.
    @Suite(
        "Compared releases", .serialized,
        .enabled("needs micromamba, for MySQL 8.0 and 8.4") {
            guard runsAllTests, try await MySQLRelease.v80.isAvailable else { return false }
            return try await MySQLRelease.v84.isAvailable
        },
        .site {
            try await Site.forRows(
                release: .newest, ownReleases: ["db1": .v80, "db2": .v84], options: ["--binlog-transaction-compression=ON"])
        })
    struct ComparedReleases {
        @Test("each column type and kind of key is equal, differs after a small change, and is equal again after its repair")
        func types() async throws { try await RowTrials(site: .current).types() }

        @Test("a replica that was loaded from a dump differs only in the changed row")
        func dumped() async throws { try await RowTrials(site: .current).dumped() }

        @Test("counters, queues, cascades, XA and lag raise no alarm, and do not hide a changed row")
        func hot() async throws { try await RowTrials(site: .current).hot() }

        @Test("constant DDL raises no alarm")
        func ddl() async throws { try await RowTrials(site: .current).constantDDL() }

        @Test("a missing table or column differs, another type is unproven, a missing trigger is a note, and additions are ignored")
        func definitions() async throws { try await RowTrials(site: .current).definitions() }
    }
}
