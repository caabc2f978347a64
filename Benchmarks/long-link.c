// Joins two network namespaces by a link with a delay: long-link FILE NAMESPACE NAMESPACE
//
// Each namespace gets the Ethernet interface far0. FILE has the round trip in milliseconds, or the word "cut", and SIGHUP makes the program read
// it again. Unlike a relay of connections, the link also delays TCP's handshakes and ACKs. It replaces netem, which many kernels lack.
#define _GNU_SOURCE
#include "clock.h"
#include <fcntl.h>
#include <linux/if_ether.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <unistd.h>

// With a round trip of 80 ms, the link carries up to 600 MB a second.
enum { most_frames = 1 << 14 };

static struct frame {
    double sent;
    int destination;
    ssize_t length;
    unsigned char bytes[ETH_FRAME_LEN];
} frames[most_frames];
// The frames in flight, in both directions. They are in the order of their times.
static size_t first, end;
static double delay_seconds;
static bool is_cut;

static _Noreturn void fail(const char *what) {
    perror(what);
    exit(71);
}

static void read_setting(const char *path) {
    FILE *file = fopen(path, "r");
    if (file == NULL) fail(path);
    double milliseconds = 0;
    is_cut = fscanf(file, "%lf", &milliseconds) != 1;
    delay_seconds = milliseconds / 2e3;
    if (is_cut) first = end;
    fclose(file);
}

static int create_interface(const char *space) {
    struct ifreq request = {.ifr_name = "far0", .ifr_flags = IFF_TAP | IFF_NO_PI};
    if (setns(open(space, O_RDONLY), CLONE_NEWNET) != 0) fail(space);
    int tap = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
    if (tap < 0 || ioctl(tap, TUNSETIFF, &request) != 0) fail("/dev/net/tun");
    return tap;
}

static void receive(int source, int destination) {
    struct frame *frame = &frames[end % most_frames];
    frame->length = read(source, frame->bytes, sizeof frame->bytes);
    if (frame->length < ETH_HLEN || end - first == most_frames - 1) return;
    // ARP passes a cut link. Otherwise a sender would get an error, and a dead link between two regions is silent.
    if (is_cut && (frame->bytes[2 * ETH_ALEN] << 8 | frame->bytes[2 * ETH_ALEN + 1]) != ETH_P_ARP) return;
    frame->sent = now();
    frame->destination = destination;
    end++;
}

// Returns the seconds until the next frame is due.
static double deliver(void) {
    for (; first < end; first++) {
        struct frame *frame = &frames[first % most_frames];
        double left = frame->sent + delay_seconds - now();
        if (left > 0) return left;
        // An interface that is down loses the frame.
        if (write(frame->destination, frame->bytes, (size_t)frame->length) < 0) continue;
    }
    return 60;
}

int main(int count, char **arguments) {
    if (count != 4) {
        fputs("usage: long-link FILE NAMESPACE NAMESPACE\n", stderr);
        return 64;
    }
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGHUP);
    sigprocmask(SIG_BLOCK, &signals, NULL);
    read_setting(arguments[1]);
    struct pollfd inputs[3] = {{.fd = signalfd(-1, &signals, 0), .events = POLLIN}};
    for (int side = 1; side <= 2; side++) inputs[side] = (struct pollfd){.fd = create_interface(arguments[side + 1]), .events = POLLIN};
    while (true) {
        double left = deliver();
        struct timespec timeout = {.tv_sec = (time_t)left, .tv_nsec = (long)((left - (double)(time_t)left) * 1e9)};
        if (ppoll(inputs, 3, &timeout, NULL) <= 0) continue;
        // The signal comes first, so that no frame passes that was sent after a cut.
        struct signalfd_siginfo signal;
        if (inputs[0].revents && read(inputs[0].fd, &signal, sizeof signal) > 0) read_setting(arguments[1]);
        for (int side = 1; side <= 2; side++) {
            if (inputs[side].revents) receive(inputs[side].fd, inputs[3 - side].fd);
        }
    }
}
