// Measures the time from an INSERT on a primary until a binlog dump contains the row:
// commit-path PRIMARY_PORT READER_PORT USER COUNT FIRST
//
// One client inserts rows in bench.delay, with ids from FIRST on. After each INSERT it waits for the OK and for the row in the dump. If READER_PORT
// is the primary's port, no binlog server is measured. Prints "P50 P99 COMMITS": milliseconds, and commits a second.
#include "dump.h"
#include "quantiles.h"

enum { most_commits = 1000000 };

int main(int count, char **arguments) {
    program = "commit-path";
    if (count != 6) {
        fputs("usage: commit-path PRIMARY_PORT READER_PORT USER COUNT FIRST\n", stderr);
        return 64;
    }
    struct connection *primary = connect_to((uint16_t)atoi(arguments[1]), arguments[3], false);
    struct connection *reader = connect_to((uint16_t)atoi(arguments[2]), arguments[3], false);
    long commits = atol(arguments[4]), first = atol(arguments[5]);
    if (commits < 1 || commits > most_commits) fail("that many commits are not measured");
    double *taken = calloc((size_t)commits, sizeof *taken);
    if (taken == NULL) fail("no memory");
    request_dump(reader, 126, true);
    double begun = 0;
    // The first row also waits for all earlier transactions.
    for (long number = -1; number < commits; number++) {
        if (number == 0) begun = now();
        double start = now();
        insert_row(primary, first + number + 1);
        await_row(reader, (uint32_t)(first + number + 1));
        if (number >= 0) taken[number] = now() - start;
    }
    double seconds = now() - begun;
    sort_seconds(taken, commits);
    printf("%.3f %.3f %.0f\n", quantile(taken, commits, 0.5), quantile(taken, commits, 0.99), (double)commits / seconds);
    return 0;
}
