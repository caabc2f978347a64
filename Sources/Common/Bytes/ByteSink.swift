import Glibc

/// A growing buffer for output. Room is reserved once for many bytes, so that writing needs no check for each byte.
///
///     var sink = ByteSink()
///     sink.append("id=")
///     sink.append(decimal: 42 as UInt64)
///     try output.write(sink.bytes)
///     sink.removeAll()
///
/// It owns its memory and keeps it after ``removeAll()``, so that a loop allocates nothing after the buffer has reached its size. When a sink
/// with a ``drain`` is full, it passes its bytes to the drain. It grows only for bytes that it must hold at once.
public struct ByteSink: ~Copyable {
    @usableFromInline var base: UnsafeMutableRawPointer
    @usableFromInline var capacity: Int
    /// Bytes written so far.
    @inlinable public var count: Int { length }
    @usableFromInline var length = 0
    /// Receives the bytes of a full sink, which is empty afterwards. If this is nil, the sink grows.
    public var drain: ((RawSpan) -> Void)?
    /// Whether the drain must not be called, because the last bytes may still be removed with ``truncate(to:)``.
    private var isHeld = false
    /// Bytes that every sink has room for.
    @inlinable static var minCapacity: Int { 64 }

    /// - Parameter capacity: Bytes that the sink has room for at first; at least 64.
    public init(capacity: Int = 1 << 16) {
        self.capacity = max(capacity, Self.minCapacity)
        base = Self.allocate(self.capacity)
    }

    deinit { free(base) }

    /// What has been written, until the next write.
    public var bytes: RawSpan {
        @inlinable @_lifetime(borrow self) get {
            _overrideLifetime(RawSpan(_unsafeBytes: UnsafeRawBufferPointer(start: base, count: count)), borrowing: self)
        }
    }

    /// The same bytes for code that cannot borrow the sink while it uses them. They are valid until the next write.
    @inlinable
    public var unsafeBytes: UnsafeRawBufferPointer { UnsafeRawBufferPointer(start: base, count: count) }

    /// What has been written, as text.
    public var string: String { String(decoding: UnsafeRawBufferPointer(start: base, count: count), as: UTF8.self) }

    /// Removes all bytes and keeps the memory.
    @inlinable
    public mutating func removeAll() { length = 0 }

    /// Removes all bytes, and frees the memory above `capacity` bytes.
    public mutating func removeAll(keeping capacity: Int) {
        length = 0
        guard self.capacity > capacity else { return }
        free(base)
        self.capacity = max(capacity, Self.minCapacity)
        base = Self.allocate(self.capacity)
    }

    /// Runs `body`, which may write bytes and remove them again with ``truncate(to:)``. The drain is not called while it runs.
    mutating func hold<Result, Failure>(_ body: (inout ByteSink) throws(Failure) -> Result) throws(Failure) -> Result {
        let wasHeld = isHeld
        isHeld = true
        defer { isHeld = wasHeld }
        return try body(&self)
    }

    /// Removes all bytes after the first `newCount`; a larger count changes nothing.
    public mutating func truncate(to newCount: Int) { length = max(0, min(length, newCount)) }

    /// Overwrites bytes. The range must lie inside the bytes that were written since the last drain.
    @inlinable @inline(__always)
    public mutating func overwrite(_ range: Range<Int>, _ body: (UnsafeMutableRawBufferPointer) -> Void) {
        precondition(range.lowerBound >= 0 && range.upperBound <= length)
        body(UnsafeMutableRawBufferPointer(start: base + range.lowerBound, count: range.count))
    }

    /// Sets a bit of the bytes from `start` on. Bit 0 is the lowest bit of the first byte.
    mutating func setBit(_ index: Int, from start: Int) {
        overwrite(start + index / 8..<start + index / 8 + 1) { $0[0] |= 1 << UInt8(index % 8) }
    }

    /// Overwrites `byteCount` bytes from `offset` on with the low bytes of a number, the lowest first.
    mutating func overwrite(_ offset: Int, with value: Int, byteCount: Int) {
        overwrite(offset..<offset + byteCount) { bytes in
            for index in 0..<byteCount { bytes[index] = UInt8(truncatingIfNeeded: value >> (8 * index)) }
        }
    }

