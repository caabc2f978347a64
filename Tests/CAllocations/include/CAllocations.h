#include <stddef.h>

/// How often the calling thread has called malloc. It stays 0 with a sanitizer, which has its own.
size_t allocations_of_thread(void);
