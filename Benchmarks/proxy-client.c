// Measures a way to a MySQL server: proxy-client PORT USER queries|result|connect|hold COUNT
//
//   queries  runs COUNT statements that do nothing, and prints the median of their milliseconds
//   result   reads a result of COUNT megabytes, and prints the megabytes a second
//   connect  opens COUNT connections one after the other, runs a statement in each, and closes it
//   hold     opens COUNT connections, runs a statement in each, prints a line, and waits until it is ended
#include "connection.h"
#include "quantiles.h"

// MySQL's default cte_max_recursion_depth limits a result.
enum { most_megabytes = 1000, row_bytes = 10000, rows_in_megabyte = 1000000 / row_bytes };

static void time_queries(struct connection *connection, long count) {
    double *taken = calloc((size_t)count, sizeof *taken);
    if (taken == NULL) fail("no memory");
    for (long index = 0; index < count; index++) {
        double start = now();
        query(connection, "DO 1");
        taken[index] = now() - start;
    }
    sort_seconds(taken, count);
    printf("%.4f\n", quantile(taken, count, 0.5));
}

static void time_result(struct connection *connection, long megabytes) {
    if (megabytes > most_megabytes) fail("that large a result is not measured");
    char text[400];
    snprintf(text, sizeof text,
             "WITH RECURSIVE a (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM a WHERE n < %ld), "
             "b (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM b WHERE n < %d) SELECT REPEAT(_binary'0123456789', %d) FROM a, b",
             megabytes, rows_in_megabyte, row_bytes / 10);
    double start = now();
    send_query(connection, text);
    // An EOF packet ends the columns, and another one the rows.
    while (answer(connection) != eof_byte) {}
    long rows = 0;
    while (answer(connection) != eof_byte) rows++;
    if (rows != megabytes * rows_in_megabyte) fail("the result is incomplete");
    printf("%.1f\n", (double)megabytes / (now() - start));
}

static void connect_often(uint16_t port, const char *user, long count) {
    for (long index = 0; index < count; index++) {
        struct connection *connection = connect_to(port, user, false);
        query(connection, "DO 1");
        uint8_t quit[packet_header_bytes + 1] = {[packet_header_bytes] = com_quit};
        connection->sequence = 0;
        send_packet(connection, quit, 1);
        close(connection->socket);
        free(connection);
    }
}

static void hold(uint16_t port, const char *user, long count) {
    for (long index = 0; index < count; index++) {
        struct connection *connection = connect_to(port, user, false);
        query(connection, "DO 1");
        free(connection); // Its socket stays open.
    }
    puts("open");
    fflush(stdout);
    pause();
}

int main(int count, char **arguments) {
    program = "proxy-client";
    const char *job = count == 5 && atol(arguments[4]) > 0 ? arguments[3] : "";
    uint16_t port = count == 5 ? (uint16_t)atoi(arguments[1]) : 0;
    if (strcmp(job, "queries") == 0) {
        time_queries(connect_to(port, arguments[2], false), atol(arguments[4]));
    } else if (strcmp(job, "result") == 0) {
        time_result(connect_to(port, arguments[2], false), atol(arguments[4]));
    } else if (strcmp(job, "connect") == 0) {
        connect_often(port, arguments[2], atol(arguments[4]));
    } else if (strcmp(job, "hold") == 0) {
        hold(port, arguments[2], atol(arguments[4]));
    } else {
        fputs("usage: proxy-client PORT USER queries|result|connect|hold COUNT\n", stderr);
        return 64;
    }
    return 0;
}
