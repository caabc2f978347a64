import Common

/// Finds the few statements that ``PasswordMask`` must read. This runs for every statement, and copies nothing.
///
/// Four bytes are compared at a time, as one number. The bit 0x20 is set in each byte, which puts letters in lower case.
enum SecretSearch {
    /// Whether a statement may have a secret, unless its default database is ``AccountTables/database``.
    static func mayHaveSecret(_ text: RawSpan) -> Bool {
        text.withUnsafeBytes { bytes in
            let start = statementStart(in: bytes)
            guard bytes.count - start >= 4 else { return false }
            switch bytes.loadUnaligned(fromByteOffset: start, as: UInt32.self).bigEndian | 0x2020_2020 {
            // The "inse" of INSERT, "upda", "dele" and "repl".
            case 0x696e_7365, 0x7570_6461, 0x6465_6c65, 0x7265_706c: return mayNameAccountTable(bytes, from: start)
            default: return hasKeyword(text) || mayNameAccountTable(bytes, from: start)
            }
        }
    }

    /// Whether a text has a part of a word that comes before a secret.
    static func hasKeyword(_ text: RawSpan) -> Bool {
        var window: UInt32 = 0
        for offset in 0..<text.byteCount {
            window = window << 8 | UInt32(text.byte(at: offset) | 0x20)
            switch window {
            // The "tifi" of IDENTIFIED, the "sswo" of PASSWORD, the "nnec" of CONNECTION, the "ysql" of `mysql.user`, and "pwd=".
            case 0x7469_6669, 0x7373_776f, 0x6e6e_6563, 0x7973_716c, 0x7077_643d: return true
            // "://"
            default: if window & 0xff_ffff == 0x3a_2f2f { return true }
            }
        }
        return false
    }

    /// Whether the text before the first string may name one of the ``AccountTables``. The values of a large INSERT are not searched.
    private static func mayNameAccountTable(_ bytes: UnsafeRawBufferPointer, from start: Int) -> Bool {
        var window: UInt32 = 0
        for offset in start..<bytes.count {
            guard bytes[offset] != UInt8(ascii: "'") else { return false }
            window = window << 8 | UInt32(bytes[offset] | 0x20)
            switch window {
            // The "ysql" of `mysql.user`, and the "priv" of `global_priv`.
            case 0x7973_716c, 0x7072_6976: return true
            // "user". MariaDB does not log the default database with the statement of rows.
            case 0x7573_6572: if offset + 1 < bytes.count, !bytes[offset + 1].isIdentifier { return true }
            default: break
            }
        }
        return false
    }

    /// The offset after the white space and the `/* … */` comments at the beginning. A version comment belongs to the statement.
    private static func statementStart(in bytes: UnsafeRawBufferPointer) -> Int {
        var offset = 0
        func byte(_ distance: Int) -> UInt8 { offset + distance < bytes.count ? bytes[offset + distance] : 0 }
        while true {
            while byte(0).isSQLSpace { offset += 1 }
            guard byte(0) == UInt8(ascii: "/"), byte(1) == UInt8(ascii: "*"), byte(2) != UInt8(ascii: "!"), byte(3) != UInt8(ascii: "!")
            else { return offset }
            offset += 2
            while offset < bytes.count, byte(0) != UInt8(ascii: "*") || byte(1) != UInt8(ascii: "/") { offset += 1 }
            offset = min(offset + 2, bytes.count)
        }
    }
}
