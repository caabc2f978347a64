import MySQLWire
import Testing

@testable import NodeServing

/// SHOW STATUS has the connection's own values, as in MySQL 9.7.4.
@Suite struct SessionStatusTests {
    private static let head = "Variable_name, Value | "

    @Test(
        arguments: [
            (nil, "Compression, OFF | Compression_algorithm,  | Compression_level, 0"),
            (PacketCompression(.zlib), "Compression, ON | Compression_algorithm, zlib | Compression_level, 6"),
            (PacketCompression(.zstd, zstdLevel: 9), "Compression, ON | Compression_algorithm, zstd | Compression_level, 9"),
        ] as [(PacketCompression?, String)])
    func `the session's status shows whether and how its packets are compressed`(compression: PacketCompression?, rows: String) {
        var client = SQLFixture()
        client.facts.connection.compression = compression
        #expect(client.ask("SHOW STATUS LIKE 'Compression%'") == Self.head + rows)
        #expect(client.ask("SHOW GLOBAL STATUS LIKE 'Compression%'") == "Variable_name, Value")
    }

    @Test func `a server from before zstd only shows whether packets are compressed`() {
        var client = SQLFixture(version: "5.7.44")
        client.facts.connection.compression = PacketCompression(.zlib)
        #expect(client.ask("SHOW SESSION STATUS LIKE 'Compression%'") == Self.head + "Compression, ON")
    }
}
