import ClusterAPI
import FoundationEssentials

/// The schemas of all bodies, derived from their types: a type decodes itself, and the decoder notes which keys and types it asks for.
struct OpenAPISchemas {
    /// The schemas of objects, by name.
    private(set) var components: [String: JSONValue] = [:]

    /// The schema of a type. An object's is a reference to its component.
    mutating func schema(of type: any Decodable.Type) -> JSONValue { read(type).schema }

    /// Also returns a value of the type: the decoder has to give one to the object that contains it.
    fileprivate mutating func read<Value: Decodable>(_ type: Value.Type) -> (schema: JSONValue, value: Value) {
        let simple: (schema: JSONValue, example: String)? =
            switch type {
            case is Bool.Type: (["type": "boolean"], "false")
            case is String.Type: (["type": "string"], "\"\"")
            case is Double.Type: (["type": "number"], "0")
            case is any BinaryInteger.Type, is WholeNumber.Type: (["type": "integer", "minimum": .number(0)], "0")
            case is ByteAmount.Type: (Self.amount(pattern: Self.bytePattern), "0")
            case is AgeAmount.Type: (Self.amount(pattern: Self.agePattern), "0")
            case let word as any Word.Type: (["type": "string", "enum": .list(word.texts.map(JSONValue.string))], "\"\"")
            case let list as any ListType.Type: (["type": "array", "items": schema(of: list.element)], "[]")
            case let nullable as any NullableType.Type: (schema(of: nullable.wrapped).orNull, "null")
            default: nil
            }
        do {
            if let simple { return (simple.schema, try JSONDecoder().decode(type, from: Data(simple.example.utf8))) }
            let notes = ObjectNotes(schemas: self)
            let value = try Value(from: notes)
            self = notes.schemas
            let name = Self.name(of: type)
            components[name] = notes.schema(of: name, isRequest: type is any RequestParameters.Type)
            return (["$ref": .string("#/components/schemas/\(name)")], value)
        } catch {
            preconditionFailure("\(type) cannot be described: \(error)")
        }
    }

    /// `64MiB`, `1GB`, `512`. See `QuantityText.bytes`.
    private static let bytePattern = "^([0-9]{1,18}[Bb]?|[0-9]{1,7}[KMGTkmgt][Ii]?[Bb])$"
    /// `12h`, `1d12h`. The node also accepts longer names of the units.
    private static let agePattern = "^([0-9]{1,3}w)?([0-9]{1,4}d)?([0-9]{1,6}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?$"

    /// A number, or a text with a unit.
    private static func amount(pattern: String) -> JSONValue {
        ["type": ["integer", "string"], "minimum": .number(0), "minLength": .number(1), "pattern": .string(pattern)]
    }

    /// A type's own name, without the end that sets it apart from the node's types: `Member` for `MemberStatus`.
    private static func name(of type: any Any.Type) -> String {
        let name = "\(type)"
        let ending = ["Answer", "Status"].first { name.hasSuffix($0) && name != $0 }
        return String(name.dropLast(ending?.count ?? 0))
    }
}

/// Notes which keys and types an object asks for while it decodes itself.
private final class ObjectNotes: Decoder {
    var schemas: OpenAPISchemas
    var properties: [String: JSONValue] = [:]
    var optional: Set<String> = []
    let codingPath: [any CodingKey] = []
    let userInfo: [CodingUserInfoKey: Any] = [:]

    /// Keys of answers that the node sends only for some requests.
    private static let occasional: Set = ["Failover.plan", "Status.archive"]

    init(schemas: OpenAPISchemas) { self.schemas = schemas }

    /// The node sends all other keys of an answer. In a request optional keys may be left out or null, and unknown ones are refused.
    ///
    /// - Parameter name: the object's name, for ``OpenAPIDescriptions``.
    func schema(of name: String, isRequest: Bool) -> JSONValue {
        for key in properties.keys { properties[key]?.describe(OpenAPIDescriptions.text(of: key, in: name)) }
        let keys = properties.keys.filter { isRequest ? !optional.contains($0) : !Self.occasional.contains("\(name).\($0)") }
        let required = JSONValue.list(keys.sorted().map(JSONValue.string))
        guard isRequest else { return ["type": "object", "properties": .object(properties), "required": required] }
        let nullable = properties.map { ($0, optional.contains($0) ? $1.orNull : $1) }
        return [
            "type": "object", "properties": .object(Dictionary(uniqueKeysWithValues: nullable)), "required": required,
            "additionalProperties": false,
        ]
    }

    func container<Key: CodingKey>(keyedBy: Key.Type) -> KeyedDecodingContainer<Key> { KeyedDecodingContainer(Keys(notes: self)) }
    func unkeyedContainer() throws -> any UnkeyedDecodingContainer { throw NotAnObject() }
    func singleValueContainer() throws -> any SingleValueDecodingContainer { throw NotAnObject() }

    struct NotAnObject: Error {}

    private struct Keys<Key: CodingKey>: KeyedDecodingContainerProtocol {
        let notes: ObjectNotes
        let codingPath: [any CodingKey] = []
        let allKeys: [Key] = []

        /// The decoder calls this only for optional values.
        func contains(_ key: Key) -> Bool {
            notes.optional.insert(key.stringValue)
            return true
        }

        func decodeNil(forKey: Key) -> Bool { false }

        func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) -> Value {
            let (schema, value) = notes.schemas.read(type)
            notes.properties[key.stringValue] = schema
            return value
        }

        func nestedContainer<Nested>(keyedBy: Nested.Type, forKey: Key) throws -> KeyedDecodingContainer<Nested> { throw NotAnObject() }
        func nestedUnkeyedContainer(forKey: Key) throws -> any UnkeyedDecodingContainer { throw NotAnObject() }
        func superDecoder() throws -> any Decoder { throw NotAnObject() }
        func superDecoder(forKey: Key) throws -> any Decoder { throw NotAnObject() }
    }
}

extension Word {
    fileprivate static var texts: [String] { allCases.map(\.rawValue) }
}

private protocol ListType {
    static var element: any Decodable.Type { get }
}

extension Array: ListType where Element: Decodable {
    static var element: any Decodable.Type { Element.self }
}

private protocol NullableType {
    static var wrapped: any Decodable.Type { get }
}

extension Nullable: NullableType {
    static var wrapped: any Decodable.Type { Value.self }
}

extension Limit: NullableType {
    static var wrapped: any Decodable.Type { Amount.self }
}

extension JSONValue {
    fileprivate mutating func describe(_ text: String?) {
        guard case .object(var members) = self, let text else { return }
        members["description"] = .string(text)
        self = .object(members)
    }

    /// The schema of a value that may also be null.
    fileprivate var orNull: JSONValue {
        guard case .object(var members) = self, let type = members["type"] else { return self }
        switch type {
        case .list(let types): members["type"] = .list(types.contains("null") ? types : types + ["null"])
        default: members["type"] = [type, "null"]
        }
        return .object(members)
    }
}
