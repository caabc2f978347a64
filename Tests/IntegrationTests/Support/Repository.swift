import Foundation
import TestSupport

/// Where the checkout and its built programs are.
enum Repository {
    /// The folder that holds Package.swift.
    static let root: String = {
        var url = URL(filePath: #filePath)
        for _ in 0..<4 { url.deleteLastPathComponent() }
        return url.path(percentEncoded: false)
    }()

    /// The path of a program of this package. If the folder in `KINGBUS_BUILD` has the program, it is that one, otherwise the one beside the tests
    /// that run.
    static func program(_ name: String) throws -> String {
        let tests = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        let folder = URL(filePath: tests).deletingLastPathComponent()
        let given = ProcessInfo.processInfo.environment["KINGBUS_BUILD"].map { [URL(filePath: $0)] } ?? []
        for candidate in given + [folder, URL(filePath: CommandLine.arguments[0]).deletingLastPathComponent()] {
            let path = candidate.appending(path: name).path(percentEncoded: false)
            if FileManager.default.isExecutableFile(atPath: path) { return path }
        }
        throw CommandFailed(description: "\(name) is not built in \(folder.path(percentEncoded: false))")
    }

    /// The folder that has this program.
    static func folder(of name: String) throws -> String { String(try program(name).dropLast(name.count + 1)) }
}
