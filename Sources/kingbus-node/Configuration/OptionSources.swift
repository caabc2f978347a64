import Common
import Foundation
import NodeBase
import Yams

/// Values of options that are not on the command line: from the environment, or else from the configuration file.
struct OptionSources {
    private let environment: [String: String]
    private let file: [String: [String]]
    private let path: String
    /// The only option that may have several values.
    private static let listOption = "upstream"

    /// - Parameters:
    ///   - path: the YAML file, or nil.
    ///   - known: the options that the file may contain.
    init(environment: [String: String], path: String?, known: Set<String>) throws {
        self.environment = environment
        self.path = path ?? ""
        guard let path else {
            file = [:]
            return
        }
        let bytes: Data
        do { bytes = try Data(contentsOf: URL(filePath: path)) } catch {
            throw NodeError("the configuration file \(path) cannot be read: \(error.localizedDescription)")
        }
        guard let text = String(validating: SavedText.utf8(bytes), as: UTF8.self) else {
            throw NodeError("the configuration file \(path) cannot be read: it is not UTF-8")
        }
        var values: [String: [String]] = [:]
        let node: Yams.Node?
        do { node = try Yams.compose(yaml: text) } catch {
            throw NodeError("the configuration file \(path) is not YAML: \(error)", exitCode: 64)
        }
        guard let mapping = node?.mapping else {
            guard node == nil || node?.null != nil else {
                throw NodeError(
                    "the configuration file \(path) contains no options; write one per line, as in data-dir: /var/lib/kingbus", exitCode: 64
                )
            }
            file = [:]
            return
        }
        for (key, value) in mapping {
            guard let name = key.string, known.contains(name) else {
                throw NodeError("\(key.string ?? "a key") in \(path) is not an option of kingbus-node", exitCode: 64)
            }
            if let items = value.sequence {
                guard items.count < 2 || name == Self.listOption else {
                    throw NodeError("\(name) in \(path) must have one value, not \(items.count)", exitCode: 64)
                }
                values[name] = try items.map { item in
                    guard let scalar = item.scalar else { throw NodeError("\(name) in \(path) must be a list of values", exitCode: 64) }
                    return scalar.string
                }
            } else if let scalar = value.scalar {
                values[name] = [scalar.string]
            } else {
                throw NodeError("\(name) in \(path) must be a value or a list", exitCode: 64)
            }
        }
        file = values
    }

    /// The option's values from the environment (KINGBUS_DATA_DIR for `--data-dir`), or else from the file.
    func values(_ name: String) -> [String] {
        let variable = "KINGBUS_" + name.uppercased().replacing("-", with: "_")
        if let value = environment[variable], !value.isEmpty {
            return name == Self.listOption ? value.split(separator: ",").map(String.init) : [value]
        }
        return file[name] ?? []
    }

    func value(_ name: String) -> String? { values(name).last }

    func flag(_ name: String) throws -> Bool {
        guard let text = value(name) else { return false }
        switch text.lowercased() {
        case "true", "yes", "on", "1": return true
        case "false", "no", "off", "0": return false
        default: throw NodeError("\(name) must be true or false, not \(text)", exitCode: 64)
        }
    }
}
