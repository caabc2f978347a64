/// MySQL's binary JSON, the format of a JSON column's values.
///
/// Damaged bytes cannot do harm. A value must lie inside the container that refers to it, and nesting is limited. All visited values together
/// may not have more bytes than the document, so offsets that overlap or form a loop cause an error.
/// Source: `json_binary.h` and `json_binary.cc` in MySQL.
package enum JSONB {
    /// As `JSON_DOCUMENT_MAX_DEPTH`.
    static let maxDepth = 100

    static let smallObject: UInt8 = 0
    static let largeObject: UInt8 = 1
    static let smallArray: UInt8 = 2
    static let largeArray: UInt8 = 3
    package static let literal: UInt8 = 4
    static let int16: UInt8 = 5
    static let uint16: UInt8 = 6
    static let int32: UInt8 = 7
    static let uint32: UInt8 = 8
    static let int64: UInt8 = 9
    static let uint64: UInt8 = 10
    static let double: UInt8 = 11
    static let string: UInt8 = 12
    static let opaque: UInt8 = 15

    package static let null: UInt8 = 0
    static let `true`: UInt8 = 1
    static let `false`: UInt8 = 2

    /// A value: its type, and the bytes from its first one to the end of the container or document around it.
    struct Value {
        var type: UInt8
        var bytes: UnsafeRawBufferPointer
        var depth = 0

        /// The value of a whole document. A document without any bytes is a JSON null, as in MySQL: without strict mode, servers store it if a
        /// statement inserts NULL into a NOT NULL column.
        init(document: UnsafeRawBufferPointer) {
            guard let first = document.first else {
                self.init(type: JSONB.literal, bytes: UnsafeRawBufferPointer(start: nullByte, count: 1))
                return
            }
            self.init(type: first, bytes: UnsafeRawBufferPointer(rebasing: document.dropFirst()))
        }

        init(type: UInt8, bytes: UnsafeRawBufferPointer, depth: Int = 0) {
            self.type = type
            self.bytes = bytes
            self.depth = depth
        }

        var isContainer: Bool { type <= JSONB.largeArray }
        var isObject: Bool { type <= JSONB.largeObject }
        /// Whether a container has the large format.
        var isLarge: Bool { type & 1 == 1 }

        /// Bytes of a scalar with a fixed length; nil for other values and for unknown types.
        var fixedLength: Int? {
            switch type {
            case JSONB.literal: 1
            case JSONB.int16, JSONB.uint16: 2
            case JSONB.int32, JSONB.uint32: 4
            case JSONB.int64, JSONB.uint64, JSONB.double: 8
            default: nil
            }
        }

        /// The value's bytes, without those that follow it.
        func ownBytes() throws(CodecError) -> UnsafeRawBufferPointer {
            if isContainer { return try Container(self).bytes }
            if let fixedLength {
                guard bytes.count >= fixedLength else { throw JSONB.damaged }
                return UnsafeRawBufferPointer(rebasing: bytes[..<fixedLength])
            }
            guard type == JSONB.string || type == JSONB.opaque else {
                throw CodecError(.invalid, at: 0, "invalid binary JSON type \(type)")
            }
            // An opaque value has its own type before its length.
            let skipped = type == JSONB.opaque ? 1 : 0
            guard bytes.count > skipped else { throw JSONB.damaged }
            let rest = UnsafeRawBufferPointer(rebasing: bytes[skipped...])
            let data = try JSONB.variableLength(rest)
            let lengthBytes = (rest.firstIndex { $0 & 0x80 == 0 } ?? 0) + 1
            return UnsafeRawBufferPointer(rebasing: bytes[..<(skipped + lengthBytes + data.count)])
        }
    }

    /// An array or object whose header has been checked.
    struct Container {
        var bytes: UnsafeRawBufferPointer
        var count: Int
        var isLarge: Bool
        var isObject: Bool
        var depth: Int

        private var width: Int { isLarge ? 4 : 2 }
        private var keyEntrySize: Int { isObject ? width + 2 : 0 }
        /// Bytes that one element takes in the container's header. With its key and value, an element may take more.
        var entrySize: Int { keyEntrySize + width + 1 }

        private func integer(_ offset: Int, width: Int) -> Int {
            Int(littleEndian(UnsafeRawBufferPointer(rebasing: bytes[offset..<offset + width])))
        }

        init(_ value: Value) throws(CodecError) {
            isLarge = value.type & 1 == 1
            isObject = value.isObject
            depth = value.depth
            bytes = value.bytes
            count = 0
            guard depth < JSONB.maxDepth else { throw CodecError(.invalid, at: 0, "JSON is nested deeper than \(JSONB.maxDepth) levels") }
            guard bytes.count >= 2 * width else { throw JSONB.damaged }
            count = integer(0, width: width)
            let size = integer(width, width: width)
            guard size <= bytes.count, size >= 2 * width, count <= (size - 2 * width) / entrySize else { throw JSONB.damaged }
            bytes = UnsafeRawBufferPointer(rebasing: bytes[..<size])
        }

        func key(_ index: Int) throws(CodecError) -> UnsafeRawBufferPointer {
            let entry = 2 * width + index * keyEntrySize
            let start = integer(entry, width: width)
            let length = integer(entry + width, width: 2)
            guard start <= bytes.count, length <= bytes.count - start else { throw JSONB.damaged }
            return UnsafeRawBufferPointer(rebasing: bytes[start..<start + length])
        }

        func value(_ index: Int) throws(CodecError) -> Value {
            let entry = 2 * width + count * keyEntrySize + index * (width + 1)
            let type = bytes[entry]
            var start = entry + 1
            if !JSONB.isInline(type, inLarge: isLarge) {
                start = integer(entry + 1, width: width)
                guard start < bytes.count else { throw JSONB.damaged }
            }
            return Value(type: type, bytes: UnsafeRawBufferPointer(rebasing: bytes[start...]), depth: depth + 1)
        }
    }

    /// Whether a container stores a value of this type in the header itself, and not the value's offset.
    static func isInline(_ type: UInt8, inLarge isLarge: Bool) -> Bool { type >= literal && type <= (isLarge ? uint32 : uint16) }

    /// Returns the bytes of a string or an opaque value, which follow their length. The length has seven bits in each byte, the lowest first.
    static func variableLength(_ bytes: UnsafeRawBufferPointer) throws(CodecError) -> UnsafeRawBufferPointer {
        var length = 0
        for index in 0..<min(5, bytes.count) {
            length |= Int(bytes[index] & 0x7f) << (7 * index)
            if bytes[index] & 0x80 == 0 {
                guard length <= bytes.count - index - 1 else { throw damaged }
                return UnsafeRawBufferPointer(rebasing: bytes[index + 1..<index + 1 + length])
            }
        }
        throw damaged
    }

    static var damaged: CodecError { CodecError(.invalid, at: 0, "binary JSON is truncated or corrupt") }
}

/// The JSON null that stands for a document without bytes. It is never freed.
private nonisolated(unsafe) let nullByte: UnsafeMutableRawPointer = {
    let byte = UnsafeMutableRawPointer.allocate(byteCount: 1, alignment: 1)
    byte.storeBytes(of: JSONB.null, as: UInt8.self)
    return byte
}()
