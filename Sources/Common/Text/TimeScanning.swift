/// Takes the parts of dates and times from the beginning of a text. After a nil, the place in the text is not defined.
extension Slice<UnsafeRawBufferPointer> {
    /// Takes an ASCII character if it is the next one.
    @inlinable
    package mutating func take(_ mark: Unicode.Scalar) -> Bool {
        guard first == UInt8(ascii: mark) else { return false }
        removeFirst()
        return true
    }

    /// Takes as many digits as there are and as are allowed, at most 18. Nil if there are too few.
    @inlinable
    package mutating func takeNumber(_ digits: ClosedRange<Int>) -> Int? {
        var (value, count) = (0, 0)
        while count < digits.upperBound, let byte = first, case let digit = byte &- UInt8(ascii: "0"), digit < 10 {
            value = value * 10 + Int(digit)
            count += 1
            removeFirst()
        }
        return count < digits.lowerBound ? nil : value
    }

    /// Takes three numbers with a mark between them, as in `2026-11-21` and `12:34:56`.
    ///
    /// - Parameters:
    ///   - digits: of the first number.
    ///   - later: the digits of each of the other two.
    @inlinable
    package mutating func takeNumbers(_ digits: ClosedRange<Int>, _ mark: Unicode.Scalar, _ later: ClosedRange<Int>) -> (Int, Int, Int)? {
        guard let one = takeNumber(digits), take(mark), let two = takeNumber(later), take(mark), let three = takeNumber(later) else {
            return nil
        }
        return (one, two, three)
    }

    /// Takes a point and one to six digits, and returns them in microseconds. 0 if there is no point; nil if no digit follows it.
    @inlinable
    package mutating func takeFraction() -> Int? {
        guard take(".") else { return 0 }
        let start = startIndex
        guard let fraction = takeNumber(1...6) else { return nil }
        return (startIndex - start..<6).reduce(fraction) { value, _ in value * 10 }
    }
}
