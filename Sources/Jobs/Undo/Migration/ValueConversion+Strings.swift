import Common

extension ValueConversion {
    /// Whether a value that looks like ASCII may be another text in ucs2, utf16 or utf32, because its charset is not known. A value with an even
    /// number of bytes is ambiguous, until one with an odd number shows that the charset has single bytes.
    ///
    /// That also holds if the statement names no charset: it gives the column that of its table, whatever the column had before.
    var hasAmbiguousText: Bool {
        guard source.family == .string, target.family == .string, source.charset == .unknown, target.charset != .binary else {
            return false
        }
        return source.column.type != .varchar || source.column.metadata % 2 == 0
    }

    func convertString(_ value: inout [UInt8]) -> Misfit? {
        if target.charset == .binary { return convertToBytes(&value) }
        if source.charset == .unknown { return convertUnknown(&value) }
        if source.charset == .binary {
            // MariaDB logs its addresses as BINARY, and converts them to their text.
            if isMariaDB, source.isFixed, value.count == 4 || value.count == 16 { return .rule }
            // The server reads the bytes in the new charset.
            text.removeAll()
            let isValid = value.withUnsafeBytes { targetDecoder.convert($0, into: &text) }
            let hasOnlyBMP = target.charset == .utf8mb3 || target.charset == .ucs2
            guard isValid, !hasOnlyBMP || !text.unsafeBytes.contains(where: { $0 >= 0xf0 }) else { return characterMisfit }
            return fit(&value)
        }
        if target.charset.readsBytes(of: source.charset), target.charset != .sjis || source.charset == .sjis { return fit(&value) }
        return decodeText(of: value) ?? encodeText(into: &value)
    }

    /// Text keeps its bytes in a binary column, whatever its charset was.
    private func convertToBytes(_ value: inout [UInt8]) -> Misfit? {
        if source.isFixed, source.charset != .binary, value.count < source.column.metadata {
            // It may have been BINARY, whose zeros are not in the event.
            if source.charset == .unknown, !target.isFixed || target.maxBytes < source.column.metadata { return .oldCharset }
            // If both types have the same size, MySQL 9 keeps the spaces of CHAR, and other servers store zeros.
            if source.charset != .unknown, target.isFixed, target.maxBytes == source.column.metadata { return .rule }
        }
        return fit(&value)
    }

    private func convertUnknown(_ value: inout [UInt8]) -> Misfit? {
        // It may have been BINARY, whose zeros are not in the event. CONVERT TO CHARACTER SET does not make text of that.
        if source.isFixed, value.count < source.column.metadata, declared != nil { return .oldCharset }
        let isPlain = value.allSatisfy { byte in
            switch byte {
            // swe7 has letters here.
            case 0x40, 0x5b...0x5e, 0x60, 0x7b...0x7e: false
            default: (0x20...0x7e).contains(byte) || byte == 9 || byte == 10 || byte == 13
            }
        }
        guard isPlain else { return .oldCharset }
        text.removeAll()
        text.append(contentsOf: value)
        return encodeText(into: &value)
    }

    /// Sets ``text`` to a string in UTF-8.
    func decodeText(of value: [UInt8]) -> Misfit? {
        if source.charset == .unknown { return .oldCharset }
        text.removeAll()
        return value.withUnsafeBytes { sourceDecoder.convert($0, into: &text) } ? nil : .rule
    }

    /// Makes a string from ``text``.
    func encodeText(into value: inout [UInt8]) -> Misfit? {
        guard encoder.encode(text.unsafeBytes, into: &value) else { return encoder.isComplete ? characterMisfit : .rule }
        return fit(&value)
    }

    private var characterMisfit: Misfit { target.isCharsetOpen ? .newType : .value }

    /// Checks the length of a string in the new charset. BINARY is padded, and CHAR loses the spaces at its end.
    func fit(_ value: inout [UInt8]) -> Misfit? {
        if target.isFixed, target.charset == .binary {
            if value.count < target.maxBytes { value.append(contentsOf: repeatElement(0, count: target.maxBytes - value.count)) }
        } else if target.isFixed, !value.isEmpty {
            let space = target.charset.comma.map { $0 == 0 ? $0 : UInt8(ascii: " ") }
            while value.suffix(space.count).elementsEqual(space) { value.removeLast(space.count) }
        }
        guard value.count <= target.maxBytes else { return .value }
        guard value.count > target.maxCharacters else { return nil }
        text.removeAll()
        guard value.withUnsafeBytes({ targetDecoder.convert($0, into: &text) }) else { return .rule }
        return text.unsafeBytes.count { $0 & 0xc0 != 0x80 } <= target.maxCharacters ? nil : .value
    }
}
