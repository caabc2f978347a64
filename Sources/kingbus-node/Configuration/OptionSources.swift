import Common
import Foundation
import NodeBase
import Terminal
import Yams

/// Values of options that are not on the command line: from the environment, or else from the configuration file.
struct OptionSources {
    private let environment: [String: String]
    private let file: [String: [String]]
    private let path: String
    private let known: Set<String>
    /// The only option that may have several values.
    private static let listOption = "upstream"

    /// - Parameters:
    ///   - path: the YAML file, or nil.
    ///   - known: the options that the file may contain.
    init(environment: [String: String], path: String?, known: Set<String>) throws {
        self.environment = environment
        self.path = path ?? ""
        self.known = known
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
        let node = try Self.parse(text, of: path)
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
                // Other text may be a part of a URL with a password.
                let name = key.string.flatMap { $0.wholeMatch(of: /[\w-]+/) == nil ? nil : $0 }
                let question = name.map { Similarity.question(String($0.lowercased().trimmingPrefix("--")), among: known.sorted()) } ?? ""
                let place = name ?? "the key in line \(key.mark?.line ?? 1)"
                throw NodeError("\(place) in \(path) is not an option of kingbus-node\(question)", exitCode: 64)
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

    /// Takes the place of `*`, so that an alias is read as plain text. It is one of Unicode's private characters.
    private static let aliasMark: Unicode.Scalar = "\u{e000}"

    /// Yams expands the aliases in a key to compare it with the others, which can take hours for a few nested anchors. So a first pass
    /// without aliases checks the keys.
    private static func parse(_ text: String, of path: String) throws -> Yams.Node? {
        func compose(_ text: String) throws -> Yams.Node? {
            do { return try Yams.compose(yaml: text) } catch {
                throw NodeError("the configuration file \(path) is not valid YAML: \(reason(error))", exitCode: 64)
            }
        }
        if let root = try compose(text.escaping(["*": String(aliasMark)])), let line = lineOfAliasInKey(below: root) {
            throw NodeError("the key in line \(line) in \(path) contains a YAML alias; use the name of an option", exitCode: 64)
        }
        return try compose(text)
    }

    private static func lineOfAliasInKey(below root: Yams.Node) -> Int? {
        var unchecked = [(node: root, isInKey: false)]
        while let (node, isInKey) = unchecked.popLast() {
            if let scalar = node.scalar, scalar.style == .plain, scalar.string.unicodeScalars.first == aliasMark {
                // An alias needs no space after its colon, so `[*a:1]` has a key, too.
                if isInKey || scalar.string.utf8.contains(UInt8(ascii: ":")) { return node.mark?.line ?? 1 }
            }
            for item in node.sequence ?? [] { unchecked.append((item, isInKey)) }
            for (key, value) in node.mapping ?? [:] { unchecked += [(key, true), (value, isInKey)] }
        }
        return nil
    }

    /// What is wrong and where. The library's own text has the whole line, which may contain a password.
    private static func reason(_ error: any Error) -> String {
        switch error as? YamlError {
        case .scanner(_, let problem, let mark, _), .parser(_, let problem, let mark, _), .composer(_, let problem, let mark, _):
            "line \(mark.line), column \(mark.column): \(problem)"
        case .reader(let problem, _, _, _): problem
        case .duplicatedKeysInMapping(let keys, _):
            "\(keys.first { $0.wholeMatch(of: /[\w-]+/) != nil } ?? "a key") is specified twice"
        default: "it cannot be parsed"
        }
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
