// Measures how long clients wait for their commits: commit-clients PORT USER CLIENTS COUNT FIRST
//
// Each client inserts COUNT rows in bench.delay, one after another, all with different ids from FIRST on. Prints "P50 P99 COMMITS": milliseconds, and
// commits a second of all clients together.
#include "connection.h"
#include "quantiles.h"
#include <pthread.h>

enum { most_clients = 64, most_commits = 1000000 };

struct client {
    pthread_t thread;
    struct connection *connection;
    long first, commits;
    double *taken;
};

static void *insert_rows(void *argument) {
    struct client *client = argument;
    for (long number = 0; number < client->commits; number++) {
        double start = now();
        insert_row(client->connection, client->first + number);
        client->taken[number] = now() - start;
    }
    return NULL;
}

int main(int count, char **arguments) {
    program = "commit-clients";
    if (count != 6) {
        fputs("usage: commit-clients PORT USER CLIENTS COUNT FIRST\n", stderr);
        return 64;
    }
    long clients = atol(arguments[3]), commits = atol(arguments[4]), first = atol(arguments[5]);
    if (clients < 1 || clients > most_clients || commits < 1 || commits > most_commits) fail("that many clients or commits are not measured");
    struct client all[most_clients];
    double *taken = calloc((size_t)(clients * commits), sizeof *taken);
    if (taken == NULL) fail("no memory");
    for (long index = 0; index < clients; index++) {
        struct connection *connection = connect_to((uint16_t)atoi(arguments[1]), arguments[2], false);
        all[index] = (struct client){.connection = connection, .first = first + index * commits, .commits = commits, .taken = taken + index * commits};
    }
    double begun = now();
    for (long index = 0; index < clients; index++) {
        if (pthread_create(&all[index].thread, NULL, insert_rows, &all[index]) != 0) fail("a thread could not be started");
    }
    for (long index = 0; index < clients; index++) pthread_join(all[index].thread, NULL);
    double seconds = now() - begun;
    sort_seconds(taken, clients * commits);
    printf("%.3f %.3f %.0f\n", quantile(taken, clients * commits, 0.5), quantile(taken, clients * commits, 0.99), (double)(clients * commits) / seconds);
    return 0;
}
