import Common

/// One of a few words. A newer node may answer with a word that this release does not know: the tools show it as it is.
package protocol Word: RawRepresentable, CaseIterable, Codable, Hashable, Sendable, CustomStringConvertible where RawValue == String {
    init(rawValue: String)
}

extension Word {
    package var description: String { rawValue }
}

/// A value that is written as `null` if it is not known, so that a tool's JSON always has all of its keys.
@propertyWrapper
package struct Nullable<Value: Codable & Hashable & Sendable>: Codable, Hashable, Sendable {
    package var wrappedValue: Value?

    package init(wrappedValue: Value?) {
        self.wrappedValue = wrappedValue
    }

    package init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        wrappedValue = container.decodeNil() ? nil : try container.decode(Value.self)
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        if let wrappedValue { try container.encode(wrappedValue) } else { try container.encodeNil() }
    }
}

/// A limit in a request: a value, or null for no limit. A key that is left out leaves the limit as it is.
package enum Limit<Amount: Codable & Hashable & Sendable>: Codable, Hashable, Sendable, NullValue {
    case unlimited
    case at(Amount)

    package var amount: Amount? {
        if case .at(let amount) = self { amount } else { nil }
    }

    package init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        self = container.decodeNil() ? .unlimited : .at(try container.decode(Amount.self))
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        if let amount { try container.encode(amount) } else { try container.encodeNil() }
    }
}

extension KeyedDecodingContainer {
    /// The compiler calls this for properties that are ``Nullable``. Their keys may be left out.
    package func decode<Value>(_ type: Nullable<Value>.Type, forKey key: Key) throws -> Nullable<Value> {
        try decodeIfPresent(type, forKey: key) ?? Nullable(wrappedValue: nil)
    }
}

/// A whole number in a request. Foundation's own error for a number that is negative, too large or has a fraction does not name the key.
package struct WholeNumber: Codable, Hashable, Sendable {
    package var value: UInt64

    package init(_ value: UInt64) { self.value = value }

    package init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        do { value = try container.decode(UInt64.self) } catch { throw decoder.noWholeNumber }
    }

    package func encode(to encoder: any Encoder) throws { try value.encode(to: encoder) }
}

/// Bytes in a request: a number, or a text like `64MiB`.
package struct ByteAmount: Codable, Hashable, Sendable {
    package var count: UInt64

    package init(count: UInt64) { self.count = count }

    package init(from decoder: any Decoder) throws { count = try decoder.amount(QuantityText.bytes) }

    package func encode(to encoder: any Encoder) throws { try count.encode(to: encoder) }

    /// A size for people, such as `1.5 GiB`.
    package static func text(_ count: UInt64) -> String {
        let units = ["KiB", "MiB", "GiB", "TiB", "PiB", "EiB"]
        guard count >= 1024 else { return "\(count) B" }
        var scaled = count
        var tenths: UInt64 = 0
        var unit = -1
        while scaled >= 1024 {
            tenths = scaled / 1024 * 10 + scaled % 1024 * 10 / 1024
            scaled /= 1024
            unit += 1
        }
        return scaled >= 100 ? "\(scaled) \(units[unit])" : "\(tenths / 10).\(tenths % 10) \(units[unit])"
    }

    /// If a size of the log or the disk is smaller than this, its unit was probably forgotten. No segment is that small.
    package static let smallestLikely: UInt64 = 1 << 20

    /// A warning if this is too small for a limit of what is kept of the log; otherwise nil.
    ///
    /// - Parameter option: the option that gives the limit, with its dashes.
    package func warning(asLimit option: String) -> String? {
        guard count < Self.smallestLikely else { return nil }
        return "\(option) is only \(count) bytes, so only the newest segment is kept; specify a size with a unit, such as 100GiB"
    }
}

/// A duration in a request: a number of seconds, or a text like `7d`.
package struct AgeAmount: Codable, Hashable, Sendable {
    package var seconds: UInt64

    package init(seconds: UInt64) { self.seconds = seconds }

    package init(from decoder: any Decoder) throws { seconds = try decoder.amount(QuantityText.seconds) }

    package func encode(to encoder: any Encoder) throws { try seconds.encode(to: encoder) }
}

/// A duration in a request that may be less than a second: a number of seconds such as 0.3, or a text like `300ms`.
package struct ShortAgeAmount: Codable, Hashable, Sendable {
    package var milliseconds: UInt64

    package init(milliseconds: UInt64) { self.milliseconds = milliseconds }

    /// Rounds to milliseconds. Nil for a number that is negative or too large.
    package init?(seconds: Double) {
        guard let milliseconds = UInt64(exactly: (seconds * 1000).rounded()) else { return nil }
        self.milliseconds = milliseconds
    }

    /// Nil for a text that is not a time.
    package init?(parsing text: String) {
        guard let seconds = QuantityText.fractionalSeconds(text) else { return nil }
        self.init(seconds: seconds)
    }

    package init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        let text = try? container.decode(String.self)
        guard let amount = try text.map(Self.init(parsing:)) ?? Self(seconds: container.decode(Double.self)) else {
            throw DecodingError.typeMismatch(Double.self, .init(codingPath: decoder.codingPath, debugDescription: "not a time"))
        }
        self = amount
    }

    package var seconds: Double { Double(milliseconds) / 1000 }

    /// `300ms` or `3s`, which ``init(parsing:)`` reads.
    package var text: String { milliseconds.isMultiple(of: 1000) ? "\(milliseconds / 1000)s" : "\(milliseconds)ms" }

    package func encode(to encoder: any Encoder) throws { try seconds.encode(to: encoder) }
}

extension Decoder {
    fileprivate func amount(_ parse: (String) -> UInt64?) throws -> UInt64 {
        guard let text = try? singleValueContainer().decode(String.self) else { return try WholeNumber(from: self).value }
        guard let value = parse(text) else { throw noWholeNumber }
        return value
    }

    fileprivate var noWholeNumber: DecodingError {
        .typeMismatch(UInt64.self, .init(codingPath: codingPath, debugDescription: "not an integer from 0 to 2^64 - 1"))
    }
}
