// This is C because a signal handler must not allocate, and Swift does not import execinfo.h.
#include "CCrashReport.h"

#include <execinfo.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

enum { max_calls = 64 };

static const int fatal_signals[] = {SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGTRAP};
static struct sigaction former_actions[NSIG];
static char heading_text[256];
static size_t heading_bytes;

// It prints only addresses, because registers and memory can contain passwords and rows.
static void report_crash(int number) {
    void *calls[max_calls];
    if (write(STDERR_FILENO, heading_text, heading_bytes) > 0) backtrace_symbols_fd(calls, backtrace(calls, max_calls), STDERR_FILENO);
    // The signal arrives again as soon as this function returns. In a debug build, Swift's own report follows.
    sigaction(number, &former_actions[number], NULL);
    raise(number);
}

void kingbus_report_crashes(const char *heading) {
    heading_bytes = (size_t)snprintf(heading_text, sizeof heading_text, "%.250s\n", heading);
    // The first call loads a library, which a signal handler must not do.
    void *call;
    backtrace(&call, 1);
    struct sigaction action = {.sa_handler = report_crash, .sa_flags = SA_ONSTACK};
    for (size_t i = 0; i < sizeof fatal_signals / sizeof *fatal_signals; i++) {
        sigaction(fatal_signals[i], &action, &former_actions[fatal_signals[i]]);
    }
}
