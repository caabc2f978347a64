import Common

/// The selection without a name has its fields among those of the record. Level 6 stored only that one.
extension DrillRecord {
    private enum Tag {
        static let passed: UInt16 = 1, failed: UInt16 = 2, every: UInt16 = 3, heldSince: UInt16 = 4, window: UInt16 = 5
        static let maxAge: UInt16 = 6, earlier: UInt16 = 7, selection: UInt16 = 8, name: UInt16 = 9
    }

    /// The size in the log.
    package var encodedByteCount: Int { encoded().count }

    func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        Self.write(self[""], to: &writer)
        writer.field(Tag.heldSince, heldSince)
        for selection in selections where !selection.name.isEmpty {
            var inner = TaggedFieldWriter()
            inner.field(Tag.name, selection.name)
            Self.write(selection, to: &inner)
            writer.field(Tag.selection, inner.bytes)
        }
        return writer.bytes
    }

    init(decoding bytes: RawSpan) throws(CodecError) {
        self.init()
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.heldSince: heldSince = try fields.integer(value)
            case Tag.selection:
                let selection = try Self.selection(decoding: value)
                self[selection.name] = selection
            default: try Self.read(value, of: fields, into: &self[""])
            }
        }
    }

    private static func write(_ selection: Selection, to writer: inout TaggedFieldWriter) {
        if let passed = selection.passed { writer.field(Tag.passed, passed.encoded()) }
        if let failed = selection.failed { writer.field(Tag.failed, failed.encoded()) }
        writer.field(Tag.every, selection.everySeconds)
        writer.field(Tag.window, selection.windowSeconds)
        writer.field(Tag.maxAge, selection.maxAgeSeconds)
        for earlier in selection.earlier { writer.field(Tag.earlier, earlier.encoded()) }
    }

    private static func selection(decoding bytes: RawSpan) throws(CodecError) -> Selection {
        var fields = TaggedFieldReader(bytes)
        guard let name = try fields.next()?.string, fields.tag == Tag.name else {
            throw CodecError(.invalid, at: 0, "a restore drill record does not start with the name of its selection")
        }
        var selection = Selection(name: name)
        while let value = try fields.next() { try read(value, of: fields, into: &selection) }
        return selection
    }

    private static func read(_ value: RawSpan, of fields: borrowing TaggedFieldReader, into selection: inout Selection) throws(CodecError) {
        switch fields.tag {
        case Tag.passed: selection.passed = try Passed(decoding: value)
        case Tag.failed: selection.failed = try Failed(decoding: value)
        case Tag.every: selection.everySeconds = try fields.integer(value)
        case Tag.window: selection.windowSeconds = try fields.integer(value)
        case Tag.maxAge: selection.maxAgeSeconds = try fields.integer(value)
        case Tag.earlier: selection.earlier.append(try Selection.Earlier(decoding: value))
        default: throw fields.unknownField()
        }
    }
}

extension DrillRecord.Passed {
    private enum Tag {
        static let time: UInt16 = 1, backup: UInt16 = 2, gtids: UInt16 = 3, backupTime: UInt16 = 4, seconds: UInt16 = 5
        static let compared: UInt16 = 6, excluded: UInt16 = 7
    }

    fileprivate func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.time, time)
        writer.field(Tag.backup, backup)
        writer.field(Tag.gtids, backupGTIDs.encoded())
        writer.field(Tag.backupTime, backupTime)
        writer.field(Tag.seconds, seconds)
        writer.field(Tag.compared, isCompared)
        if !excluded.isEmpty { writer.field(Tag.excluded, excluded) }
        return writer.bytes
    }

    fileprivate init(decoding bytes: RawSpan) throws(CodecError) {
        self.init(time: 0, backup: "", backupGTIDs: GTIDSet(), backupTime: nil, seconds: 0, isCompared: false)
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.time: time = try fields.integer(value)
            case Tag.backup: backup = value.string
            case Tag.gtids: backupGTIDs = try GTIDSet(decoding: value)
            case Tag.backupTime: backupTime = try fields.integer(value)
            case Tag.seconds: seconds = try fields.integer(value)
            case Tag.compared: isCompared = try fields.integer(value) != 0
            case Tag.excluded: excluded = value.string
            default: throw fields.unknownField()
            }
        }
    }
}

extension DrillRecord.Failed {
    private enum Tag {
        static let time: UInt16 = 1, backup: UInt16 = 2, reason: UInt16 = 3
    }

    fileprivate func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.time, time)
        writer.field(Tag.backup, backup)
        writer.field(Tag.reason, reason)
        return writer.bytes
    }

    fileprivate init(decoding bytes: RawSpan) throws(CodecError) {
        self.init(time: 0, backup: "", reason: "")
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.time: time = try fields.integer(value)
            case Tag.backup: backup = value.string
            case Tag.reason: reason = value.string
            default: throw fields.unknownField()
            }
        }
    }
}

extension DrillRecord.Selection.Earlier {
    private enum Tag {
        static let time: UInt16 = 1, backup: UInt16 = 2, lacking: UInt16 = 3
    }

    fileprivate func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.time, time)
        writer.field(Tag.backup, backup)
        writer.field(Tag.lacking, lacking.encoded())
        return writer.bytes
    }

    fileprivate init(decoding bytes: RawSpan) throws(CodecError) {
        self.init(backup: "", time: 0, lacking: GTIDSet())
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.time: time = try fields.integer(value)
            case Tag.backup: backup = value.string
            case Tag.lacking: lacking = try GTIDSet(decoding: value)
            default: throw fields.unknownField()
            }
        }
    }
}
