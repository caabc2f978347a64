// Passes TCP connections of 127.0.0.1 on, and delays what clients send: relay PORT SERVER_PORT MILLISECONDS
//
// A client that sends a short request and waits for the answer then sees a distant server. After SIGSTOP, it sees a server that hangs.
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

static int server_port, delay_milliseconds;

static struct sockaddr_in loopback(int port) {
    return (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons((uint16_t)port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

// Returns false if a connection has ended.
static bool pass_on(int from, int to, int milliseconds) {
    char buffer[256 << 10];
    ssize_t count = read(from, buffer, sizeof buffer);
    if (count <= 0) return false;
    if (milliseconds > 0) usleep((useconds_t)milliseconds * 1000);
    return send(to, buffer, (size_t)count, MSG_NOSIGNAL) == count;
}

static void *relay(void *argument) {
    int client = (int)(intptr_t)argument, server = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    struct sockaddr_in address = loopback(server_port);
    struct pollfd ends[] = {{.fd = client, .events = POLLIN}, {.fd = server, .events = POLLIN}};
    for (int end = 0; end < 2; end++) setsockopt(ends[end].fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    bool is_open = connect(server, (struct sockaddr *)&address, sizeof address) == 0;
    while (is_open && poll(ends, 2, -1) > 0) {
        is_open = (!ends[0].revents || pass_on(client, server, delay_milliseconds)) && (!ends[1].revents || pass_on(server, client, 0));
    }
    close(client);
    close(server);
    return NULL;
}

int main(int count, char **arguments) {
    if (count != 4) return 64;
    server_port = atoi(arguments[2]);
    delay_milliseconds = atoi(arguments[3]);
    struct sockaddr_in address = loopback(atoi(arguments[1]));
    int listener = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(listener, (struct sockaddr *)&address, sizeof address) != 0 || listen(listener, 1024) != 0) {
        perror("relay");
        return 71;
    }
    while (true) {
        pthread_t thread;
        int client = accept(listener, NULL, NULL);
        if (client < 0) continue;
        if (pthread_create(&thread, NULL, relay, (void *)(intptr_t)client) != 0) return 71;
        pthread_detach(thread);
    }
}
