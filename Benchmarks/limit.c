// Does only what a commit on two disks needs, and so shows the limit of a machine. It has no third node, no checksums and no threads, and it
// stands still while its disk works. It prints "ready" when the next program may start.
//
//     limit follower PORT FILE                         syncs what the leader sends, and confirms it
//     limit leader PRIMARY_PORT FOLLOWER_PORT FILE USER   a semi-synchronous replica; it acknowledges when both files are synced
//     limit pass-first PORT SOURCE_PORT FILE           passes a replica's connection on, and syncs the source's bytes afterwards, as a leader may
//     limit sync-first PORT SOURCE_PORT FILE           the same, but it syncs before it passes them on, as a follower must
#include "dump.h"
#include <fcntl.h>
#include <poll.h>

// MySQL source documentation, Semi-Synchronous Replication: these two bytes stand before each event, and the first one before an ACK.
enum { semi_sync_byte = 0xef, wants_ack = 0x01, semi_sync_bytes = 2 };
enum { rotate_event = 4, type_offset = 4, end_position_offset = 13, position_bytes = 8, most_name_bytes = 255, limit_server_id = 125 };

static uint8_t held[1 << 20];
static int file;

static void say_ready(void) {
    puts("ready");
    fflush(stdout);
}

static void write_all(int to, size_t count) {
    if (write(to, held, count) != (ssize_t)count) fail("a write failed");
}

static void store(size_t count) {
    write_all(file, count);
    if (fdatasync(file) != 0) fail("a sync failed");
}

// Waits for one connection.
static int accept_one(uint16_t port) {
    struct sockaddr_in address = loopback(port);
    int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    // An accepted socket inherits it.
    setsockopt(listener, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (bind(listener, (struct sockaddr *)&address, sizeof address) != 0 || listen(listener, 1) != 0) fail("the port cannot be opened");
    say_ready();
    return accept(listener, NULL, NULL);
}

static void follow(int leader) {
    ssize_t count;
    while ((count = read(leader, held, sizeof held)) > 0) {
        store((size_t)count);
        write_all(leader, 1);
    }
}

// Appends the dump's next event to `held`. Returns whether the primary waits for its ACK.
static bool take_event(struct connection *primary, size_t *count) {
    uint32_t length = packet_length(primary);
    expect_no_error(primary, next_byte(primary), length);
    if (length < 1 + semi_sync_bytes + event_header_bytes || next_byte(primary) != semi_sync_byte) fail("the dump is not semi-synchronous");
    bool is_awaited = next_byte(primary) == wants_ack;
    length -= 1 + semi_sync_bytes;
    if (length > sizeof held - *count) fail("a transaction is too large");
    while (length-- > 0) held[(*count)++] = next_byte(primary);
    return is_awaited;
}

static _Noreturn void lead(struct connection *primary, int follower) {
    uint8_t ack[packet_header_bytes + 1 + position_bytes + most_name_bytes] = {[packet_header_bytes] = semi_sync_byte};
    uint8_t *position = ack + packet_header_bytes + 1, confirmation;
    size_t count = 0, name_bytes = 0;
    query(primary, "SET @rpl_semi_sync_replica = 1");
    request_dump(primary, limit_server_id, true);
    say_ready();
    while (true) {
        const uint8_t *event = held + count;
        bool is_awaited = take_event(primary, &count);
        if (event[type_offset] == rotate_event) {
            name_bytes = (size_t)(held + count - event) - event_header_bytes - position_bytes - checksum_bytes;
            if (name_bytes > most_name_bytes) fail("a file's name is too long");
            memcpy(position + position_bytes, event + event_header_bytes + position_bytes, name_bytes);
        }
        if (!is_awaited) continue;
        memcpy(position, event + end_position_offset, sizeof(uint32_t));
        write_all(follower, count);
        store(count);
        if (read(follower, &confirmation, 1) != 1) fail("the follower has left");
        count = 0;
        primary->sequence = 0;
        send_packet(primary, ack, 1 + position_bytes + name_bytes);
    }
}

static void pass_on(int replica, uint16_t source_port, bool syncs_first) {
    int source = open_socket(source_port);
    struct pollfd ends[] = {{.fd = source, .events = POLLIN}, {.fd = replica, .events = POLLIN}};
    while (poll(ends, 2, -1) > 0) {
        bool is_from_source = ends[0].revents != 0;
        ssize_t count = read(is_from_source ? source : replica, held, sizeof held);
        if (count <= 0) return;
        if (is_from_source && syncs_first) store((size_t)count);
        write_all(is_from_source ? replica : source, (size_t)count);
        if (is_from_source && !syncs_first) store((size_t)count);
    }
}

static void create_file(const char *path) {
    file = open(path, O_WRONLY | O_CREAT | O_EXCL, 0600);
    if (file < 0) fail("the file cannot be created");
}

static uint16_t port_in(const char *argument) { return (uint16_t)atoi(argument); }

int main(int count, char **arguments) {
    program = "limit";
    if (count == 4 && strcmp(arguments[1], "follower") == 0) {
        create_file(arguments[3]);
        follow(accept_one(port_in(arguments[2])));
    } else if (count == 6 && strcmp(arguments[1], "leader") == 0) {
        create_file(arguments[4]);
        lead(connect_to(port_in(arguments[2]), arguments[5], false), open_socket(port_in(arguments[3])));
    } else if (count == 5 && (strcmp(arguments[1], "pass-first") == 0 || strcmp(arguments[1], "sync-first") == 0)) {
        create_file(arguments[4]);
        pass_on(accept_one(port_in(arguments[2])), port_in(arguments[3]), strcmp(arguments[1], "sync-first") == 0);
    } else {
        fputs("usage: limit follower PORT FILE | leader PRIMARY_PORT FOLLOWER_PORT FILE USER | pass-first|sync-first PORT SOURCE_PORT FILE\n", stderr);
        return 64;
    }
    return 0;
}
