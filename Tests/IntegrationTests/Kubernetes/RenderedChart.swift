import Foundation
import TestSupport
import YAML

/// The objects that `helm template` makes of the chart. No server is asked.
struct RenderedChart {
    static let namespace = "default"
    static let path = Repository.root + "/packaging/helm/kingbus"

    /// The path of helm; nil if it needs micromamba, and that is missing.
    private static let program = Task { () -> String? in
        let result = try await Command.run("\(Repository.root)/scripts/helm", [], within: .seconds(600))
        if result.status == .code(72) { return nil }
        guard result.status == .code(0) else { throw CommandFailed(description: "helm cannot be installed: \(result.errors)") }
        return result.text.trimmingCharacters(in: .whitespacesAndNewlines)
    }

    static var isAvailable: Bool {
        get async throws { try await program.value != nil }
    }

    static func helm(_ arguments: [String]) async throws -> CommandResult {
        guard let program = try await program.value else { throw CommandFailed(description: "helm needs micromamba") }
        return try await Command.run(program, arguments, environment: ["KUBECONFIG": "/dev/null"])
    }

    let objects: [YAMLNode]

    /// - Parameter values: as for `--set`.
    /// - Throws: `CommandFailed` if helm refuses them.
    init(_ values: [String]) async throws {
        let result = try await Self.helm(
            ["template", "kingbus", Self.path, "--namespace", Self.namespace] + values.flatMap { ["--set", $0] })
        guard result.status == .code(0) else { throw CommandFailed(description: result.errors) }
        objects = try result.text.components(separatedBy: "\n---\n").map { try YAMLNode(parsing: $0).withoutLines }
    }

    func all(_ kind: String) -> [YAMLNode] { objects.filter { $0.text("kind") == kind } }

    /// The only object of a kind.
    subscript(kind: String) -> YAMLNode { all(kind).count == 1 ? all(kind)[0] : .empty }
}
