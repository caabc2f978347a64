import Common

extension TableName {
    /// Reads the name in a TABLE_MAP event, without its columns.
    ///
    /// - Parameter event: at least up to the end of the table's name.
    /// - Throws: ``CodecError`` if it ends before that.
    package init(inTableMap event: RawSpan, _ format: FormatDescriptionEvent?) throws(CodecError) {
        var reader = ByteReader(event)
        // The id is followed by two bytes of flags, and each name by a zero.
        try reader.skip(EventHeader.byteCount + (format?.postHeaderLength(of: .tableMap) == 6 ? 4 : 6) + 2)
        self.init(database: "", table: "")
        for isDatabase in [true, false] {
            let count = Int(try reader.uint8())
            let start = reader.offset
            try reader.skip(count + 1)
            let name = event.extracting(start..<start + count).string
            if isDatabase { database = name } else { table = name }
        }
    }
}
