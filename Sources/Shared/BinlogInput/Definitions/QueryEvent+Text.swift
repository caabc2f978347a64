import Common

extension QueryEvent {
    /// A QUERY event without a time and a checksum, for a statement that is not from a binlog.
    ///
    /// - Parameter database: the default database; empty for none.
    static func bytes(of statement: String, in database: String) -> [UInt8] {
        // The only status variable, Q_CHARSET_CODE, names utf8mb4.
        let status: [UInt8] = [4, 45, 0, 45, 0, 45, 0]
        let name = Array(database.utf8.prefix(Int(UInt8.max)))
        var body = [UInt8](repeating: 0, count: 8) + [UInt8(name.count), 0, 0]
        body.append(littleEndian: UInt16(status.count))
        body += status + name + [0] + Array(statement.utf8)
        var event: [UInt8] = [0, 0, 0, 0, EventType.query.rawValue, 0, 0, 0, 0]
        event.append(littleEndian: UInt32(EventHeader.byteCount + body.count))
        return event + [UInt8](repeating: 0, count: EventHeader.byteCount - event.count) + body
    }
}
