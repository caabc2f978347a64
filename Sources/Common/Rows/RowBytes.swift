/// The bytes of rows as plain memory. It finds where images end, and has no references, so that it costs nothing to make.
struct RowBytes {
    let start: UnsafeRawPointer
    /// The offset after the last row.
    let end: Int

    /// An image goes past ``RowBytes/end``.
    struct Overrun: Error {
        let offset: Int
    }

    /// The end of the image that begins at `position`.
    @inline(__always)
    func end(of image: RowPlan.Image, at position: Int) throws(Overrun) -> Int {
        var at = position + image.nullByteCount
        guard at <= end else { throw Overrun(offset: position) }
        if hasNull(image, at: position) {
            let layouts = image.layouts
            for index in 0..<image.columns.count where !bit(index, from: position) {
                let layout = Int(layouts[index])
                if layout < 0 { try passLength(at: &at, byteCount: 0 &- layout) } else { at &+= layout }
                guard at <= end else { throw Overrun(offset: position) }
            }
        } else {
            for index in 0..<image.steps.count {
                let step = image.steps[index]
                at &+= step.byteCount
                if step.lengthByteCount > 0 { try passLength(at: &at, byteCount: step.lengthByteCount) }
                guard at <= end else { throw Overrun(offset: position) }
            }
        }
        return at
    }

    /// Moves past a length and the bytes that it counts. The result may be beyond the end of the event; the caller checks that.
    @inline(__always)
    private func passLength(at offset: inout Int, byteCount: Int) throws(Overrun) {
        guard byteCount <= end &- offset else { throw Overrun(offset: offset) }
        offset &+= byteCount &+ length(at: offset, byteCount: byteCount)
    }

    /// Whether an image has a NULL, according to the bitmap at `offset`. The unused bits of the bitmap's last byte have no meaning.
    @inline(__always)
    func hasNull(_ image: RowPlan.Image, at offset: Int) -> Bool {
        let last = image.nullByteCount - 1
        guard last >= 0 else { return false }
        for index in 0..<last where start.load(fromByteOffset: offset + index, as: UInt8.self) != 0 { return true }
        return start.load(fromByteOffset: offset + last, as: UInt8.self) & image.lastNullBits != 0
    }

    /// A bit of the bitmap at `offset`.
    @inline(__always)
    func bit(_ index: Int, from offset: Int) -> Bool {
        start.load(fromByteOffset: offset &+ index >> 3, as: UInt8.self) >> UInt8(truncatingIfNeeded: index & 7) & 1 == 1
    }

    /// The length at `offset`, which takes 1 to 4 bytes.
    @inline(__always)
    func length(at offset: Int, byteCount: Int) -> Int {
        switch byteCount {
        case 1: Int(start.load(fromByteOffset: offset, as: UInt8.self))
        case 2: Int(UInt16(littleEndian: start.loadUnaligned(fromByteOffset: offset, as: UInt16.self)))
        default: Int(truncatingIfNeeded: littleEndian(start + offset, below8: byteCount))
        }
    }
}

extension RowPlan {
    /// Checks whether the rows of an event are exactly one row. Most events have only one, and this takes less time than making a
    /// ``RowReader``.
    ///
    /// - Parameter rows: The bytes at ``RowsEvent/rows``.
    /// - Returns: The number of bytes of the before image, after which the after image begins. Nil if the rows need a ``RowReader``: there
    ///   are several or none, they are damaged, or their values must be read.
    package func splitOnlyRow(_ rows: RawSpan, _ action: RowsEvent.Action) -> Int? {
        guard !mayLackDigits, action != .partialUpdate, rows.byteCount > 0, let start = rows.withUnsafeBytes({ $0.baseAddress }) else {
            return nil
        }
        let raw = RowBytes(start: start, end: rows.byteCount)
        do {
            let middle = action == .insert ? 0 : try raw.end(of: before, at: 0)
            let end = action == .delete ? middle : try raw.end(of: after, at: middle)
            return end == raw.end ? middle : nil
        } catch { return nil }
    }
}
