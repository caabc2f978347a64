import Common
import FoundationEssentials

/// JSON as the tools send and print it: keys are sorted, so that equal values are equal bytes.
package enum JSON {
    package static func decode<Value: Decodable>(_ type: Value.Type, from bytes: [UInt8]) throws -> Value {
        try JSONDecoder().decode(type, from: Data(bytes))
    }

    /// - Parameter escapesSlashes: false to write paths as a node does.
    package static func encode(_ value: some Encodable, escapesSlashes: Bool = true) throws(ToolError) -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = escapesSlashes ? .sortedKeys : [.sortedKeys, .withoutEscapingSlashes]
        do { return Array(try encoder.encode(value)) } catch { throw ToolError(.failure, "failed to encode JSON: \(error)") }
    }
}
