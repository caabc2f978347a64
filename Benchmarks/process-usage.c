// Prints what processes have used so far, all together: process-usage PID…
//
// Prints "MILLISECONDS SWITCHES VOLUNTARY_SWITCHES". The processor time is read in nanoseconds, and includes threads that have ended. The context
// switches are those of the present threads.
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

static void count_switches(pid_t process, long *voluntary, long *forced) {
    char pattern[64], line[256];
    snprintf(pattern, sizeof pattern, "/proc/%d/task/*/status", process);
    glob_t threads;
    if (glob(pattern, 0, NULL, &threads) != 0) return;
    for (size_t index = 0; index < threads.gl_pathc; index++) {
        FILE *status = fopen(threads.gl_pathv[index], "r");
        if (status == NULL) continue; // The thread has just ended.
        for (long count; fgets(line, sizeof line, status) != NULL;) {
            if (sscanf(line, "voluntary_ctxt_switches: %ld", &count) == 1) *voluntary += count;
            if (sscanf(line, "nonvoluntary_ctxt_switches: %ld", &count) == 1) *forced += count;
        }
        fclose(status);
    }
    globfree(&threads);
}

int main(int count, char **arguments) {
    if (count < 2) {
        fputs("usage: process-usage PID…\n", stderr);
        return 64;
    }
    double milliseconds = 0;
    long voluntary = 0, forced = 0;
    for (int index = 1; index < count; index++) {
        pid_t process = atoi(arguments[index]);
        clockid_t clock;
        struct timespec time;
        if (process <= 0 || clock_getcpuclockid(process, &clock) != 0 || clock_gettime(clock, &time) != 0) {
            fprintf(stderr, "process-usage: there is no process %s\n", arguments[index]);
            return EXIT_FAILURE;
        }
        milliseconds += (double)time.tv_sec * 1e3 + (double)time.tv_nsec / 1e6;
        count_switches(process, &voluntary, &forced);
    }
    printf("%.6f %ld %ld\n", milliseconds, voluntary + forced, voluntary);
    return 0;
}
