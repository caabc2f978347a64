import Foundation

/// The sources of this package.
enum Checkout {
    static let root = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()

    static func text(of path: String) throws -> String { try String(contentsOf: root.appending(path: path), encoding: .utf8) }

    /// The folders in `Sources` that hold modules. Each other one is a module.
    static let groups = ["System", "Library", "Shared", "Node", "Jobs"]

    /// The Swift files of each module.
    static let modules = Result {
        var modules: [String: [SourceFile]] = [:]
        for path in try FileManager.default.subpathsOfDirectory(atPath: root.appending(path: "Sources").path) where path.hasSuffix(".swift")
        {
            let parts = Array(path.split(separator: "/").map(String.init).drop(while: groups.contains))
            modules[parts[0], default: []].append(
                SourceFile(parts.dropFirst().joined(separator: "/"), text: try text(of: "Sources/\(path)")))
        }
        return modules
    }

    /// `KingbusBinlog`, and the modules that it exports.
    static func libraryModules() throws -> [String] {
        let exports = try text(of: "Sources/Library/KingbusBinlog/KingbusBinlog.swift").matches(of: /@_exported import (\w+)/)
        return ["KingbusBinlog"] + exports.map { String($0.1) }
    }
}
