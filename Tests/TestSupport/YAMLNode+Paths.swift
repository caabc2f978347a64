import YAML

/// Reads the manifests in `packaging`. A path is keys with dots between them.
extension YAMLNode {
    package static let empty: YAMLNode = YAMLNode(.text(""), line: 0)

    /// Empty for a list or a mapping.
    package var text: String { if case .text(let text) = content { text } else { "" } }

    private var entries: [Entry] { if case .mapping(let entries) = content { entries } else { [] } }

    package subscript(key: String) -> YAMLNode? { entries.first { $0.key == key }?.value }

    /// An empty text if there is no such value.
    package func at(_ path: String) -> YAMLNode { path.split(separator: ".").reduce(self) { $0[String($1)] ?? .empty } }

    package func text(_ path: String) -> String { at(path).text }

    package func list(_ path: String) -> [YAMLNode] { if case .list(let items) = at(path).content { items } else { [] } }

    package func texts(_ path: String) -> [String: String] {
        Dictionary(uniqueKeysWithValues: at(path).entries.map { ($0.key, $0.value.text) })
    }

    /// The same values with 0 for every line, so that they can be compared with those at another place.
    package var withoutLines: YAMLNode {
        switch content {
        case .text: return YAMLNode(content, line: 0)
        case .list(let items): return YAMLNode(.list(items.map(\.withoutLines)), line: 0)
        case .mapping(var entries):
            for index in entries.indices { entries[index].value = entries[index].value.withoutLines }
            return YAMLNode(.mapping(entries), line: 0)
        }
    }
}
