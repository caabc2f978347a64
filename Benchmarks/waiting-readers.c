// Commits rows while readers wait at the end of a binlog: waiting-readers PRIMARY_PORT READER_PORT USER READERS tls|plain COUNT FIRST
//
// Each reader has its own thread, as a replica has. When all of them wait, the program prints "ready" and reads a line, so that the caller can note
// the server's processor time without the logins. Then it commits a row in bench.delay every 4 ms, with ids after FIRST. A commit also waits until
// all readers have the previous row: a server that is late could otherwise send several rows at once, and would seem cheaper.
// Prints "P50 P99 COMMITS CIPHER": milliseconds from the INSERT until the last reader has the row, and commits a second. The readers stay connected
// until the program has read another line.
#include "dump.h"
#include "quantiles.h"
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>

enum { commit_microseconds = 4000, most_readers = 100, most_commits = 100000, first_server_id = 20, most_seconds = 600 };

static long first, commits;
static atomic_long waiting; // readers that do not have the newest row
static sem_t arrived;       // posted by the last of them

static void *read_rows(void *connection) {
    for (long number = 0; number <= commits; number++) {
        await_row(connection, (uint32_t)(first + number));
        if (atomic_fetch_sub(&waiting, 1) == 1) sem_post(&arrived);
    }
    return NULL;
}

static void commit_for(long readers, struct connection *primary, long id) {
    atomic_store(&waiting, readers);
    insert_row(primary, id);
    if (readers > 0 && sem_wait(&arrived) != 0) fail("the wait for the readers failed");
}

static void wait_for_caller(void) {
    fflush(stdout);
    if (getchar() != '\n') fail("the caller has left");
}

int main(int count, char **arguments) {
    program = "waiting-readers";
    if (count != 8) {
        fputs("usage: waiting-readers PRIMARY_PORT READER_PORT USER READERS tls|plain COUNT FIRST\n", stderr);
        return 64;
    }
    long readers = atol(arguments[4]);
    commits = atol(arguments[6]), first = atol(arguments[7]);
    if (readers < 0 || readers > most_readers || commits < 1 || commits > most_commits) fail("that many readers or commits are not measured");
    alarm(most_seconds); // A reader that misses a row would wait forever.
    double *taken = calloc((size_t)commits, sizeof *taken);
    if (taken == NULL || sem_init(&arrived, 0, 0) != 0) fail("no memory");
    struct connection *primary = connect_to((uint16_t)atoi(arguments[1]), arguments[3], false);
    const char *cipher = "none";
    for (long index = 0; index < readers; index++) {
        struct connection *reader = connect_to((uint16_t)atoi(arguments[2]), arguments[3], wants_tls(arguments[5]));
        cipher = cipher_of(reader);
        request_dump(reader, (uint8_t)(first_server_id + index), true);
        pthread_t thread;
        if (pthread_create(&thread, NULL, read_rows, reader) != 0) fail("a thread could not be started");
    }
    // The first row also waits for all earlier transactions.
    commit_for(readers, primary, first);
    puts("ready");
    wait_for_caller();
    double begun = now();
    for (long number = 0; number < commits; number++) {
        double start = now();
        commit_for(readers, primary, first + number + 1);
        taken[number] = now() - start;
        double left = commit_microseconds / 1e6 - taken[number];
        if (left > 0) usleep((useconds_t)(left * 1e6));
    }
    double pace = (double)commits / (now() - begun);
    sort_seconds(taken, commits);
    printf("%.3f %.3f %.0f %s\n", quantile(taken, commits, 0.5), quantile(taken, commits, 0.99), pace, cipher);
    wait_for_caller();
    return 0;
}
