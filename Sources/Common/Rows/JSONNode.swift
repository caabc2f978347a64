/// A JSON value to which changes are applied. Only the arrays and objects around a change are decoded. All other values stay in the original
/// binary JSON, which must outlive the node, and are copied once, into the new document.
enum JSONNode {
    case stored(JSONB.Value)
    case changed(JSONContainer)

    /// Returns the array or object; throws `misfit` for a scalar.
    func container(else misfit: @autoclosure () -> CodecError) throws(CodecError) -> JSONContainer {
        switch self {
        case .changed(let container): return container
        case .stored(let value):
            guard value.isContainer else { throw misfit() }
            return JSONContainer(try JSONB.Container(value))
        }
    }

    /// Appends the value without its type, in the format that a server would choose: arrays and objects in the small format if they fit.
    ///
    /// - Parameters:
    ///   - isInSmall: Whether the container around the value has the small format. Such a container cannot hold a value in the large format, so
    ///     that format is not tried. If every nested container tried both formats, the time would double with each level.
    ///   - end: The most bytes that the sink may have afterwards. Without this limit, stored values that overlap could make a document much
    ///     larger than the ones that it is made from.
    /// - Returns: The type; nil if the value does not fit into the format of its container.
    func append(to sink: inout ByteSink, isInSmall: Bool, before end: Int) throws(CodecError) -> UInt8? {
        switch self {
        case .stored(let value):
            let bytes = try value.ownBytes()
            if isInSmall, bytes.count > UInt16.max || value.isContainer && value.isLarge { return nil }
            try sink.append(bytes, before: end)
            return value.type
        case .changed(let container):
            if try container.append(to: &sink, isLarge: false, before: end) {
                return container.isObject ? JSONB.smallObject : JSONB.smallArray
            }
            if isInSmall { return nil }
            guard try container.append(to: &sink, isLarge: true, before: end) else {
                throw CodecError(.invalid, at: 0, "the JSON document exceeds the maximum size")
            }
            return container.isObject ? JSONB.largeObject : JSONB.largeArray
        }
    }
}

/// An array or an object in which some elements differ from the original binary JSON.
struct JSONContainer {
    /// Elements that follow each other.
    private enum Run {
        /// The elements of ``stored`` with these indices; at least one.
        case stored(Range<Int>)
        /// One new or changed element, with its key if it is a member of an object.
        case changed(key: [UInt8], JSONNode)

        var count: Int { if case .stored(let elements) = self { elements.count } else { 1 } }
    }

    /// The place of an element, or the place after the last element.
    struct Place {
        fileprivate var run: Int
        fileprivate var offset = 0
    }

    private let stored: JSONB.Container
    private var runs: [Run]

    init(_ stored: JSONB.Container) {
        self.stored = stored
        runs = stored.count > 0 ? [.stored(0..<stored.count)] : []
    }

    var isObject: Bool { stored.isObject }
    /// Finding or inserting an element takes time in proportion to this number.
    var runCount: Int { runs.count }

    // MARK: - Elements

    /// The place of an element of an array; nil if the array has fewer elements.
    func place(of index: Int) -> Place? {
        var left = index
        for (run, elements) in runs.enumerated() {
            if left < elements.count { return Place(run: run, offset: left) }
            left -= elements.count
        }
        return nil
    }

    /// The place after the last element.
    var end: Place { Place(run: runs.count) }

    /// The place of the member with a key. If there is no such member, the place where it would be inserted.
    func place(of key: [UInt8]) throws(CodecError) -> (place: Place, isThere: Bool) {
        for (run, elements) in runs.enumerated() {
            switch elements {
            case .changed(let other, _):
                if !Self.precedes(other, key) { return (Place(run: run), other == key) }
            case .stored(let range):
                if Self.precedes(try stored.key(range.upperBound - 1), key) { continue }
                var (low, high) = (range.lowerBound, range.upperBound - 1)
                while low < high {
                    let middle = (low + high) / 2
                    if Self.precedes(try stored.key(middle), key) { low = middle + 1 } else { high = middle }
                }
                return (Place(run: run, offset: low - range.lowerBound), try stored.key(low).elementsEqual(key))
            }
        }
        return (end, false)
    }

    /// Members are sorted as MySQL sorts them: shorter keys first, then by their bytes.
    private static func precedes(_ key: some Collection<UInt8>, _ other: [UInt8]) -> Bool {
        key.count < other.count || key.count == other.count && key.lexicographicallyPrecedes(other)
    }

    /// Inserts an element before the one at `place`.
    mutating func insert(_ node: JSONNode, key: [UInt8], at place: Place) { runs.insert(.changed(key: key, node), at: divide(at: place)) }

    mutating func remove(at place: Place) { runs.remove(at: isolate(place)) }

