// Binlog dumps for the programs that measure.
#pragma once
#include "connection.h"

enum { dump_non_block = 0x01, dump_through_gtid = 0x04 };
enum { write_rows_event = 30, event_header_bytes = 19, checksum_bytes = 4, largest_delay_event = 48 };

// Asks for all transactions by GTID. If the dump waits, it also has later ones. A server ends an older dump of the same server_id.
static void request_dump(struct connection *to, uint8_t server_id, bool waits) {
    query(to, "SET @master_binlog_checksum = 'CRC32', @source_binlog_checksum = 'CRC32'");
    uint8_t packet[packet_header_bytes + 31] = {0};
    uint8_t *part = packet + packet_header_bytes;
    part[0] = com_binlog_dump_gtid;
    part[1] = dump_through_gtid | (waits ? 0 : dump_non_block);
    part[3] = server_id;
    part[11] = 4; // position, after the length of an empty file name
    part[19] = 8; // bytes of the set, which only has its number of UUIDs, 0
    to->sequence = 0;
    send_packet(to, packet, 31);
}

static inline uint32_t little_endian(const uint8_t *bytes) {
    return (uint32_t)bytes[0] | (uint32_t)bytes[1] << 8 | (uint32_t)bytes[2] << 16 | (uint32_t)bytes[3] << 24;
}

// Reads the dump up to the row of bench.delay with this id. No other table of the benchmark has such small row events.
static inline void await_row(struct connection *from, uint32_t id) {
    while (true) {
        uint32_t length = packet_length(from);
        if (length == 0) fail("the server sent an empty packet");
        uint8_t first = next_byte(from);
        expect_no_error(from, first, length);
        if (first != ok_byte) fail("the dump has ended");
        length--;
        if (length > largest_delay_event) {
            skip(from, length);
            continue;
        }
        uint8_t event[largest_delay_event];
        for (uint32_t index = 0; index < length; index++) event[index] = next_byte(from);
        if (length < event_header_bytes + 4 + checksum_bytes || event[4] != write_rows_event) continue;
        if (little_endian(event + length - checksum_bytes - 4) == id) return;
    }
}
