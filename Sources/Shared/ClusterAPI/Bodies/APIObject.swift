import Common
import Synchronization

/// A JSON object of the API. Each property is a ``Field``, and that one declaration gives the key, the coding and the text in
/// `/v1/openapi.json`.
///
///     package struct LeaderAnswer: APIObject {
///         @Field("The name of the leader.")
///         package var leader: String
///
///         package init() {}
///     }
///
/// A field that is added to an answer must be optional, because nodes of the previous release do not send it. It needs no parameter in an initialiser.
///
/// The traps in this file are for wrong declarations. JSON cannot reach them: the decoder throws if a required field is missing.
package protocol APIObject: Codable, Hashable, Sendable {
    /// An object whose fields have no values yet. Reading a field that is not optional, and was not set, is a bug and traps.
    init()
}

/// The parameters of a request, which are its body. The node refuses unknown keys: a change with a misspelt key would do less than was asked
/// for.
///
/// Optional fields may be left out, and null means the same, except in a ``Limit``.
package protocol RequestParameters: APIObject {}

/// The body of a change that needs no parameters: `{}`.
package struct NoParameters: RequestParameters {
    package init() {}
}

/// The fields of each type. Reflection is slow, and the members exchange objects every second.
private let knownFields = Mutex<[ObjectIdentifier: [FieldDeclaration]]>([:])

extension APIObject {
    /// The fields, in the order of their declarations.
    package static var fields: [FieldDeclaration] {
        if let known = knownFields.withLock({ $0[ObjectIdentifier(Self.self)] }) { return known }
        let fields = Self().properties.compactMap { $0.field.declaration(label: $0.label) }
        knownFields.withLock { $0[ObjectIdentifier(Self.self)] = fields }
        return fields
    }

    /// - Throws: `DecodingError` if a field that is not optional is missing, or a value has another type.
    package init(from decoder: any Decoder) throws {
        self.init()
        let container = try decoder.container(keyedBy: FieldKey.self)
        for (declaration, property) in zip(Self.fields, properties) { try property.field.decode(from: container, as: declaration) }
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: FieldKey.self)
        let isRequest = self is any RequestParameters
        for (declaration, property) in zip(Self.fields, properties) {
            try property.field.encode(to: &container, key: declaration.key, writesNil: !isRequest && declaration.presence == .always)
        }
    }

    private var properties: [(label: String, field: any AnyField)] {
        Mirror(reflecting: self).children.map { child in
            guard let label = child.label, let field = child.value as? any AnyField else {
                preconditionFailure("every stored property of \(Self.self) must be a Field")
            }
            return (label, field)
        }
    }
}

/// What the declaration of a ``Field`` states.
package struct FieldDeclaration: @unchecked Sendable {  // `type` is used only to decode values that are Sendable.
    /// When an answer has the key of an optional field.
    package enum Presence: Sendable {
        /// Always, with null for nil.
        case always
        /// If the value is not nil. The OpenAPI document lists the key as required: use this for a field that the previous release lacks.
        case newer
        /// If the value is not nil, which it is in most answers.
        case occasional
    }

    package let key: String
    /// For the users of the API, in whole sentences.
    package let meaning: String
    package let presence: Presence
    /// The type of the value, without `Optional`.
    package let type: any Decodable.Type
    package let isOptional: Bool
}

/// Any key of a JSON object.
package struct FieldKey: CodingKey {
    package let stringValue: String
    package var intValue: Int? { nil }

    package init(stringValue: String) { self.stringValue = stringValue }
    package init?(intValue: Int) { nil }
}

