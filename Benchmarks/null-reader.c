// Reads everything that a binlog server has, and looks only at packet headers so that it measures the server: null-reader PORT USER tls|plain [ID]
//
// Readers that run at the same time need different server ids, from 1 to 255.
//
// Asks for all transactions (COM_BINLOG_DUMP_GTID with an empty set and BINLOG_DUMP_NON_BLOCK). Prints "SECONDS EVENTS BYTES CIPHER"; the time
// begins with this request, after the login.
#include "dump.h"

static void drain(struct connection *from, uint64_t *events, uint64_t *bytes) {
    bool continued = false;
    while (true) {
        uint32_t length = packet_length(from);
        size_t count = length;
        if (!continued) {
            if (length == 0) fail("the server sent an empty packet");
            uint8_t first = next_byte(from);
            expect_no_error(from, first, length);
            if (first == eof_byte) return;
            if (first != ok_byte) fail("the server sent a packet that is no event");
            *events += 1;
            count--;
        }
        skip(from, count);
        *bytes += count;
        continued = length == max_packet_bytes;
    }
}

int main(int count, char **arguments) {
    program = "null-reader";
    if (count != 4 && count != 5) {
        fputs("usage: null-reader PORT USER tls|plain [ID]\n", stderr);
        return 64;
    }
    struct connection *server = connect_to((uint16_t)atoi(arguments[1]), arguments[2], wants_tls(arguments[3]));
    uint64_t events = 0, bytes = 0;
    double begun = now();
    request_dump(server, count == 5 ? (uint8_t)atoi(arguments[4]) : 127, false);
    drain(server, &events, &bytes);
    printf("%.4f %llu %llu %s\n", now() - begun, (unsigned long long)events, (unsigned long long)bytes, cipher_of(server));
    return 0;
}