    /// Changes an element. If `body` throws, the container must not be used any more.
    mutating func update(at place: Place, _ body: (inout JSONNode) throws(CodecError) -> Void) throws(CodecError) {
        let run = isolate(place)
        let key: [UInt8]
        var node: JSONNode
        switch runs[run] {
        case .changed(let itsKey, let itself): (key, node) = (itsKey, itself)
        case .stored(let range):
            key = isObject ? [UInt8](try stored.key(range.lowerBound)) : []
            node = .stored(try stored.value(range.lowerBound))
        }
        // Removes the second reference to the node's content. Otherwise a change would copy the content.
        runs[run] = .stored(0..<0)
        try body(&node)
        runs[run] = .changed(key: key, node)
    }

    /// Splits a run so that a run begins at a place; returns the index of that run.
    private mutating func divide(at place: Place) -> Int {
        guard place.offset > 0, case .stored(let range) = runs[place.run] else { return place.run }
        let middle = range.lowerBound + place.offset
        runs[place.run] = .stored(range.lowerBound..<middle)
        runs.insert(.stored(middle..<range.upperBound), at: place.run + 1)
        return place.run + 1
    }

    /// Makes an element a run of its own; returns the index of that run.
    private mutating func isolate(_ place: Place) -> Int {
        let run = divide(at: place)
        if case .stored(let range) = runs[run], range.count > 1 {
            runs[run] = .stored(range.lowerBound..<range.lowerBound + 1)
            runs.insert(.stored(range.lowerBound + 1..<range.upperBound), at: run + 1)
        }
        return run
    }

    private func forEachKey(_ body: (UnsafeRawBufferPointer) throws(CodecError) -> Void) throws(CodecError) {
        for run in runs {
            switch run {
            case .changed(let key, _): try key.span.bytes.withUnsafeBytes { bytes throws(CodecError) in try body(bytes) }
            case .stored(let range): for index in range { try body(try stored.key(index)) }
            }
        }
    }

    private func forEachValue(_ body: (JSONNode) throws(CodecError) -> Bool) throws(CodecError) -> Bool {
        for run in runs {
            switch run {
            case .changed(_, let node): guard try body(node) else { return false }
            case .stored(let range): for index in range { guard try body(.stored(try stored.value(index))) else { return false } }
            }
        }
        return true
    }

    // MARK: - Binary JSON

    /// - Returns: False if a count or an offset is too large for the format. Nothing is appended then.
    fileprivate func append(to sink: inout ByteSink, isLarge: Bool, before end: Int) throws(CodecError) -> Bool {
        let width = isLarge ? 4 : 2
        let limit = isLarge ? Int(UInt32.max) : Int(UInt16.max)
        let start = sink.count
        let count = runs.reduce(0) { $0 + $1.count }
        let keyEntryBytes = isObject ? width + 2 : 0
        let headBytes = 2 * width + count * (keyEntryBytes + width + 1)
        guard headBytes <= limit else { return false }
        sink.append(zeros: headBytes)
        sink.overwrite(start, with: count, byteCount: width)
        var entry = start + 2 * width
        if isObject {
            try forEachKey { key throws(CodecError) in
                sink.overwrite(entry, with: sink.count - start, byteCount: width)
                sink.overwrite(entry + width, with: key.count, byteCount: 2)
                try sink.append(key, before: end)
                entry += keyEntryBytes
            }
        }
        let isWhole = try forEachValue { node throws(CodecError) in
            defer { entry += width + 1 }
            if case .stored(let value) = node, JSONB.isInline(value.type, inLarge: isLarge) {
                let bytes = try value.ownBytes()
                sink.overwrite(entry..<entry + 1 + bytes.count) { target in
                    target[0] = value.type
                    UnsafeMutableRawBufferPointer(rebasing: target[1...]).copyMemory(from: bytes)
                }
                return true
            }
            let offset = sink.count - start
            guard offset <= limit, let type = try node.append(to: &sink, isInSmall: !isLarge, before: end) else { return false }
            sink.overwrite(entry..<entry + 1) { $0[0] = type }
            sink.overwrite(entry + 1, with: offset, byteCount: width)
            return true
        }
        guard isWhole, sink.count - start <= limit else {
            sink.truncate(to: start)
            return false
        }
        sink.overwrite(start + width, with: sink.count - start, byteCount: width)
        return true
    }
}

extension ByteSink {
    /// Appends bytes. Throws if the sink would then have more than `end` bytes.
    fileprivate mutating func append(_ bytes: UnsafeRawBufferPointer, before end: Int) throws(CodecError) {
        guard bytes.count <= end - count else { throw CodecError(.invalid, at: 0, "corrupt binary JSON: values overlap") }
        append(bytes)
    }

    fileprivate mutating func append(zeros count: Int) {
        _ = append(capacity: count) { space in
            space.initializeMemory(as: UInt8.self, repeating: 0)
            return count
        }
    }
}
