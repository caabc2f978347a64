// Writes binlog files of at most 1 GiB that repeat the transactions of a sample, and their index: binlog-series SAMPLE FOLDER MEBIBYTES
//
// The sample is a closed binlog of MySQL 8 or later, with checksums and untagged GTIDs. The copies are numbered from 1, and are committed one
// millisecond after each other. Prints the number of transactions, and the commit time of the last one in seconds since 1970.
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>

enum { HEADER = 19, TYPE_AT = 4, LENGTH_AT = 9, END_AT = 13, CHECKSUM = 4 };
enum { ROTATE = 4, GTID = 33, PREVIOUS_GTIDS = 35 };
// Offsets in a GTID event.
enum { SOURCE_AT = HEADER + 1, NUMBER_AT = SOURCE_AT + 16, COMMIT_TIME_AT = NUMBER_AT + 8 + 1 + 16 };

static const uint64_t first_second = 1767225600, max_file_bytes = 1 << 30;
static FILE *output;
static uint64_t position, transactions;

static void fail(const char *what) {
    perror(what);
    exit(74);
}

static uint32_t length_of(const uint8_t *event) {
    uint32_t length;
    memcpy(&length, event + LENGTH_AT, 4);
    return length;
}

static uint64_t microseconds(void) { return first_second * 1000000 + transactions * 1000; }

// Gives an event the current time and position, and writes it.
static void put(uint8_t *event) {
    uint32_t length = length_of(event), second = (uint32_t)(microseconds() / 1000000), end = (uint32_t)(position += length);
    memcpy(event, &second, 4);
    memcpy(event + END_AT, &end, 4);
    uint32_t checksum = (uint32_t)crc32(0, event, length - CHECKSUM);
    memcpy(event + length - CHECKSUM, &checksum, CHECKSUM);
    if (fwrite_unlocked(event, length, 1, output) != 1) fail("writing");
}

// Writes a new event with the server id of another one.
static void put_new(const uint8_t *other, uint8_t type, const void *body, size_t body_bytes) {
    uint8_t event[128] = {0};
    uint32_t length = (uint32_t)(HEADER + body_bytes + CHECKSUM);
    memcpy(event, other, LENGTH_AT);
    event[TYPE_AT] = type;
    memcpy(event + LENGTH_AT, &length, 4);
    memcpy(event + HEADER, body, body_bytes);
    put(event);
}

static FILE *create(const char *folder, const char *name) {
    char path[4096];
    snprintf(path, sizeof path, "%s/%s", folder, name);
    FILE *file = fopen(path, "w");
    if (!file) fail(path);
    setvbuf(file, NULL, _IOFBF, 1 << 20);
    return file;
}

int main(int count, char **arguments) {
    if (count != 4) return 64;
    FILE *input = fopen(arguments[1], "r");
    static uint8_t sample[16 << 20];
    if (!input) fail(arguments[1]);
    uint8_t *end = sample + fread(sample, 1, sizeof sample, input), *format = sample + 4;
    uint8_t *previous = format + length_of(format), *first = previous + length_of(previous), *event = first;
    if (!feof(input) || first >= end || first[TYPE_AT] != GTID) return 65;
    FILE *index = create(arguments[2], "binlog.index");
    uint64_t left = strtoull(arguments[3], NULL, 10) << 20;
    for (int number = 1; left > 0; number++) {
        struct { uint64_t position; char name[24]; } rotate = {4, ""};
        snprintf(rotate.name, sizeof rotate.name, "binlog.%06d", number);
        fprintf(index, "./%s\n", rotate.name);
        output = create(arguments[2], rotate.name);
        position = fwrite(sample, 1, 4, output);
        put(format);
        struct { uint64_t sources; uint8_t source[16]; uint64_t ranges, first, end; } set = {transactions > 0, {0}, 1, 1, transactions + 1};
        memcpy(set.source, first + SOURCE_AT, 16);
        put_new(format, PREVIOUS_GTIDS, &set, transactions > 0 ? sizeof set : 8);
        for (;; event += length_of(event)) {
            if (event[TYPE_AT] == ROTATE) event = first;
            if (event[TYPE_AT] == GTID) {
                if (position >= left || position >= max_file_bytes) break;
                transactions++;
                uint64_t time = microseconds();
                memcpy(event + NUMBER_AT, &transactions, 8);
                memcpy(event + COMMIT_TIME_AT, &time, 7);
            }
            put(event);
        }
        left -= position < left ? position : left;
        int name_bytes = snprintf(rotate.name, sizeof rotate.name, "binlog.%06d", number + 1);
        put_new(format, ROTATE, &rotate, 8 + (size_t)name_bytes);
        if (fclose(output) != 0) fail("writing");
    }
    if (fclose(index) != 0) fail("writing");
    printf("%" PRIu64 " %" PRIu64 "\n", transactions, microseconds() / 1000000);
    return 0;
}
