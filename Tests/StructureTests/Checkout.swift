import Foundation

/// The sources of this package.
enum Checkout {
    static let root = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()

    static func text(of path: String) throws -> String { try String(contentsOf: root.appending(path: path), encoding: .utf8) }

    /// The Swift files of each folder in `Sources`.
    static let modules = Result {
        var modules: [String: [SourceFile]] = [:]
        for path in try FileManager.default.subpathsOfDirectory(atPath: root.appending(path: "Sources").path) where path.hasSuffix(".swift")
        {
            let parts = path.split(separator: "/", maxSplits: 1).map(String.init)
            modules[parts[0], default: []].append(SourceFile(parts[1], text: try text(of: "Sources/\(path)")))
        }
        return modules
    }

    /// `KingbusBinlog`, and the modules that it exports.
    static func libraryModules() throws -> [String] {
        let exports = try text(of: "Sources/KingbusBinlog/KingbusBinlog.swift").matches(of: /@_exported import (\w+)/)
        return ["KingbusBinlog"] + exports.map { String($0.1) }
    }
}
