// swift-tools-version: 6.2
import PackageDescription

// scripts/test sets this. The build of a user must not fail because a newer compiler has a new warning.
let isStrict = Context.environment["KINGBUS_STRICT"] == "1"
let isQuick = Context.environment["KINGBUS_QUICK"] == "1"
// scripts/package sets this. Not every host has libyaml, and its older versions refuse some values without quotes.
let hasStaticYAML = Context.environment["KINGBUS_STATIC_YAML"] == "1"

let settings: [SwiftSetting] =
    [
        .enableUpcomingFeature("ExistentialAny"),
        .enableUpcomingFeature("MemberImportVisibility"),
        .enableExperimentalFeature("Lifetimes"),
    ] + (isStrict ? [.treatAllWarnings(as: .error)] : [])

let cSettings: [CSetting] = isStrict ? [.treatAllWarnings(as: .error)] : []

let argumentParser = Target.Dependency.product(name: "ArgumentParser", package: "swift-argument-parser")
let httpClient = Target.Dependency.product(name: "AsyncHTTPClient", package: "async-http-client")
let hummingbird = Target.Dependency.product(name: "Hummingbird", package: "hummingbird")
let hummingbirdCore = Target.Dependency.product(name: "HummingbirdCore", package: "hummingbird")
let hummingbirdTesting = Target.Dependency.product(name: "HummingbirdTesting", package: "hummingbird")
let hummingbirdTLS = Target.Dependency.product(name: "HummingbirdTLS", package: "hummingbird")
let lifecycle = Target.Dependency.product(name: "ServiceLifecycle", package: "swift-service-lifecycle")
let logging = Target.Dependency.product(name: "Logging", package: "swift-log")
let nioCore = Target.Dependency.product(name: "NIOCore", package: "swift-nio")
let nioEmbedded = Target.Dependency.product(name: "NIOEmbedded", package: "swift-nio")
let nioHTTP1 = Target.Dependency.product(name: "NIOHTTP1", package: "swift-nio")
let nioPosix = Target.Dependency.product(name: "NIOPosix", package: "swift-nio")
let nioSSL = Target.Dependency.product(name: "NIOSSL", package: "swift-nio-ssl")
let nioTLS = Target.Dependency.product(name: "NIOTLS", package: "swift-nio")
let subprocess = Target.Dependency.product(name: "Subprocess", package: "swift-subprocess")
let unixSignals = Target.Dependency.product(name: "UnixSignals", package: "swift-service-lifecycle")

let pageFiles = ["index.html", "page.css", "elements.js", "api.js", "charts.js", "topology.js", "sections.js", "page.js"]

func module(_ name: String, in folder: String, _ dependencies: [Target.Dependency], resources: [Resource]? = nil) -> Target {
    .target(name: name, dependencies: dependencies, path: "\(folder)/\(name)", resources: resources, swiftSettings: settings)
}

func program(_ name: String, _ dependencies: [Target.Dependency]) -> Target {
    .executableTarget(name: name, dependencies: dependencies, swiftSettings: settings)
}

func tests(_ name: String, _ dependencies: [Target.Dependency], exclude: [String] = []) -> Target {
    .testTarget(name: name, dependencies: dependencies, exclude: exclude, swiftSettings: settings)
}

