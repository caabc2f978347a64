/// How a connection compresses its packets after the login, if client and server have agreed on compression.
public struct PacketCompression: Hashable, Sendable {
    /// The raw values are MySQL's names.
    public enum Algorithm: String, Hashable, Sendable, CaseIterable {
        case zlib
        case zstd

        /// The flag by which a server offers it and a client asks for it.
        public var capability: CapabilityFlags { self == .zlib ? .compress : .zstdCompression }
    }

    /// The level for zlib. Client and server do not negotiate it. MySQL uses the same level.
    public static let zlibLevel: UInt8 = 6
    /// The level that MySQL's clients request by default.
    public static let defaultZstdLevel: UInt8 = 3
    /// The levels that a client may request.
    public static let zstdLevels: ClosedRange<UInt8> = 1...22

    public var algorithm: Algorithm
    public var level: UInt8

    public init(_ algorithm: Algorithm, zstdLevel: UInt8 = Self.defaultZstdLevel) {
        self.algorithm = algorithm
        level = algorithm == .zlib ? Self.zlibLevel : zstdLevel
    }

    /// The compression for the capabilities that both sides have set, or nil if packets are not compressed. If both compression flags are
    /// set, it is zlib, as in MySQL.
    init?(_ capabilities: CapabilityFlags, zstdLevel: UInt8) {
        guard let algorithm = Algorithm.allCases.first(where: { capabilities.contains($0.capability) }) else { return nil }
        self.init(algorithm, zstdLevel: zstdLevel)
    }
}
