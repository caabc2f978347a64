import Foundation
import KingbusBinlog
import Testing

/// Compares the public declarations of the built library with the list in `library.txt`. A released name must stay.
@Suite struct LibraryAPITests {
    private struct TargetInfo: Decodable {
        struct Target: Decodable { let triple: String }
        struct Paths: Decodable { let runtimeResourcePath: String }
        let target: Target
        let paths: Paths
    }

    private struct SymbolGraph: Decodable {
        struct Symbol: Decodable { let pathComponents: [String] }
        let symbols: [Symbol]
    }

    private func run(_ arguments: [String]) throws -> Data {
        let (process, output) = (Process(), Pipe())
        process.executableURL = URL(filePath: "/usr/bin/env")
        process.arguments = arguments
        process.standardOutput = output
        try process.run()
        let data = try output.fileHandleForReading.readToEnd() ?? Data()
        process.waitUntilExit()
        try #require(process.terminationStatus == 0, "\(arguments.joined(separator: " "))")
        return data
    }

    private func builtDeclarations() throws -> Set<String> {
        let files = FileManager.default
        let build = URL(filePath: try files.destinationOfSymbolicLink(atPath: "/proc/self/exe")).deletingLastPathComponent().path
        let output = files.temporaryDirectory.appending(path: "kingbus-symbols-\(UUID())")
        try files.createDirectory(at: output, withIntermediateDirectories: true)
        defer { try? files.removeItem(at: output) }
        let info = try JSONDecoder().decode(TargetInfo.self, from: try run(["swiftc", "-print-target-info"]))
        let folders = ["CLibcrypto", "CZlib", "CZstd"].map { "\(Checkout.root.path)/Sources/System/\($0)" } + ["\(build)/CChecksums.build"]
        for module in try Checkout.libraryModules() {
            _ = try run(
                [
                    "\(info.paths.runtimeResourcePath)/../../bin/swift-symbolgraph-extract", "-module-name", module, "-target",
                    info.target.triple, "-I", "\(build)/Modules", "-minimum-access-level", "public", "-skip-synthesized-members",
                    "-output-dir", output.path,
                ] + folders.flatMap { ["-Xcc", "-fmodule-map-file=\($0)/module.modulemap"] })
        }
        let graphs = try files.contentsOfDirectory(at: output, includingPropertiesForKeys: nil)
            .map { try JSONDecoder().decode(SymbolGraph.self, from: Data(contentsOf: $0)) }
        return Set(graphs.flatMap(\.symbols).map { $0.pathComponents.joined(separator: ".") })
    }

    @Test func `the library has lost no declaration, and has no new one by accident`() throws {
        let listed = Set(try Checkout.text(of: "Tests/StructureTests/library.txt").split(separator: "\n").map(String.init))
        let built = try builtDeclarations()
        let (lost, added) = (listed.subtracting(built).sorted(), built.subtracting(listed).sorted())
        #expect(lost == [], "other packages may use these names")
        #expect(added == [], "make them package; or add them to library.txt, and keep them forever")
    }
}
