// Landlock's system calls, from landlock(7). glibc has no functions for them, older systems have no header, and Swift cannot call syscall().
#include <stdint.h>
#include <sys/prctl.h>
#include <unistd.h>

// The version of the kernel's interface; -1 if it has none.
static inline long kingbus_landlock_version(void) { return syscall(444, NULL, 0L, 1L); }

// Returns the descriptor of a rule set that forbids these accesses everywhere, or -1.
static inline int kingbus_landlock_create(uint64_t accesses) { return (int)syscall(444, &accesses, sizeof accesses, 0L); }

// Allows accesses below an open folder. Returns 0 or -1.
static inline long kingbus_landlock_allow(int rules, int folder, uint64_t accesses) {
    struct __attribute__((packed)) { uint64_t accesses; int32_t folder; } rule = {accesses, folder};
    return syscall(445, rules, 1L, &rule, 0L);
}

// Applies the rules to the calling thread and its future children. Returns 0 or -1.
static inline long kingbus_landlock_restrict(int rules) {
    return prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) == 0 ? syscall(446, rules, 0L) : -1;
}
