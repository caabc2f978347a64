#include "CAllocations.h"

static _Thread_local size_t count;

size_t allocations_of_thread(void) { return count; }

#if !__has_feature(address_sanitizer) && !__has_feature(thread_sanitizer)
void *__libc_malloc(size_t size);

// Swift's runtime gets this one instead of glibc's, because it is in the program.
void *malloc(size_t size) {
    count++;
    return __libc_malloc(size);
}
#endif
