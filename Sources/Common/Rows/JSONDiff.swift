/// A change to a JSON value. A PARTIAL_UPDATE_ROWS event can have a list of changes instead of the whole new value.
///
/// Source: `json_diff.h` and `json_diff.cc` in MySQL. A change has an operation, a path and a value, in this order; a removal has no value.
struct JSONDiff {
    enum Operation: UInt8 {
        case replace, insert, remove
    }

    let operation: Operation
    /// The path as SQL writes it.
    let path: String
    let legs: [JSONPath.Leg]
    /// The new value as binary JSON, which points into the event's bytes; empty for a removal.
    let value: UnsafeRawBufferPointer

    /// Reads the changes in their order. Their values point into `bytes`.
    static func decode(_ bytes: UnsafeRawBufferPointer) throws(CodecError) -> [JSONDiff] {
        var reader = ByteReader(_overrideLifetime(RawSpan(_unsafeBytes: bytes), borrowing: bytes))
        var diffs: [JSONDiff] = []
        while !reader.isAtEnd {
            guard let operation = Operation(rawValue: try reader.uint8()) else {
                throw CodecError(.invalid, at: reader.offset - 1, "unknown operation in a partial JSON update")
            }
            let path = try next(&reader, of: bytes)
            let value = operation == .remove ? UnsafeRawBufferPointer(start: nil, count: 0) : try next(&reader, of: bytes)
            diffs.append(
                JSONDiff(
                    operation: operation, path: String(decoding: path, as: UTF8.self), legs: try JSONPath(parsing: path).legs, value: value)
            )
        }
        return diffs
    }

    /// Reads a length and returns the bytes that it counts.
    private static func next(
        _ reader: inout ByteReader, of bytes: UnsafeRawBufferPointer
    ) throws(CodecError) -> UnsafeRawBufferPointer {
        let count = try reader.lengthEncodedBytes().byteCount
        return UnsafeRawBufferPointer(rebasing: bytes[reader.offset - count..<reader.offset])
    }

    /// Limits the time for damaged input. For each container on its path, a change takes as many steps as the container has runs
    /// (``JSONContainer/runCount``). All changes together may take `maxStepsPerByte` steps for each byte of the changes and the document, or
    /// `minSteps` if that is more. Servers stay far below this: they write the whole value if there are many changes.
    private static let maxStepsPerByte = 64
    private static let minSteps = 1 << 20
    /// Limits the size of the new document, in multiples of the bytes of the old one and the changes. The large format takes less than twice the
    /// bytes of the small one.
    private static let maxGrowth = 2
    private static let minGrowthBytes = 1 << 10

    /// Applies the changes to `document` and appends the new binary JSON.
    ///
    /// - Throws: `invalid` if the changes do not fit the document, or take more steps than the limit.
    static func apply(
        _ bytes: UnsafeRawBufferPointer, to document: UnsafeRawBufferPointer, into sink: inout ByteSink
    ) throws(CodecError) {
        var root = JSONNode.stored(JSONB.Value(document: document))
        let byteCount = bytes.count + document.count
        var steps = max(minSteps, maxStepsPerByte * byteCount)
        for diff in try decode(bytes) {
            let value = diff.operation == .remove ? nil : JSONNode.stored(JSONB.Value(document: diff.value))
            try diff.apply(value, to: &root, leg: 0, &steps)
        }
        let start = sink.count
        sink.append(0 as UInt8)
        let type = try root.append(to: &sink, isInSmall: false, before: start + maxGrowth * byteCount + minGrowthBytes)
        // The type is nil only inside a container of the small format.
        sink.overwrite(start..<start + 1) { $0[0] = type ?? 0 }
    }

    private var misfit: CodecError { CodecError(.invalid, at: 0, "a partial JSON update refers to the missing path \(path)") }

    private func apply(_ value: JSONNode?, to node: inout JSONNode, leg: Int, _ steps: inout Int) throws(CodecError) {
        guard leg < legs.count else {
            guard operation == .replace, let value else { throw misfit }
            node = value
            return
        }
        var container = try node.container(else: misfit)
        // Removes the second reference to the elements. Otherwise a change would copy them.
        node = .stored(JSONB.Value(document: UnsafeRawBufferPointer(start: nil, count: 0)))
        steps -= container.runCount
        if steps < 0 { throw CodecError(.invalid, at: 0, "a partial JSON update is too complex to apply") }
        var key: [UInt8] = []
        var place: JSONContainer.Place?
        switch legs[leg] {
        case .element(let index):
            if container.isObject { throw misfit }
            place = container.place(of: index)
        case .member(let name):
            guard container.isObject else { throw misfit }
            key = name
            let found = try container.place(of: name)
            let isLast = leg == legs.count - 1
            guard found.isThere != (isLast && operation == .insert) else { throw misfit }
            place = found.place
        }
        if leg == legs.count - 1, operation == .insert, let value {
            // An element that is inserted after the end becomes the last one.
            container.insert(value, key: key, at: place ?? container.end)
        } else {
            guard let place else { throw misfit }
            if leg == legs.count - 1, operation == .remove {
                container.remove(at: place)
            } else {
                try container.update(at: place) { element throws(CodecError) in try apply(value, to: &element, leg: leg + 1, &steps) }
            }
        }
        node = .changed(container)
    }
}
