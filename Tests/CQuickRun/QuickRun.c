#include <stdlib.h>

// Plain `swift test` would start all tests at once, and those with deadlines would wait too long for a thread. A package cannot give it
// options, but Swift Testing reads this variable, after the constructors have run.
__attribute__((constructor)) static void limit_quick_run(void) {
    if (getenv("KINGBUS_ALL_TESTS") == NULL) setenv("SWT_EXPERIMENTAL_MAXIMUM_PARALLELIZATION_WIDTH", "1", 0);
}