    /// Appends up to `byteCount` bytes that `body` writes; `body` returns how many it has written.
    @inlinable @inline(__always)
    public mutating func append<Failure>(
        capacity byteCount: Int, _ body: (UnsafeMutableRawBufferPointer) throws(Failure) -> Int
    ) throws(Failure) -> Int {
        let written = try body(UnsafeMutableRawBufferPointer(start: reserve(byteCount), count: byteCount))
        precondition(written >= 0 && written <= byteCount)
        length += written
        return written
    }

    /// Makes room for `byteCount` more bytes and returns a pointer to the first.
    @inlinable @inline(__always)
    mutating func reserve(_ byteCount: Int) -> UnsafeMutableRawPointer {
        if capacity - length < byteCount { grow(byteCount) }
        return base + length
    }

    /// Adds to the count the bytes that were written at the pointer from ``reserve(_:)``.
    @inlinable @inline(__always)
    mutating func advance(_ byteCount: Int) {
        length &+= byteCount
        assert(length <= capacity)
    }

    /// Lets the written bytes end at `end`, which lies inside the room from ``reserve(_:)``.
    @inline(__always)
    mutating func advance(to end: UnsafeMutableRawPointer) {
        length = end - base
        assert(length <= capacity)
    }

    @usableFromInline @inline(never)
    mutating func grow(_ byteCount: Int) {
        if let drain, !isHeld {
            drain(bytes)
            length = 0
            if byteCount <= capacity { return }
        }
        // realloc moves a large block by changing page tables, so there is never a second copy of it in memory.
        capacity = max(length + byteCount, capacity * 2)
        // Swift code cannot continue without memory. Code that reads input limits how much memory the input can ask for.
        guard let larger = realloc(base, capacity) else { fatalError("out of memory") }
        base = larger
    }

    private static func allocate(_ byteCount: Int) -> UnsafeMutableRawPointer {
        guard let new = malloc(byteCount) else { fatalError("out of memory") }
        return new
    }
}

extension ByteSink {
    @inlinable @inline(__always)
    public mutating func append(_ byte: UInt8) {
        reserve(1).storeBytes(of: byte, as: UInt8.self)
        advance(1)
    }

    /// Appends text that is known when the program is built.
    @inlinable @inline(__always)
    public mutating func append(_ text: StaticString) {
        let length = text.utf8CodeUnitCount
        reserve(length).copyMemory(from: text.utf8Start, byteCount: length)
        advance(length)
    }

    @inlinable
    public mutating func append(_ bytes: RawSpan) {
        bytes.withUnsafeBytes { append($0) }
    }

    @inlinable @inline(__always)
    package mutating func append(_ bytes: UnsafeRawBufferPointer) {
        guard let start = bytes.baseAddress else { return }
        reserve(bytes.count).copyMemory(from: start, byteCount: bytes.count)
        advance(bytes.count)
    }

    /// Appends `count` bytes. At least 16 bytes must be readable from `start` on, even if `count` is smaller.
    @inline(__always)
    mutating func append(padded start: UnsafeRawPointer, count: Int) {
        if count <= 16 {
            reserve(16).storeBytes(of: start.loadUnaligned(as: SIMD16<UInt8>.self), as: SIMD16<UInt8>.self)
        } else {
            reserve(count).copyMemory(from: start, byteCount: count)
        }
        advance(count)
    }

    /// Calls `body` for each part of `bytes`, so that long input does not reserve much memory at once.
    @inline(__always)
    mutating func inParts(_ bytes: UnsafeRawBufferPointer, _ body: (inout ByteSink, UnsafeRawBufferPointer) -> Void) {
        var start = 0
        while start < bytes.count {
            let end = min(bytes.count, start + Self.partBytes)
            body(&self, UnsafeRawBufferPointer(rebasing: bytes[start..<end]))
            start = end
        }
    }

    /// Bytes of a part.
    static let partBytes = 16 << 10

    /// Appends what another sink holds.
    @inlinable @inline(__always)
    public mutating func append(_ other: borrowing ByteSink) {
        guard other.length <= Self.minCapacity, capacity &- length >= Self.minCapacity else { return append(other.unsafeBytes) }
        // A copy of a fixed size needs no call.
        (base + length).copyMemory(from: other.base, byteCount: Self.minCapacity)
        advance(other.length)
    }

    public mutating func append(utf8 text: String) {
        var text = text
        text.withUTF8 { append(UnsafeRawBufferPointer($0)) }
    }

    @inlinable
    public mutating func append(contentsOf bytes: [UInt8]) {
        bytes.withUnsafeBytes { append($0) }
    }
}
