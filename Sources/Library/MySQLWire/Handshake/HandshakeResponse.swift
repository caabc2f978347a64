import Common

/// The client's answer to the greeting: its user, and a hash of the password and the nonce.
///
/// Formats: "Protocol::HandshakeResponse41" and "Protocol::SSLRequest" in the MySQL source documentation.
public struct HandshakeResponse: Hashable, Sendable {
    /// A row of `performance_schema.session_connect_attrs`.
    public struct Attribute: Hashable, Sendable {
        public var name: String
        public var value: String

        public init(name: String, value: String) {
            self.name = name
            self.value = value
        }
    }

    private static let fillerBytes = 23

    public var capabilities: CapabilityFlags
    public var maxPacketBytes: UInt32
    public var collation: UInt8
    public var user: String
    public var authResponse: [UInt8]
    /// Only sent if `capabilities` has `.connectWithDatabase`.
    public var database: String
    /// Only sent if `capabilities` has `.pluginAuth`.
    public var plugin: String
    /// Only sent if `capabilities` has `.connectAttributes`.
    public var attributes: [Attribute]
    /// Only sent if `capabilities` has `.zstdCompression`. 0 if it is missing.
    public var zstdLevel: UInt8

    public init(
        capabilities: CapabilityFlags, maxPacketBytes: UInt32, collation: UInt8, user: String, authResponse: [UInt8], database: String,
        plugin: String, attributes: [Attribute], zstdLevel: UInt8 = 0
    ) {
        self.capabilities = capabilities
        self.maxPacketBytes = maxPacketBytes
        self.collation = collation
        self.user = user
        self.authResponse = authResponse
        self.database = database
        self.plugin = plugin
        self.attributes = attributes
        self.zstdLevel = zstdLevel
    }

    /// - Throws: ``CodecError``, with `.unsupported` for a client that is older than MySQL 4.1.
    public init(decoding payload: RawSpan) throws(CodecError) {
        var reader = ByteReader(payload)
        let request = try SSLRequest(reading: &reader)
        capabilities = request.capabilities
        maxPacketBytes = request.maxPacketBytes
        collation = request.collation
        user = try reader.nullTerminated().string
        if capabilities.contains(.pluginAuthLengthEncoded) {
            authResponse = try reader.lengthEncodedBytes().array
        } else if capabilities.contains(.secureConnection) {
            authResponse = try reader.bytes(Int(try reader.uint8())).array
        } else {
            authResponse = try reader.nullTerminated().array
        }
        database = capabilities.contains(.connectWithDatabase) ? try reader.nullTerminated().string : ""
        plugin = capabilities.contains(.pluginAuth) ? try reader.nullTerminated().string : ""
        attributes = capabilities.contains(.connectAttributes) ? try Self.attributes(try reader.lengthEncodedBytes()) : []
        zstdLevel = capabilities.contains(.zstdCompression) && !reader.isAtEnd ? try reader.uint8() : 0
    }

    private static func attributes(_ bytes: RawSpan) throws(CodecError) -> [Attribute] {
        var reader = ByteReader(bytes)
        var attributes: [Attribute] = []
        while !reader.isAtEnd {
            let name = try reader.lengthEncodedBytes().string
            attributes.append(Attribute(name: name, value: try reader.lengthEncodedBytes().string))
        }
        return attributes
    }

    /// The payload.
    ///
    /// - Precondition: without `.pluginAuthLengthEncoded` the authentication response has at most 255 bytes.
    public func encoded() -> [UInt8] {
        var output = SSLRequest(capabilities: capabilities, maxPacketBytes: maxPacketBytes, collation: collation).encoded()
        output.append(nullTerminatedText: user)
        if capabilities.contains(.pluginAuthLengthEncoded) {
            output.append(lengthEncoded: authResponse)
        } else if capabilities.contains(.secureConnection) {
            output.append(UInt8(authResponse.count))
            output.append(contentsOf: authResponse)
        } else {
            output.append(nullTerminated: authResponse)
        }
        if capabilities.contains(.connectWithDatabase) { output.append(nullTerminatedText: database) }
        if capabilities.contains(.pluginAuth) { output.append(nullTerminatedText: plugin) }
        if capabilities.contains(.connectAttributes) {
            var pairs: [UInt8] = []
            for attribute in attributes {
                pairs.append(lengthEncoded: attribute.name.utf8)
                pairs.append(lengthEncoded: attribute.value.utf8)
            }
            output.append(lengthEncoded: pairs)
        }
        if capabilities.contains(.zstdCompression) { output.append(zstdLevel) }
        return output
    }

    /// The client's request to begin TLS. It has the same format as the beginning of the response.
    public struct SSLRequest: Hashable, Sendable {
        /// Exactly this long; a response is longer.
        public static let byteCount = 4 + 4 + 1 + fillerBytes

        public var capabilities: CapabilityFlags
        public var maxPacketBytes: UInt32
        public var collation: UInt8

        public init(capabilities: CapabilityFlags, maxPacketBytes: UInt32, collation: UInt8) {
            self.capabilities = capabilities
            self.maxPacketBytes = maxPacketBytes
            self.collation = collation
        }

        /// - Throws: ``CodecError`` if the payload is not a TLS request, or if a login follows in it, which would be sent without encryption.
        public init(decoding payload: RawSpan) throws(CodecError) {
            var reader = ByteReader(payload)
            try self.init(reading: &reader)
            guard capabilities.contains(.ssl), reader.isAtEnd else {
                throw CodecError(.invalid, at: reader.offset, "a TLS request has \(payload.byteCount) bytes instead of \(Self.byteCount)")
            }
        }

        init(reading reader: inout ByteReader) throws(CodecError) {
            // Clients that are older than 4.1 have 16 bits of flags in this place.
            let low = try reader.uint16()
            guard CapabilityFlags(rawValue: UInt32(low)).contains(.protocol41) else {
                throw CodecError(.unsupported, at: 0, "the client uses the pre-4.1 MySQL protocol")
            }
            capabilities = CapabilityFlags(rawValue: UInt32(low) | UInt32(try reader.uint16()) << 16)
            maxPacketBytes = try reader.uint32()
            collation = try reader.uint8()
            try reader.skip(fillerBytes)
        }

        /// The payload.
        public func encoded() -> [UInt8] {
            var output: [UInt8] = []
            output.append(littleEndian: capabilities.rawValue)
            output.append(littleEndian: maxPacketBytes)
            output.append(collation)
            output.append(contentsOf: repeatElement(0, count: fillerBytes))
            return output
        }
    }
}
