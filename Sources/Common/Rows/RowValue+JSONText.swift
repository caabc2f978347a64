extension RowValue {
    /// Appends the text of a JSON value that is not NULL. Changes to the value in the before image are applied.
    ///
    /// - Throws: `invalid` if the bytes are not JSON; `unsupported` for changes to a value that the before image does not have.
    package func appendJSONText(to sink: inout ByteSink) throws(CodecError) {
        try withWholeJSON { document throws(CodecError) in try JSONBWriter.write(text: document, into: &sink) }
    }

    /// Whether it is a list of changes to a JSON value that the before image does not have.
    package var hasOnlyChanges: Bool { isPartial && base == nil }
}