let package = Package(
    name: "kingbus",
    products: [
        .executable(name: "kingbus-node", targets: ["kingbus-node"]),
        .executable(name: "kingbus-ctl", targets: ["kingbus-ctl"]),
        .executable(name: "binlog-inspect", targets: ["binlog-inspect"]),
        .executable(name: "flashback", targets: ["flashback"]),
        .library(name: "KingbusBinlog", targets: ["KingbusBinlog"]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-argument-parser", .upToNextMinor(from: "1.8.2")),
        .package(url: "https://github.com/apple/swift-log", .upToNextMinor(from: "1.16.2")),
        .package(url: "https://github.com/apple/swift-nio", .upToNextMinor(from: "2.101.2")),
        .package(url: "https://github.com/apple/swift-nio-ssl", .upToNextMinor(from: "2.37.6")),
        // SwiftPM passes the names of several traits to the compiler in a random order, so Hummingbird's defaults made builds compile it again.
        .package(url: "https://github.com/hummingbird-project/hummingbird", .upToNextMinor(from: "2.28.1"), traits: []),
        .package(url: "https://github.com/swift-server/async-http-client", .upToNextMinor(from: "1.37.0")),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", .upToNextMinor(from: "2.13.0")),
        .package(url: "https://github.com/swiftlang/swift-subprocess", .upToNextMinor(from: "1.0.2"), traits: []),
    ],
    // A target imports only targets that stand before it.
    targets: [
        // MARK: - C

        // CRC-32 and CRC-32C with the processor's instructions.
        .target(name: "CChecksums", path: "Sources/System/CChecksums", cSettings: cSettings),
        // The report of a crash.
        .target(name: "CCrashReport", path: "Sources/System/CCrashReport", cSettings: cSettings),
        // The system calls that limit where a program can write.
        .systemLibrary(name: "CLandlock", path: "Sources/System/CLandlock"),
        // OpenSSL's hashes, ciphers and keys.
        .systemLibrary(name: "CLibcrypto", path: "Sources/System/CLibcrypto", pkgConfig: "libcrypto", providers: [.apt(["libssl-dev"])]),
        // The parser of YAML.
        .systemLibrary(
            name: "CLibyaml", path: "Sources/System/CLibyaml", pkgConfig: hasStaticYAML ? nil : "yaml-0.1",
            providers: [.apt(["libyaml-dev"])]),
        // The functions of glibc that give freed memory back to the system.
        .systemLibrary(name: "CMalloc", path: "Sources/System/CMalloc"),
        // gzip files, and zlib in connections and in MariaDB's events.
        .systemLibrary(name: "CZlib", path: "Sources/System/CZlib", pkgConfig: "zlib", providers: [.apt(["zlib1g-dev"])]),
        // zstd in files, connections, transactions and the archive.
        .systemLibrary(name: "CZstd", path: "Sources/System/CZstd", pkgConfig: "libzstd", providers: [.apt(["libzstd-dev"])]),

        // MARK: - The library for other packages. Only these targets have public declarations.

        // The codec of binlogs: bytes, events, GTID sets, rows and the definitions of tables.
        module("Common", in: "Sources", ["CChecksums", "CLibcrypto", "CZlib", "CZstd"]),
        // MySQL's client/server protocol without IO: packets, logins, commands, results, and the SQL that replicas send.
        module("MySQLWire", in: "Sources/Library", ["CLibcrypto", "CZlib", "CZstd", "Common"]),
        // The format of Kingbus's own log: entries, segments, their indexes, and the replicated state with all settings.
        module("LogFormat", in: "Sources/Library", ["CLibcrypto", "Common", "MySQLWire"]),
        // Reads the events of a file, also a compressed one, for the library, the tools and the node. It has no public declarations.
        module("BinlogReader", in: "Sources/Library", ["Common", "LogFormat"]),
        // Reads the row changes of binlog files, and exports Common, MySQLWire and LogFormat.
        module("KingbusBinlog", in: "Sources/Library", ["BinlogReader", "Common", "LogFormat", "MySQLWire"]),

        // MARK: - Parts of several programs

        // Consensus without IO and clock.
        module("Raft", in: "Sources/Shared", []),
        // The log on a disk: segment files, their encryption, recovery, repair, and the thread that writes.
        module("LogStore", in: "Sources/Shared", ["CLibcrypto", "Common", "LogFormat"]),
        // TCP connections and name lookups. Other packages would take a module with the name Network for that of Apple.
        module("Networking", in: "Sources/Shared", ["Common", nioCore, nioPosix, nioSSL]),
        // What a program needs from its process: stderr, progress, password prompts and output files.
        module("Terminal", in: "Sources/Shared", ["Common"]),
        // YAML files as trees with line numbers.
        module("YAML", in: "Sources/Shared", ["CLibyaml", "Common"]),
        // The rules of all programs: errors in one line, no password in the list of processes, and a report after a crash.
        module("ToolArguments", in: "Sources/Shared", ["CCrashReport", "Common", "Terminal", argumentParser]),
        // A client of MySQL servers, what a server reports about itself, and what Kingbus needs from it.
        module(
            "MySQLClient", in: "Sources/Shared",
            ["Common", "LogFormat", "MySQLWire", "Networking", "Terminal", nioCore, nioPosix, nioSSL, nioTLS]),
        // Lets a primary commit without the cluster, for a node or for kingbus-ctl.
        module("Bypass", in: "Sources/Shared", ["Common", "LogFormat", "MySQLClient", "MySQLWire"]),
        // Named objects in S3 or in a folder.
        module(
            "ObjectStore", in: "Sources/Shared",
            ["CLibcrypto", "Common", "Networking", httpClient, nioCore, nioHTTP1, nioPosix, nioSSL, subprocess]),
        // The archive's objects: names, compression, encryption and the catalog.
        module("Archive", in: "Sources/Shared", ["CLibcrypto", "CZstd", "Common", "LogFormat", "LogStore", "ObjectStore"]),
        // The bodies of the nodes' HTTP API, and a client.
        module(
            "ClusterAPI", in: "Sources/Shared",
            ["Common", "LogFormat", "MySQLWire", "Networking", "Terminal", httpClient, nioCore, nioHTTP1, nioPosix, nioSSL]),
        // Files, data directories, archives and servers as inputs of the tools, with their filters and options.
        module(
            "BinlogInput", in: "Sources/Shared",
            [
                "Archive", "BinlogReader", "Common", "LogFormat", "LogStore", "MySQLClient", "MySQLWire", "ObjectStore", "Terminal",
                argumentParser,
            ]),

        // MARK: - Parts of the node

        // Errors, log lines, secrets, and the audit of changes.
        module(
            "NodeBase", in: "Sources/Node",
            ["CLibcrypto", "Common", "LogFormat", "LogStore", "MySQLWire", "Terminal", logging, nioCore, nioSSL]),
        // Runs Raft on the log, makes entries, and shows what is committed.
        module("NodeConsensus", in: "Sources/Node", ["Common", "LogFormat", "LogStore", "NodeBase", "Raft", logging, nioCore]),
        // The connections between members, and their protocol.
        module(
            "NodePeers", in: "Sources/Node",
            [
                "Common", "LogFormat", "LogStore", "MySQLWire", "Networking", "NodeBase", "NodeConsensus", "Raft", logging, nioCore,
                nioPosix, nioSSL,
            ]),
        // Chooses a server, reads its binlog, and acknowledges commits.
        module(
            "NodeUpstream", in: "Sources/Node",
            [
                "ClusterAPI", "Common", "LogFormat", "LogStore", "MySQLClient", "MySQLWire", "Networking", "NodeBase", "NodeConsensus",
                logging, nioCore, nioPosix, nioSSL, nioTLS,
            ]),
        // Writes the log to the archive, and opens the archive for the other parts.
        module(
            "NodeArchive", in: "Sources/Node",
            ["Archive", "Common", "LogFormat", "LogStore", "MySQLClient", "NodeBase", "NodeConsensus", "ObjectStore", logging, nioCore]),
        // The MySQL port: connections, dumps, binlog files and SQL.
        module(
            "NodeServing", in: "Sources/Node",
            [
                "Archive", "Common", "LogFormat", "LogStore", "MySQLClient", "MySQLWire", "Networking", "NodeArchive", "NodeBase",
                "NodeConsensus", "ObjectStore", logging, nioCore, nioPosix, nioSSL, nioTLS, lifecycle,
            ]),
        // Monitors the registered servers, replaces the primary, and undoes transactions of a former one.
        module(
            "NodeFailover", in: "Sources/Node",
            [
                "BinlogReader", "Bypass", "Common", "LogFormat", "LogStore", "MySQLClient", "MySQLWire", "NodeBase", "NodeConsensus",
                "NodeUpstream",
                logging, nioCore, subprocess,
            ]),
        // Compares the rows of the replicas with those of the primary.
        module(
            "NodeRows", in: "Sources/Node",
            ["Common", "LogFormat", "LogStore", "MySQLClient", "MySQLWire", "NodeBase", "NodeConsensus", "NodeFailover", logging]),
        // The HTTP server: the table of routes, their description, and the live page.
        module(
            "NodeAdmin", in: "Sources/Node",
            [
                "CLibcrypto", "ClusterAPI", "Common", "LogStore", "Networking", "NodeBase", hummingbird, hummingbirdCore, hummingbirdTLS,
                logging, nioCore, nioHTTP1, nioSSL, lifecycle,
            ],
            resources: pageFiles.map { .embedInCode("Page/\($0)") }),
        // The connections, files, memory and disk space that a node may use.
        module(
            "NodeResources", in: "Sources/Node",
            ["CMalloc", "ClusterAPI", "LogFormat", "LogStore", "NodeAdmin", "NodeBase", "NodePeers", "NodeServing", logging, nioCore]),
        // The members' reports, the views of the cluster and its servers, alerts and metrics.
        module(
            "NodeStatus", in: "Sources/Node",
            [
                "ClusterAPI", "Common", "LogFormat", "LogStore", "MySQLClient", "MySQLWire", "NodeAdmin", "NodeArchive", "NodeBase",
                "NodeConsensus", "NodeFailover", "NodePeers", "NodeResources", "NodeRows", "NodeServing", "NodeUpstream", "ObjectStore",
                "Raft", nioCore,
            ]),
        // The operations of the HTTP API, with one type for each group of routes, and the purge of the log.
        module(
            "NodeOperations", in: "Sources/Node",
            [
                "Archive", "Bypass", "ClusterAPI", "Common", "LogFormat", "LogStore", "MySQLClient", "MySQLWire", "NodeAdmin",
                "NodeArchive",
                "NodeBase", "NodeConsensus", "NodeFailover", "NodePeers", "NodeResources", "NodeRows", "NodeServing", "NodeStatus",
                "NodeUpstream", "ObjectStore", "Raft", logging, nioCore, nioPosix, lifecycle,
            ]),

        // MARK: - Jobs

        // What all jobs share: their steps, the dialogue with the user, deadlines, and text for people.
        module("Job", in: "Sources/Jobs", ["Common", "MySQLClient", "MySQLWire", "Terminal", nioPosix]),
        // kingbus-ctl restore, pitr and recover.
        module(
            "DataRecovery", in: "Sources/Jobs",
            [
                "Archive", "BinlogInput", "BinlogReader", "CLandlock", "ClusterAPI", "Common", "Job", "LogFormat", "LogStore",
                "MySQLClient", "MySQLWire", "Networking", "NodeArchive", "NodeBase", "NodeConsensus", "ObjectStore", "Terminal", nioCore,
                nioPosix,
            ]),
        // kingbus-ctl apply, servers add --clone, attach, bypass and leave.
        module(
            "ClusterSetup", in: "Sources/Jobs",
            [
                "Archive", "Bypass", "ClusterAPI", "Common", "Job", "LogFormat", "MySQLClient", "MySQLWire", "NodeBase", "ObjectStore",
                "Terminal", "YAML", nioCore, nioPosix,
            ]),
        // Undoes the row changes of a binlog: as SQL, as a binlog, or on a server.
        module(
            "Undo", in: "Sources/Jobs",
            ["Archive", "BinlogInput", "BinlogReader", "Common", "Job", "LogFormat", "LogStore", "MySQLClient", "MySQLWire", "Terminal"]),
        // kingbus-ctl proxy: follows the nodes, and forwards the application's connections.
        module(
            "Proxy", in: "Sources/Jobs",
            ["ClusterAPI", "Common", "LogFormat", "MySQLClient", "MySQLWire", "Networking", "Terminal", nioCore, nioPosix]),

        // MARK: - Programs

        // The server. It reads the options, and creates, connects and stops the parts.
        program(
            "kingbus-node",
            [
                "Archive", "CLibcrypto", "ClusterAPI", "Common", "DataRecovery", "LogFormat", "LogStore", "MySQLClient", "MySQLWire",
                "Networking",
                "NodeAdmin", "NodeArchive", "NodeBase", "NodeConsensus", "NodeFailover", "NodeOperations", "NodePeers", "NodeResources",
                "NodeRows", "NodeServing", "NodeStatus", "NodeUpstream", "ObjectStore", "Raft", "Terminal", "ToolArguments", "YAML",
                argumentParser, logging, nioCore, nioPosix, nioSSL, lifecycle, unixSignals,
            ]),
        // Shows and administers a cluster.
        program(
            "kingbus-ctl",
            [
                "Archive", "BinlogInput", "BinlogReader", "ClusterAPI", "ClusterSetup", "Common", "DataRecovery", "Job", "LogFormat",
                "LogStore", "MySQLClient", "MySQLWire", "NodeBase", "ObjectStore", "Proxy", "Terminal", "ToolArguments", "YAML",
                argumentParser, nioCore,
            ]),
        // Prints, searches and verifies binlogs.
        program(
            "binlog-inspect",
            [
                "BinlogInput", "BinlogReader", "ClusterAPI", "ClusterSetup", "Common", "Job", "LogFormat", "LogStore", "MySQLClient",
                "MySQLWire", "Terminal", "ToolArguments", argumentParser,
            ]),
        // The command line of the job Undo.
        program(
            "flashback",
            [
                "BinlogInput", "ClusterAPI", "ClusterSetup", "Common", "Job", "LogFormat", "LogStore", "MySQLWire", "Terminal",
                "ToolArguments", "Undo",
                argumentParser,
            ]),

        // MARK: - Tests

        // Lets plain swift test run one test at a time.
        .target(name: "CQuickRun", path: "Tests/CQuickRun", cSettings: cSettings),
        // Counts the allocations of a thread.
        .target(name: "CAllocations", path: "Tests/CAllocations", cSettings: cSettings),
        // What several targets of tests need: sample events and logs, a simulated disk, and stores with faults.
        module("TestSupport", in: "Tests", ["Common", "LogFormat", "LogStore", "ObjectStore", "YAML"]),
        // The layers of the sources, the public declarations of the library, and those of the programs' options.
        tests(
            "StructureTests", ["CQuickRun", "KingbusBinlog", "binlog-inspect", "flashback", "kingbus-ctl", "kingbus-node", argumentParser],
            exclude: ["library.txt"]),
        // The library, with bytes that real servers have written.
        tests(
            "CommonTests",
            ["CChecksums", "CZlib", "CZstd", "Common", "KingbusBinlog", "LogFormat", "MySQLWire", "TestSupport"],
            exclude: ["Corpus"]),
        // Raft, with tables and scenarios.
        tests("RaftTests", ["Raft", "TestSupport"], exclude: ["Tables"]),
        // The log, on a disk that crashes at every byte.
        tests("LogTests", ["CLibcrypto", "Common", "LogFormat", "LogStore", "TestSupport"]),
        // The client, with a scripted server.
        tests("MySQLClientTests", ["Common", "LogFormat", "MySQLClient", "MySQLWire", "TestSupport"]),
        // S3 and folders as stores.
        tests("ObjectStoreTests", ["CAllocations", "Common", "ObjectStore", "TestSupport", nioCore, nioPosix, nioSSL]),
        // The archive's objects, in a store in memory.
        tests("ArchiveTests", ["Archive", "Common", "LogFormat", "LogStore", "ObjectStore", "TestSupport"]),
        // The parts of a node on embedded event loops, and the manual against the code.
        tests(
            "NodeTests",
            [
                "Archive", "CAllocations", "ClusterAPI", "Common", "LogFormat", "LogStore", "MySQLClient", "MySQLWire", "Networking",
                "NodeAdmin",
                "NodeArchive", "NodeBase", "NodeConsensus", "NodeFailover", "NodeOperations", "NodePeers", "NodeResources", "NodeRows",
                "NodeServing",
                "NodeStatus", "NodeUpstream", "ObjectStore", "Raft", "Terminal", "TestSupport", "YAML", "kingbus-node", argumentParser,
                hummingbird, hummingbirdTesting, logging, nioCore, nioEmbedded, nioPosix, nioSSL, lifecycle,
            ],
            exclude: ["Failover/Scenarios"]),
        // Whole clusters on simulated disks, networks and clocks.
        tests(
            "SimulationTests",
            [
                "Archive", "Bypass", "ClusterAPI", "Common", "LogFormat", "LogStore", "MySQLClient", "MySQLWire", "NodeArchive", "NodeBase",
                "NodeConsensus", "NodeFailover", "NodePeers", "NodeServing", "NodeStatus", "NodeUpstream", "ObjectStore", "Proxy", "Raft",
                "TestSupport", logging, nioCore, nioEmbedded,
            ]),
        // kingbus-ctl, with scripted answers.
        tests(
            "CtlTests",
            [
                "Archive", "BinlogInput", "ClusterAPI", "ClusterSetup", "Common", "DataRecovery", "Job", "LogFormat", "LogStore",
                "MySQLClient", "MySQLWire", "NodeBase", "ObjectStore", "Terminal", "TestSupport", "ToolArguments", "YAML", "kingbus-ctl",
                argumentParser, nioHTTP1,
            ]),
        // The proxy's decisions, and its connections with scripted servers.
        tests("ProxyTests", ["ClusterAPI", "Common", "LogFormat", "MySQLClient", "MySQLWire", "Proxy", "TestSupport", nioCore, nioPosix]),
        // binlog-inspect, with small files.
        tests(
            "InspectTests",
            [
                "BinlogInput", "BinlogReader", "Common", "LogFormat", "LogStore", "MySQLClient", "MySQLWire", "Terminal", "TestSupport",
                "ToolArguments", "binlog-inspect", argumentParser,
            ]),
        // flashback, with small files.
        tests(
            "FlashbackTests",
            [
                "BinlogInput", "BinlogReader", "Common", "Job", "LogFormat", "LogStore", "MySQLClient", "MySQLWire", "Raft", "Terminal",
                "TestSupport", "ToolArguments", "Undo", "flashback", argumentParser,
            ]),
        // Each job, interrupted and repeated, with answers that were recorded from real servers.
        tests(
            "JobTests",
            [
                "BinlogInput", "CZstd", "ClusterAPI", "ClusterSetup", "Common", "DataRecovery", "Job", "MySQLClient", "MySQLWire",
                "Terminal", "TestSupport", "Undo", nioCore,
            ],
            exclude: ["Recordings"]),
        // The programs, with real MySQL and MariaDB servers.
        tests(
            "IntegrationTests",
            [
                "Archive", "BinlogInput", "CZlib", "Common", "LogFormat", "LogStore", "MySQLClient", "MySQLWire", "NodeFailover",
                "NodeRows", "ObjectStore", "TestSupport", "YAML", logging,
            ],
            exclude: ["Clients/Python", "Inspection/SQL", "Proxy/Programs"]),
    ],
    swiftLanguageModes: [.v6]
)

// Each commit goes through these modules. Their checks of exclusive access stay in the builds of the tests, and cost time in a release.
// NodeUpstream and NodeServing need them: without them, the compiler cannot prove the lifetimes of spans in classes.
for target in package.targets where ["Raft", "LogStore", "NodeConsensus", "NodePeers"].contains(target.name) {
    target.swiftSettings = (target.swiftSettings ?? []) + [.unsafeFlags(["-enforce-exclusivity=unchecked"], .when(configuration: .release))]
}

for target in package.targets where target.name == "YAML" {
    target.linkerSettings = [.linkedLibrary(hasStaticYAML ? ":libyaml.a" : "yaml")]
}

// scripts/test optimises the modules in which its tests spend their time ("hot"). Its long run checks times, and must meet what only an optimiser
// does, so it optimises the whole product ("all"). Packages that depend on this one never see the flag.
if let optimised = Context.environment["KINGBUS_OPTIMISED"] {
    let hot = [
        "CChecksums", "Common", "MySQLWire", "LogFormat", "BinlogReader", "Raft", "LogStore", "Archive", "NodeArchive", "NodeFailover",
        "NodeServing", "NodeUpstream", "NodeConsensus", "NodePeers", "NodeStatus", "MySQLClient", "TestSupport", "SimulationTests",
    ]
    let all = package.targets.filter { $0.type == .regular || $0.type == .executable }.map(\.name) + ["SimulationTests"]
    for target in package.targets where (optimised == "all" ? all : hot).contains(target.name) {
        if target.name == "CChecksums" {
            target.cSettings = (target.cSettings ?? []) + [.unsafeFlags(["-O2"])]
        } else {
            target.swiftSettings = (target.swiftSettings ?? []) + [.unsafeFlags(["-O"])]
        }
    }
}

// A change of a job must be tested within two minutes, so these are compiled file by file; see scripts/swiftc.
if isQuick || Context.environment["KINGBUS_OPTIMISED"] == "hot" {
    let jobs = ["DataRecovery", "ClusterSetup", "Undo", "kingbus-ctl", "CtlTests", "FlashbackTests", "JobTests", "IntegrationTests"]
    for target in package.targets where jobs.contains(target.name) {
        target.swiftSettings = (target.swiftSettings ?? []) + [.unsafeFlags(["-no-whole-module-optimization"])]
    }
}

// scripts/test --quick does not compile the tests that it would skip.
if isQuick { package.targets.removeAll { $0.name == "IntegrationTests" } }

// scripts/demo and scripts/package build only the programs that they need, and no code of the tests.
if let programs = Context.environment["KINGBUS_PROGRAMS"] {
    var needed = Set(programs.split(separator: " ").map(String.init))
    for target in package.targets.reversed() where needed.contains(target.name) {
        for case .byNameItem(let name, _) in target.dependencies { needed.insert(name) }
    }
    package.targets.removeAll { !needed.contains($0.name) }
    package.products.removeAll { !needed.contains($0.name) }
}