/// A property of an ``APIObject``.
@propertyWrapper
package struct Field<Value: Codable & Hashable & Sendable>: Hashable, Sendable {
    /// A field that was not set. Reflection gives only copies of properties, so the decoder puts the value here, once, before anybody else
    /// has the object.
    private final class Declared: Sendable {
        let meaning: String
        let key: String?
        let presence: FieldDeclaration.Presence
        let value: Mutex<Value?>

        init(_ meaning: String, _ key: String?, _ presence: FieldDeclaration.Presence, _ value: Value?) {
            self.meaning = meaning
            self.key = key
            self.presence = presence
            self.value = Mutex(value)
        }

        func key(for label: String) -> String { key ?? label.dropFirst().lowercasedWords(joinedBy: "_") }
    }

    private enum Storage: Sendable {
        case declared(Declared)
        case set(Value)
    }

    private var storage: Storage

    /// - Parameters:
    ///   - meaning: for the users of the API, in whole sentences.
    ///   - key: only if it is not the property's name in snake case.
    package init(_ meaning: String, key: String? = nil, _ presence: FieldDeclaration.Presence = .always) {
        let initial: Value? = (Value.self as? any OptionalValue.Type).flatMap { $0.missing as? Value }
        storage = .declared(Declared(meaning, key, presence, initial))
    }

    /// A field with an initial value.
    package init(wrappedValue: Value, _ meaning: String, key: String? = nil) {
        storage = .declared(Declared(meaning, key, .always, wrappedValue))
    }

    package var wrappedValue: Value {
        get {
            switch storage {
            case .set(let value): return value
            case .declared(let declared):
                guard let value = declared.value.withLock({ $0 }) else { preconditionFailure("a field was not set: \(declared.meaning)") }
                return value
            }
        }
        set { storage = .set(newValue) }
    }

    package static func == (left: Field, right: Field) -> Bool { left.wrappedValue == right.wrappedValue }
    package func hash(into hasher: inout Hasher) { hasher.combine(wrappedValue) }
}

extension Field: CustomDebugStringConvertible {
    package var debugDescription: String { String(reflecting: wrappedValue) }
}

/// A ``Field`` of any type. `label` is the name that reflection gives it.
private protocol AnyField {
    /// Nil after the field was set.
    func declaration(label: String) -> FieldDeclaration?
    func decode(from container: KeyedDecodingContainer<FieldKey>, as declaration: FieldDeclaration) throws
    func encode(to container: inout KeyedEncodingContainer<FieldKey>, key: String, writesNil: Bool) throws
}

extension Field: AnyField {
    fileprivate func declaration(label: String) -> FieldDeclaration? {
        guard case .declared(let declared) = storage else { return nil }
        let optional = Value.self as? any OptionalValue.Type
        return FieldDeclaration(
            key: declared.key(for: label), meaning: declared.meaning, presence: declared.presence, type: optional?.wrapped ?? Value.self,
            isOptional: optional != nil)
    }

    fileprivate func decode(from container: KeyedDecodingContainer<FieldKey>, as declaration: FieldDeclaration) throws {
        guard case .declared(let declared) = storage else { preconditionFailure("init() has set \(declaration.key)") }
        let key = FieldKey(stringValue: declaration.key)
        var value: Value?
        if declaration.isOptional {
            guard container.contains(key), try !container.decodeNil(forKey: key) || declaration.type is any NullValue.Type else { return }
            value = try container.decode(declaration.type, forKey: key) as? Value
        } else {
            value = try container.decode(Value.self, forKey: key)
        }
        declared.value.withLock { [value] in $0 = value }
    }

    fileprivate func encode(to container: inout KeyedEncodingContainer<FieldKey>, key: String, writesNil: Bool) throws {
        let value = wrappedValue
        if writesNil || (value as? any OptionalValue)?.isMissing != true { try container.encode(value, forKey: FieldKey(stringValue: key)) }
    }
}

/// A type for which null is a value, and does not mean that the field was left out.
protocol NullValue {}

private protocol OptionalValue {
    static var missing: Self { get }
    static var wrapped: any Decodable.Type { get }
    var isMissing: Bool { get }
}

extension Optional: OptionalValue where Wrapped: Decodable {
    fileprivate static var missing: Self { nil }
    fileprivate static var wrapped: any Decodable.Type { Wrapped.self }
    fileprivate var isMissing: Bool { self == nil }
}
