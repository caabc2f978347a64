// A library for LD_PRELOAD: each sync takes a millisecond longer, as on the network disks of a cloud.
#include <sys/syscall.h>
#include <unistd.h>

static int sync_slowly(long call, int file) {
    usleep(1000);
    return (int)syscall(call, file);
}

int fsync(int file) { return sync_slowly(SYS_fsync, file); }
int fdatasync(int file) { return sync_slowly(SYS_fdatasync, file); }
