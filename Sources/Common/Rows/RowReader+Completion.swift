extension RowReader {
    /// Appends the current row's after image with all columns of the before image. If the after image leaves out a column, the value of the
    /// before image is used. Changes to JSON values are applied.
    ///
    /// - Throws: `invalid` if the after image has a column that the before image does not have, or a change does not fit the JSON.
    public func appendCompletedAfter(to sink: inout ByteSink) throws(CodecError) {
        let old = beforeImage
        let new = afterImage
        let firstByte = sink.count
        let nullByteCount = (old.count + 7) / 8
        for _ in 0..<nullByteCount { sink.append(0) }
        var next = 0
        for index in 0..<old.count {
            let column = old.columns + index
            let isChanged = next < new.count && new.columns[next].index == column.pointee.index
            let slot = isChanged ? new.slots[next] : old.slots[index]
            if slot.isNull {
                sink.setBit(index, from: firstByte)
            } else {
                let prefix = max(0, -Int(column.pointee.layout))
                if isChanged, slot.isPartial {
                    let start = sink.count + prefix
                    for _ in 0..<prefix { sink.append(0) }
                    try after(next).appendWholeJSON(to: &sink)
                    sink.overwrite(start - prefix, with: sink.count - start, byteCount: prefix)
                } else {
                    let image = isChanged ? new : old
                    sink.append(UnsafeRawBufferPointer(start: image.start + Int(slot.start) - prefix, count: Int(slot.count) + prefix))
                }
            }
            if isChanged { next += 1 }
        }
        guard next == new.count else {
            throw CodecError(
                .invalid, at: afterRange.lowerBound,
                "column \(new.columns[next].index + 1) of `\(plan.table.database)`.`\(plan.table.table)` is only in the after image")
        }
    }
}
