import Foundation
import TestSupport

/// Where a test keeps an archive, and the files that give access to it.
struct ArchivePlace: Sendable {
    var url: String
    /// The folder that has the objects, if the archive is in a folder.
    var path: String?
    var credentialsFile: String?
    var keyFile: String?
    private let folder: TemporaryFolder
    /// Its files and its proxy last as long as it does.
    private var store: TestStore?

    /// An empty folder.
    init() throws {
        folder = try TemporaryFolder("archive")
        let path = folder.file("objects")
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: false)
        self.path = path
        url = "file://\(path)"
    }

    /// A prefix in S3, or the folder that stands in for it.
    init(_ store: TestStore) throws {
        folder = try TemporaryFolder("archive")
        self.store = store
        (url, path, credentialsFile) = (store.url, store.folder, store.credentialsFile)
    }

    /// The same place with a new key of `age-keygen`.
    func encrypted() async throws -> ArchivePlace {
        var place = self
        let file = folder.file("key-\(UInt32.random(in: .min ... .max))")
        try await Command.succeed("/usr/bin/age-keygen", ["-o", file])
        place.keyFile = file
        return place
    }

    /// The options that all programs need besides the URL.
    var options: [String] {
        (credentialsFile.map { ["--credentials-file", $0] } ?? []) + (keyFile.map { ["--key-file", $0] } ?? [])
    }

    /// The paths of all objects in a folder whose name contains a text, such as `/segments/` or `/tail/`, sorted.
    func files(containing text: String = "") -> [String] {
        guard let path else { return [] }
        let names = (try? FileManager.default.subpathsOfDirectory(atPath: path)) ?? []
        return names.filter { $0.hasSuffix(".zst") || $0.hasSuffix(".age") }.map { "\(path)/\($0)" }
            .filter { text.isEmpty || $0.contains(text) }.sorted()
    }
}

/// A primary with the table `shop.t`, and a cluster with segments of 1 MiB that reads from it and has an archive.
///
///     let archived = try await ArchivedCluster.start()
///     try await archived.write(megabytes: 4)
///     try await archived.purgeLocalLog()       // now only the archive has the first segments
struct ArchivedCluster: Sendable {
    let primary: MySQLServer
    let cluster: NodeCluster
    let place: ArchivePlace

    /// - Parameters:
    ///   - nodes: 1 to 3.
    ///   - place: nil for a new folder.
    ///   - flags: more flags for each node.
    ///   - options: more options for `archive set`. The interval is 1 s.
    static func start(
        nodes: Int = 1, place: ArchivePlace? = nil, flags: [String] = [], options: [String] = []
    ) async throws -> ArchivedCluster {
        let archived = try await prepare(nodes: nodes, place: place, flags: flags)
        try await archived.cluster.startAll()
        try await archived.setArchive(options)
        return archived
    }

    /// Starts only the primary.
    static func prepare(nodes: Int = 1, place: ArchivePlace? = nil, flags: [String] = []) async throws -> ArchivedCluster {
        let primary = try await MySQLServer.start("primary", options: ["--innodb-flush-log-at-trx-commit=0"])
        try await primary.create()
        try await primary.execute("CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY AUTO_INCREMENT, note LONGTEXT)")
        let cluster = try NodeCluster(count: nodes, upstreamPort: primary.port, flags: ["--segment-size", "1MiB"] + flags)
        return ArchivedCluster(primary: primary, cluster: cluster, place: try place ?? ArchivePlace())
    }

    /// Runs `archive set` for the place. A new cluster may refuse that at first, until it has the feature level.
    func setArchive(_ options: [String] = []) async throws {
        try await eventually("the archive to be set") {
            try await cluster.control(["archive", "set", place.url, "--interval", "1s"] + place.options + options)
            return true
        }
    }

    /// Inserts rows of 250 000 bytes, one in each transaction.
    func write(megabytes: Int) async throws {
        try await primary.execute(String(repeating: "INSERT INTO shop.t (note) VALUES (REPEAT(UUID(), 6945));\n", count: megabytes * 4))
    }

    /// Waits until the archive has all transactions of the primary.
    ///
    /// - Returns: their set.
    @discardableResult
    func waitUntilArchived() async throws -> String {
        let executed = try await primary.executedGTIDSet()
        do { try await cluster.control("wait", "--gtid", executed, "--for", "archive", "--timeout", "110s") } catch {
            throw CommandFailed(description: "\(error); \(cluster.logs)")
        }
        return executed
    }

    /// Waits until everything is archived, and purges all segments but the last on all running nodes.
    func purgeLocalLog() async throws {
        try await waitUntilArchived()
        do {
            try await eventually("the nodes to have only their last segment") {
                try await cluster.control("purge", "--keep-bytes", "1", "--yes")
                return try cluster.running.allSatisfy { try $0.segmentFiles.count == 1 }
            }
        } catch { throw CommandFailed(description: "\(error); \(cluster.logs)") }
    }

    /// Runs kingbus-ctl with the addresses of the running nodes, whatever its exit status.
    func tryControl(_ arguments: String...) async throws -> CommandResult {
        let addresses = cluster.running.map(\.adminURL).joined(separator: ",")
        return try await Command.run(try Repository.program("kingbus-ctl"), arguments + ["--admin", addresses])
    }
}
