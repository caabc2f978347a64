// swift-tools-version: 6.2
import PackageDescription

// Other packages that depend on this one have it in a folder "checkouts". Xcode and Swift 6.4 suppress its warnings there, and the build fails if
// they are errors at the same time.
let isDependency = Context.packageDirectory.split(separator: "/").dropLast().last == "checkouts"

let settings: [SwiftSetting] =
    [
        .enableUpcomingFeature("ExistentialAny"),
        .enableUpcomingFeature("MemberImportVisibility"),
        .enableExperimentalFeature("Lifetimes"),
    ] + (isDependency ? [] : [.treatAllWarnings(as: .error)])

let cSettings: [CSetting] = isDependency ? [] : [.treatAllWarnings(as: .error)]

let argumentParser: Target.Dependency = .product(name: "ArgumentParser", package: "swift-argument-parser")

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
        .package(url: "https://github.com/hummingbird-project/hummingbird", .upToNextMinor(from: "2.28.1")),
        .package(url: "https://github.com/jpsim/Yams", .upToNextMinor(from: "6.2.2")),
        .package(url: "https://github.com/swift-server/async-http-client", .upToNextMinor(from: "1.37.0")),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", .upToNextMinor(from: "2.13.0")),
        .package(url: "https://github.com/swiftlang/swift-subprocess", .upToNextMinor(from: "1.0.2"), traits: []),
    ],
    targets: [
        .target(name: "CChecksums", cSettings: cSettings),
        .systemLibrary(name: "CLibcrypto", pkgConfig: "libcrypto", providers: [.apt(["libssl-dev"])]),
        .systemLibrary(name: "CMalloc"),
        .systemLibrary(name: "CZlib", pkgConfig: "zlib", providers: [.apt(["zlib1g-dev"])]),
        .systemLibrary(name: "CZstd", pkgConfig: "libzstd", providers: [.apt(["libzstd-dev"])]),
        .target(name: "Common", dependencies: ["CChecksums", "CLibcrypto", "CZlib", "CZstd"], swiftSettings: settings),
        // The decoders of Common for other packages, under a name that says where they are from.
        .target(name: "KingbusBinlog", dependencies: ["Common"], swiftSettings: settings),
        .target(name: "Raft", swiftSettings: settings),
        .target(name: "Log", dependencies: ["Common"], swiftSettings: settings),
        .target(
            name: "ObjectStore",
            dependencies: [
                "CLibcrypto", "Common", "MySQLClient",
                .product(name: "AsyncHTTPClient", package: "async-http-client"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
            ],
            swiftSettings: settings
        ),
        .target(name: "Archive", dependencies: ["CLibcrypto", "CZstd", "Common", "Log", "ObjectStore"], swiftSettings: settings),
        .target(
            name: "MySQLClient",
            dependencies: [
                "Common", "ToolArguments",
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
                .product(name: "NIOTLS", package: "swift-nio"),
            ],
            swiftSettings: settings
        ),
        .target(
            name: "NodeBase",
            dependencies: [
                "CLibcrypto", "Common", "MySQLClient", "ToolArguments",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
            ],
            swiftSettings: settings
        ),
        .target(
            name: "NodeConsensus",
            dependencies: [
                "Common", "Log", "NodeBase", "Raft",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "NIOCore", package: "swift-nio"),
            ],
            swiftSettings: settings
        ),
        .target(
            name: "NodePeers",
            dependencies: [
                "Common", "Log", "MySQLClient", "NodeBase", "NodeConsensus", "Raft",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
            ],
            swiftSettings: settings
        ),
        .target(
            name: "NodeUpstream",
            dependencies: [
                "ClusterAPI", "Common", "Log", "MySQLClient", "NodeBase", "NodeConsensus",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOTLS", package: "swift-nio"),
            ],
            swiftSettings: settings
        ),
        .target(
            name: "NodeServing",
            dependencies: [
                "Archive", "Common", "Log", "MySQLClient", "NodeArchive", "NodeBase", "NodeConsensus", "ObjectStore",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOTLS", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ],
            swiftSettings: settings
        ),
        .target(
            name: "NodeArchive",
            dependencies: [
                "Archive", "Common", "Log", "NodeBase", "NodeConsensus", "ObjectStore",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "NIOCore", package: "swift-nio"),
            ],
            swiftSettings: settings
        ),
        .target(
            name: "NodeFailover",
            dependencies: [
                "Common", "Log", "MySQLClient", "NodeBase", "NodeConsensus", "NodeUpstream",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "Subprocess", package: "swift-subprocess"),
            ],
            swiftSettings: settings
        ),
        .target(
            name: "NodeAdmin",
            dependencies: [
                "CLibcrypto", "ClusterAPI", "Common", "Log", "MySQLClient", "NodeBase",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
                .product(name: "Hummingbird", package: "hummingbird"),
                .product(name: "HummingbirdCore", package: "hummingbird"),
                .product(name: "HummingbirdTLS", package: "hummingbird"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ],
            resources: ["index.html", "page.css", "elements.js", "api.js", "charts.js", "topology.js", "sections.js", "page.js"].map {
                .embedInCode("Page/\($0)")
            },
            swiftSettings: settings
        ),
        .executableTarget(
            name: "kingbus-node",
            dependencies: [
                "CLibcrypto", "ClusterAPI", "Common", "Log", "MySQLClient", "NodeAdmin", "NodeBase", "NodeConsensus", "NodeFailover",
                "NodePeers", "NodeServing", "NodeUpstream", "Raft", "ToolArguments", "CMalloc", argumentParser,
                "Archive", "NodeArchive", "ObjectStore",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
                .product(name: "Hummingbird", package: "hummingbird"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
                .product(name: "UnixSignals", package: "swift-service-lifecycle"),
                .product(name: "Yams", package: "Yams"),
            ],
            swiftSettings: settings
        ),
        .executableTarget(
            name: "kingbus-ctl",
            dependencies: [
                "Archive", "BinlogInput", "ClusterAPI", "Common", "FilterArguments", "Log", "MySQLClient", "ObjectStore", "ToolArguments",
                argumentParser,
                .product(name: "NIOCore", package: "swift-nio"), .product(name: "NIOPosix", package: "swift-nio"),
            ],
            swiftSettings: settings),
        .target(
            name: "ClusterAPI",
            dependencies: [
                "Common", "ToolArguments",
                .product(name: "AsyncHTTPClient", package: "async-http-client"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
                "MySQLClient",
            ],
            swiftSettings: settings
        ),
        .target(name: "ToolArguments", dependencies: ["Common", argumentParser], swiftSettings: settings),
        .target(
            name: "BinlogInput", dependencies: ["Archive", "Common", "Log", "MySQLClient", "ObjectStore", "ToolArguments", argumentParser],
            swiftSettings: settings),
        .target(
            name: "FilterArguments", dependencies: ["Archive", "BinlogInput", "Common", "ObjectStore", "ToolArguments", argumentParser],
            swiftSettings: settings),
        .executableTarget(
            name: "binlog-inspect",
            dependencies: ["BinlogInput", "Common", "FilterArguments", "Log", "MySQLClient", "ToolArguments", argumentParser],
            swiftSettings: settings),
        .executableTarget(
            name: "flashback",
            dependencies: [
                "Archive", "BinlogInput", "ClusterAPI", "Common", "FilterArguments", "Log", "MySQLClient", "ToolArguments", argumentParser,
                .product(name: "NIOCore", package: "swift-nio"), .product(name: "NIOPosix", package: "swift-nio"),
            ],
            swiftSettings: settings),
        .testTarget(
            name: "CommonTests", dependencies: ["Common", "KingbusBinlog", "CChecksums", "CZlib", "CZstd", "TestSupport"],
            exclude: ["Corpus"],
            swiftSettings: settings),
        .testTarget(name: "RaftTests", dependencies: ["Raft"], exclude: ["Tables"], swiftSettings: settings),
        .testTarget(
            name: "NodeTests",
            dependencies: [
                "kingbus-node", "ClusterAPI", "Common", "Log", "MySQLClient", "Raft", "TestSupport", argumentParser,
                "NodeBase", "NodeConsensus", "NodePeers", "NodeUpstream", "NodeServing", "NodeFailover", "NodeAdmin", "NodeArchive",
                "Archive", "ObjectStore",
                .product(name: "Hummingbird", package: "hummingbird"),
                .product(name: "HummingbirdTesting", package: "hummingbird"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOEmbedded", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
                .product(name: "Yams", package: "Yams"),
            ],
            swiftSettings: settings
        ),
        .testTarget(
            name: "IntegrationTests",
            dependencies: [
                "Archive", "BinlogInput", "Common", "CZlib", "Log", "ObjectStore", "TestSupport", .product(name: "Yams", package: "Yams"),
            ],
            exclude: ["Clients/Python", "Inspection/SQL"], swiftSettings: settings),
        .testTarget(
            name: "ArchiveTests", dependencies: ["Archive", "Common", "Log", "ObjectStore", "TestSupport"], swiftSettings: settings),
        .testTarget(name: "LogTests", dependencies: ["Common", "Log", "TestSupport"], swiftSettings: settings),
        .testTarget(
            name: "SimulationTests",
            dependencies: [
                "kingbus-node", "Common", "Log", "Raft", "TestSupport",
                "NodeBase", "NodeConsensus", "NodePeers", "NodeUpstream", "NodeFailover",
                "Archive", "NodeArchive", "ObjectStore",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOEmbedded", package: "swift-nio"),
            ],
            swiftSettings: settings
        ),
        .testTarget(
            name: "ObjectStoreTests",
            dependencies: [
                "ObjectStore", "TestSupport",
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
            ],
            swiftSettings: settings),
        .testTarget(name: "MySQLClientTests", dependencies: ["Common", "MySQLClient", "TestSupport"], swiftSettings: settings),
        .target(name: "TestSupport", dependencies: ["Common", "Log", "ObjectStore"], path: "Tests/TestSupport", swiftSettings: settings),
        .testTarget(
            name: "InspectTests",
            dependencies: [
                "binlog-inspect", "BinlogInput", "Common", "FilterArguments", "Log", "TestSupport", "ToolArguments", argumentParser,
            ],
            swiftSettings: settings),
        .testTarget(
            name: "FlashbackTests",
            dependencies: ["flashback", "BinlogInput", "Common", "FilterArguments", "TestSupport", "ToolArguments", argumentParser],
            swiftSettings: settings),
        .testTarget(
            name: "CtlTests",
            dependencies: [
                "kingbus-ctl", "ClusterAPI", "Common", "TestSupport", "ToolArguments",
                .product(name: "NIOHTTP1", package: "swift-nio"),
            ],
            swiftSettings: settings),
    ],
    swiftLanguageModes: [.v6]
)

// scripts/test has the product optimised, as users build it: tests compute for less long, and meet what only an optimiser does. Packages that
// depend on this one never see the flag.
if Context.environment["KINGBUS_OPTIMISED"] == "1" {
    for target in package.targets where target.type == .regular || target.type == .executable {
        if target.name == "CChecksums" {
            target.cSettings = (target.cSettings ?? []) + [.unsafeFlags(["-O2"])]
        } else {
            target.swiftSettings = (target.swiftSettings ?? []) + [.unsafeFlags(["-O"])]
        }
    }
}
