import Common
import NodeBase
import Terminal
import YAML

/// Values of options that are not on the command line: from the environment, or else from the configuration file.
struct OptionSources {
    private let environment: [String: String]
    private let file: [String: [String]]
    private let known: Set<String>
    /// The only option that may have several values.
    private static let listOption = "upstream"

    /// - Parameters:
    ///   - path: the YAML file, or nil.
    ///   - known: the options that the file may contain.
    init(environment: [String: String], path: String?, known: Set<String>) throws {
        self.environment = environment
        self.known = known
        file = try path.map { try Self.read($0, known: known) } ?? [:]
    }

    private static func read(_ path: String, known: Set<String>) throws(NodeError) -> [String: [String]] {
        let text: String
        do { text = try ShortFile.readString(path) } catch {
            throw NodeError("the configuration file \(path) cannot be read: \(error.reason)")
        }
        let root: YAMLNode
        // An installed node must start again with its file, even if a path in it has an unusual character.
        do { root = try YAMLNode(parsing: text, refusesLikelyMistakes: false) } catch {
            throw NodeError("the configuration file \(path) is not valid YAML: line \(error.line): \(error.reason)", exitCode: 64)
        }
        if case .text(let word) = root.content, ["~", "null"].contains(word.lowercased()) { return [:] }
        guard case .mapping(let entries) = root.content else {
            throw NodeError(
                "the configuration file \(path) contains no options; write one per line, as in data-dir: /var/lib/kingbus", exitCode: 64)
        }
        var values: [String: [String]] = [:]
        for entry in entries {
            let name = entry.key
            // Other text may be a part of a URL with a password.
            let isWord = name.wholeMatch(of: /[\w-]+/) != nil
            let place = "\(isWord ? name : "the key") in line \(entry.value.line) of \(path)"
            guard known.contains(name) else {
                let question = isWord ? Similarity.question(String(name.lowercased().trimmingPrefix("--")), among: known.sorted()) : ""
                throw NodeError("\(place) is not an option of kingbus-node\(question)", exitCode: 64)
            }
            let items = if case .list(let items) = entry.value.content { items } else { [entry.value] }
            guard items.count < 2 || name == listOption else {
                throw NodeError("\(place) must have one value, not \(items.count)", exitCode: 64)
            }
            values[name] = try items.map { (item) throws(NodeError) in
                guard case .text(let text) = item.content else {
                    throw NodeError("\(place) must be a value or a list of values", exitCode: 64)
                }
                return text
            }
        }
        return values
    }

    // MARK: - The environment

    private static let prefix = "KINGBUS_"
    /// Variables that are not options. The node reads the first two, and `kingbus-ctl`, which may run in the same environment, the others.
    private static let otherVariables = ["CONFIG", "UPSTREAM_PASSWORD", "ADMIN", "CA", "TOKEN_FILE", "REPLICA_PASSWORD"]

    private static func variable(for option: String) -> String { option.uppercased().replacing("-", with: "_") }

    /// A warning for each variable that begins like those of the options, and is not one of them. Values are left out: they may be secrets.
    var warnings: [String] {
        let names = known.sorted().map(Self.variable) + Self.otherVariables
        return environment.sorted { $0.key < $1.key }.compactMap { variable, value in
            guard variable.hasPrefix(Self.prefix), !value.isEmpty, !Self.describesService(variable, value) else { return nil }
            let name = String(variable.dropFirst(Self.prefix.count))
            // Tests make a node fail with such variables.
            guard !names.contains(name), !name.hasPrefix("TEST_") else { return nil }
            let question = Similarity.nearest(to: name, among: names).map { " (did you mean \(Self.prefix)\($0)?)" } ?? ""
            return "the environment variable \(variable) is ignored: it is not an option of kingbus-node\(question)"
        }
    }

    /// Whether Kubernetes has set the variable for a service whose name begins with `kingbus`: `KINGBUS_SERVICE_HOST`,
    /// `KINGBUS_ADMIN_SERVICE_PORT_HTTPS`, `KINGBUS_PORT=tcp://10.0.0.1:3307`, `KINGBUS_PORT_3307_TCP_ADDR`.
    static func describesService(_ variable: String, _ value: String) -> Bool {
        variable.contains(/_SERVICE_(HOST$|PORT$|PORT_)|_PORT_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?$/)
            || variable.hasSuffix("_PORT") && value.contains(/^(tcp|udp|sctp):\/\//)
    }

    // MARK: - Values

    /// The option's values from the environment (KINGBUS_DATA_DIR for `--data-dir`), or else from the file.
    func values(_ name: String) -> [String] {
        if let value = environment[Self.prefix + Self.variable(for: name)], !value.isEmpty {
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
