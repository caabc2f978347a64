// Measures the time from a commit on a primary until a replica shows the row: commit-delay PRIMARY_PORT REPLICA_PORT USER COUNT FIRST
//
// Commits a row in bench.delay every 10 ms, or later if the replica has not shown the previous row yet. The ids begin with FIRST. After each
// commit it asks the replica for the newest row until the row is there, and sleeps for 0.1 ms between two questions to leave the processor to the
// servers. The measured time begins with the primary's OK and ends with the replica's answer, so it includes one question.
// Prints "P50 P99 QUESTION COMMITS": milliseconds, and commits a second. QUESTION is the median time of a question.
#include "connection.h"
#include "quantiles.h"

enum { commit_microseconds = 10000, pause_microseconds = 100, most_commits = 100000 };

// The highest id of a table; 0 if it is empty.
static long newest(struct connection *at) {
    send_query(at, "SELECT MAX(id) FROM bench.delay");
    if (answer(at) != 1) fail("the server did not answer with one column"); // how many there are
    answer(at); // its definition
    answer(at); // the definitions' end
    uint32_t length = packet_length(at);
    if (length < 1 || length > 20) fail("the server sent a strange row");
    uint8_t digits = next_byte(at);
    long value = 0;
    if (digits != null_byte)
        for (; digits > 0; digits--) value = value * 10 + (next_byte(at) - '0');
    answer(at); // the rows' end
    return value;
}

int main(int count, char **arguments) {
    program = "commit-delay";
    if (count != 6) {
        fputs("usage: commit-delay PRIMARY_PORT REPLICA_PORT USER COUNT FIRST\n", stderr);
        return 64;
    }
    struct connection *primary = connect_to((uint16_t)atoi(arguments[1]), arguments[3], false);
    struct connection *replica = connect_to((uint16_t)atoi(arguments[2]), arguments[3], false);
    long commits = atol(arguments[4]), first = atol(arguments[5]);
    if (commits < 1 || commits > most_commits) fail("that many commits are not measured");
    double *delays = calloc((size_t)commits, sizeof *delays), *questions = calloc((size_t)commits, sizeof *questions);
    if (delays == NULL || questions == NULL) fail("no memory");
    double start = now();
    for (long number = 0; number < commits; number++) {
        double begun = now();
        insert_row(primary, first + number);
        double committed = now(), asked, seen;
        while (true) {
            asked = now();
            bool is_there = newest(replica) >= first + number;
            seen = now();
            if (is_there) break;
            if (seen - committed > 60) fail("the replica has not shown a row within a minute");
            usleep(pause_microseconds);
        }
        delays[number] = seen - committed;
        questions[number] = seen - asked;
        double left = commit_microseconds / 1e6 - (now() - begun);
        if (left > 0) usleep((useconds_t)(left * 1e6));
    }
    double pace = (double)commits / (now() - start);
    sort_seconds(delays, commits);
    sort_seconds(questions, commits);
    printf("%.3f %.3f %.3f %.0f\n", quantile(delays, commits, 0.5), quantile(delays, commits, 0.99), quantile(questions, commits, 0.5), pace);
    return 0;
}
