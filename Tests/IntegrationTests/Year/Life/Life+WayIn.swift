import Foundation
import TestSupport

/// The site before Kingbus, the short way of the manual, and the way out.
extension Life {
    /// Gives the servers their data, their age and their settings. They replicate from the first one.
    func makeSite() async throws {
        let primary = site.servers[0]
        let replicas = Array(site.servers.dropFirst()) + [site.reports].compactMap(\.self)
        for person in Person.allCases {
            try FileManager.default.createDirectory(atPath: site.folder.path("\(person)"), withIntermediateDirectories: true)
        }
        try FileManager.default.createDirectory(atPath: site.folder.path("archive"), withIntermediateDirectories: true)
        let addresses = site.allMembers.map { site.network.members[$0].address }
        try await site.succeed("kingbus-ctl init shop --nodes \(addresses.joined(separator: ","))", as: .ann)
        if plan.has(.olderRelease) { try await site.succeed("age-keygen -o shop/archive.key", as: .ann) }
        try await site.succeed("cp -a shop ../bob", as: .ann)
        try site.describe()
        for machine in site.allMembers { try await site.installNode(on: machine) }

        // A filter of the binlog would leave this statement out.
        for server in [primary] + replicas { try await site.run("SET sql_log_bin = OFF; CREATE DATABASE diary", on: server) }
        let account = Site.plainReplicaUser
        try await site.run(
            """
            CREATE USER admin; GRANT ALL ON *.* TO admin WITH GRANT OPTION;
            CREATE USER plain IDENTIFIED BY '\(account.password)'; GRANT REPLICATION SLAVE ON *.* TO plain; \(shop.schema)
            """, on: primary, within: .seconds(120))
        try await primary.query(contentsOf: site.folder.path("ann/shop/user.sql"))
        if plan.has(.clientCertificates) { try await site.run("ALTER USER kingbus REQUIRE X509", on: primary) }
        if plan.has(.manyUUIDs) {
            let commits = (100..<200).map { "SET gtid_next = '00000\($0)-1111-1111-1111-111111111111:1'; BEGIN; COMMIT" }
            try await site.run(commits.joined(separator: "; "), on: primary)
        }
        for replica in replicas {
            try await replica.replicate(fromPort: primary.port, of: site.address(of: primary).host, as: account)
            try await site.run("SET GLOBAL read_only = ON", on: replica)
            replica.options.append("--read_only=ON")
        }
        for replica in replicas { try await replica.waitToApply(try await primary.executedGTIDSet()) }
        try await age()
        for (machine, server) in site.servers.enumerated() {
            for setting in plan.settings(at: machine) {
                if let sql = setting.preparation?.sql { try await site.run(sql, on: server) }
                if setting.comesAfterSchema { try await site.configure(server, writing: setting.preparation?.lines ?? [], removing: []) }
                guard setting.action != nil else { continue }
                try await make(setting, at: server, primary: primary)
                server.options += (setting.preparation?.lines ?? []).map { "--\($0)" }
            }
        }
    }

    private func age() async throws {
        let primary = site.servers[0]
        if plan.has(.purgedBinlogs) {
            for server in site.servers {
                try await site.run("FLUSH LOCAL BINARY LOGS", on: server)
                let file = try await server.binlogEnd().file
                // MySQL keeps a file that a replica still reads.
                try await eventually("the purge") {
                    try await site.run("PURGE BINARY LOGS TO '\(file)'; SHOW BINARY LOGS", on: server).count == 1
                }
            }
        }
        if plan.has(.manySegments) {
            // Each change of the checksum begins a file, and later a segment.
            let pair = ["NONE", "CRC32"].map { "SET GLOBAL binlog_checksum = \($0); REPLACE INTO shop.heartbeat VALUES (-1, RAND() * 1e9)" }
            try await site.run((1...520).flatMap { _ in pair }.joined(separator: "; "), on: primary, within: .seconds(600))
        }
        if plan.has(.flushJob) { await Habit.flushJob.repeatOnce(at: site.servers, round: 0, site.report) }
        if plan.has(.fullBinlog) {
            try await site.run(Self.load(megabytes: 6), on: primary)
            try await site.run("SET GLOBAL max_binlog_size = \(try await primary.binlogEnd().position + 200_000)", on: primary)
        }
    }

    /// Statements that write so much binlog, and leave no rows.
    static func load(megabytes: Int) -> String {
        let pair = "INSERT INTO shop.large VALUES (-1, REPEAT('x', 1 << 19)); DELETE FROM shop.large WHERE id = -1"
        return Array(repeating: pair, count: megabytes).joined(separator: "; ")
    }

    func comeIn() async throws {
        startCron()
        for person in Person.allCases { try await onCall.insist(on: "apply shop/shop.yaml --yes", as: person) }
        try await onCall.makeOwedCopies()
        if plan.has(.archive), plan.has(.manySegments) {
            // The archive takes one segment after the other, with a low priority. On a busy machine, it is rightly behind for minutes.
            let executed = try await site.servers[0].executedGTIDSet()
            try await site.shell("kingbus-ctl wait --gtid '\(executed)' --for archive --timeout 15m", as: .ann, within: .seconds(1000))
        }
        if plan.has(.manySegments) {
            // The replicas also need a minute or more for so many files. One that never applies them is left to the operator.
            let executed = try await site.servers[0].executedGTIDSet()
            for replica in site.servers.dropFirst() { try? await replica.waitToApply(executed, within: .seconds(180)) }
        }
        try await connectApplication()
        if plan.has(.absentConsumer) { try await onCall.insist(on: "consumers add cdc") }
        try await onCall.reachHealth()
    }

    /// Connects the application to the proxy.
    private func connectApplication() async throws {
        try await site.installProxy()
        try await eventually("the proxy to listen") { site.folder.text("proxy.log").contains("writers connect to") }
        let (writers, readers) = YearSite.proxyPorts
        application.connect(writers: .init(host: "127.0.0.1", port: writers), readers: .init(host: "127.0.0.1", port: readers))
    }

    /// Afterwards the application must commit without any node, and the replicas must get that.
    func leave() async throws {
        site.journal.add("THE WAY OUT")
        let servers = try await site.roles()
        stopCron()
        // The replicas get their own settings back, which do not keep out a client with all privileges.
        if plan.has(.privilegedApplication) { application.forgetFormerPrimaries() }
        _ = try site.folder.writePrivate(Site.plainReplicaUser.password, to: "ann/plain")
        try await onCall.insist(on: "leave --yes --replica-user plain --replica-password-file plain")
        for node in site.nodes { await node.hold() }
        let left = ContinuousClock.now
        var objection: Violation? = Violation(.untrue, "no commit ends after leave")
        try? await eventually(within: .seconds(30).ifQuiet) {
            guard application.hasCommitted(after: left) else { return false }
            application.isPaused = true
            objection = await judge.objection(at: servers)
            return objection == nil
        }
        if let objection { throw objection }
    }
}
