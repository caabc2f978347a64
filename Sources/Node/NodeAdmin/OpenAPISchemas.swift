import ClusterAPI

/// The schemas of all bodies, derived from the declarations of their fields.
struct OpenAPISchemas {
    /// The schemas of objects, by name.
    private(set) var components: [String: JSONValue] = [:]

    /// The schema of a type. An object's is a reference to its component.
    mutating func schema(of type: any Decodable.Type) -> JSONValue {
        switch type {
        case is Bool.Type: return ["type": "boolean"]
        case is String.Type: return ["type": "string"]
        case is Double.Type: return ["type": "number"]
        case is any BinaryInteger.Type, is WholeNumber.Type: return ["type": "integer", "minimum": .number(0)]
        case is ByteAmount.Type: return Self.amount(pattern: Self.bytePattern)
        case is AgeAmount.Type: return Self.amount(pattern: Self.agePattern)
        case is ShortAgeAmount.Type: return ["type": ["number", "string"], "minimum": .number(0), "pattern": "^[0-9]{1,7}(ms|s|m|h)$"]
        case let word as any Word.Type: return ["type": "string", "enum": .list(word.texts.map(JSONValue.string))]
        case let list as any ListType.Type: return ["type": "array", "items": schema(of: list.element)]
        case is [String: [String]].Type: return ["type": "object", "additionalProperties": schema(of: [String].self)]
        case let limit as any LimitType.Type: return schema(of: limit.amount).orNull
        case let object as any APIObject.Type:
            let name = Self.name(of: object)
            components[name] = component(object.fields, isRequest: object is any RequestParameters.Type)
            return ["$ref": .string("#/components/schemas/\(name)")]
        default: preconditionFailure("\(type) cannot be described")
        }
    }

    /// In a request optional keys may be left out or null, and unknown ones are refused.
    private mutating func component(_ fields: [FieldDeclaration], isRequest: Bool) -> JSONValue {
        var properties: [String: JSONValue] = [:]
        for field in fields {
            let value = schema(of: field.type).described(field.meaning)
            properties[field.key] = field.isOptional && field.presence == .always ? value.orNull : value
        }
        let required = fields.filter { isRequest ? !$0.isOptional : $0.presence != .occasional }.map(\.key).sorted()
        var members: [String: JSONValue] = [
            "type": "object", "properties": .object(properties), "required": .list(required.map(JSONValue.string)),
        ]
        if isRequest { members["additionalProperties"] = false }
        return .object(members)
    }

    /// `64MiB`, `1GB`, `100Gi`, `1.5 T`, `512`. See `QuantityText.bytes`.
    private static let bytePattern = "^([0-9]{1,18}[Bb]?|[0-9]{1,7}([.][0-9]+)? ?([KMGTkmgt]([Ii]?[Bb]|[Ii])|[KMGTkgt]))$"
    /// `12h`, `1d12h`, `1.5h`. The node also accepts longer names of the units.
    private static let agePattern = "^(([0-9]{1,3}w)?([0-9]{1,4}d)?([0-9]{1,6}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?|[0-9]{1,3}[.][0-9]+[wdhm])$"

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

extension Word {
    fileprivate static var texts: [String] { allCases.map(\.rawValue) }
}

private protocol ListType {
    static var element: any Decodable.Type { get }
}

extension Array: ListType where Element: Decodable {
    static var element: any Decodable.Type { Element.self }
}

private protocol LimitType {
    static var amount: any Decodable.Type { get }
}

extension Limit: LimitType {
    static var amount: any Decodable.Type { Amount.self }
}

extension JSONValue {
    fileprivate func described(_ text: String) -> JSONValue {
        guard case .object(var members) = self else { return self }
        members["description"] = .string(text)
        return .object(members)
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
