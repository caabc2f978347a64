// Inserts rows in shop.orders until it is ended, and connects again after each error: steady-writer PORT USER
//
// Prints "ID SECONDS" for each reported commit. Only differences between the seconds have a meaning.
#include "connection.h"
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>

// After a commit, and after an error.
enum { pause_microseconds = 2000 };

static _Noreturn void write_rows(uint16_t port, const char *user) {
    struct connection *connection = connect_to(port, user, false);
    for (char text[100];; usleep(pause_microseconds)) {
        // The time gives an id that no earlier process has used.
        long long id = (long long)(now() * 1e6);
        snprintf(text, sizeof text, "INSERT INTO shop.orders VALUES (%lld)", id);
        query(connection, text);
        dprintf(STDOUT_FILENO, "%lld %.6f\n", id, now());
    }
}

int main(int count, char **arguments) {
    program = "steady-writer";
    if (count != 3) {
        fputs("usage: steady-writer PORT USER\n", stderr);
        return 64;
    }
    // Each error ends a process, so each connection has its own.
    for (pid_t parent = getpid();; usleep(pause_microseconds)) {
        pid_t child = fork();
        if (child < 0) fail("a process could not be started");
        if (child == 0) {
            if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent) return EXIT_FAILURE;
            write_rows((uint16_t)atoi(arguments[1]), arguments[2]);
        }
        waitpid(child, NULL, 0);
    }
}
