/*
 * Sends the same Produce requests again and again, so that the client is not the bottleneck.
 *
 *   replay SECONDS IN_FLIGHT PORT FILE [PORT FILE]...
 *
 * Each PORT and FILE is one connection to 127.0.0.1. FILE has one whole frame: a Produce request of version 3, for one
 * topic. Prints one line of JSON. Any error in a response ends the run.
 */
#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

constexpr int MAX_IN_FLIGHT = 8;
constexpr int MAX_EVENTS = 64;
constexpr int TIMEOUT_MS = 60'000;
/* Longer latencies count as this one. */
constexpr uint64_t MAX_LATENCY_US = 10'000'000;
/* The index, the error code, the base offset and the log append time. */
constexpr uint32_t PARTITION_RESPONSE_BYTES = 22;

struct connection {
    int socket;
    char *request;
    ssize_t request_bytes;
    uint64_t sent, received;
    uint64_t sent_at_us[MAX_IN_FLIGHT];
};

static uint32_t responses_by_latency_us[MAX_LATENCY_US + 1];

static uint64_t now_us() {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * 1'000'000ULL + time.tv_nsec / 1000;
}

static struct connection open_connection(const char *port, const char *path) {
    struct stat status;
    int file = open(path, O_RDONLY);
    if (file < 0 || fstat(file, &status) != 0) err(2, "%s", path);

    struct connection connection = {.request = malloc(status.st_size), .request_bytes = status.st_size};
    if (read(file, connection.request, status.st_size) != status.st_size) err(2, "%s", path);
    close(file);

    struct sockaddr_in address = {AF_INET, htons(atoi(port)), {htonl(INADDR_LOOPBACK)}, {}};
    connection.socket = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(connection.socket, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    if (connect(connection.socket, (struct sockaddr *)&address, sizeof address) != 0) err(2, "port %s", port);
    return connection;
}

static void send_request(struct connection *connection) {
    connection->sent_at_us[connection->sent++ % MAX_IN_FLIGHT] = now_us();
    ssize_t sent = send(connection->socket, connection->request, connection->request_bytes, 0);
    if (sent != connection->request_bytes) err(2, "sending a request");
}

static void receive_response(struct connection *connection) {
    static uint8_t response[1 << 16];
    uint32_t size;
    if (recv(connection->socket, &size, sizeof size, MSG_WAITALL) != sizeof size) errx(2, "the connection was closed");

    size = ntohl(size);
    if (size > sizeof response || recv(connection->socket, response, size, MSG_WAITALL) != size) {
        errx(2, "a response is too large or incomplete");
    }

    /* The correlation id, the topic count, the topic's name and the partition count come first. */
    uint32_t first = 4 + 4 + 2 + response[9] + 4;
    for (uint32_t at = first; at + PARTITION_RESPONSE_BYTES <= size; at += PARTITION_RESPONSE_BYTES) {
        int16_t error_code = (int16_t)(response[at + 4] << 8 | response[at + 5]);
        if (error_code != 0) errx(2, "a write has failed with error %d", error_code);
    }

    uint64_t latency_us = now_us() - connection->sent_at_us[connection->received++ % MAX_IN_FLIGHT];
    responses_by_latency_us[latency_us < MAX_LATENCY_US ? latency_us : MAX_LATENCY_US]++;
}

/* Returns the latency that `count` responses do not exceed. */
static uint64_t latency_of(uint64_t count) {
    uint64_t latency_us = 0;
    for (uint64_t seen = responses_by_latency_us[0]; seen < count; seen += responses_by_latency_us[latency_us]) {
        latency_us++;
    }
    return latency_us;
}

int main(int argc, char **argv) {
    int in_flight = argc > 2 ? atoi(argv[2]) : 0;
    if (argc < 5 || argc % 2 == 0 || in_flight < 1 || in_flight > MAX_IN_FLIGHT) {
        errx(2, "usage: replay SECONDS IN_FLIGHT PORT FILE [PORT FILE]...");
    }

    int count = (argc - 3) / 2;
    struct connection *connections = calloc(count, sizeof *connections);
    int poll = epoll_create1(0);
    for (int i = 0; i < count; i++) {
        connections[i] = open_connection(argv[3 + 2 * i], argv[4 + 2 * i]);
        struct epoll_event event = {EPOLLIN, {.ptr = &connections[i]}};
        epoll_ctl(poll, EPOLL_CTL_ADD, connections[i].socket, &event);
    }

    uint64_t start_us = now_us();
    uint64_t end_us = start_us + (uint64_t)(atof(argv[1]) * 1e6);
    uint64_t sent = 0;
    for (; sent < (uint64_t)count * in_flight; sent++) send_request(&connections[sent % count]);

    for (uint64_t received = 0; received < sent;) {
        struct epoll_event events[MAX_EVENTS];
        int ready = epoll_wait(poll, events, MAX_EVENTS, TIMEOUT_MS);
        if (ready <= 0) errx(2, "no response has arrived in time");

        for (int i = 0; i < ready; i++, received++) {
            receive_response(events[i].data.ptr);
            if (now_us() < end_us) {
                send_request(events[i].data.ptr);
                sent++;
            }
        }
    }

    double seconds = (now_us() - start_us) / 1e6;
    printf("{\"requests\": %lu, \"seconds\": %f, \"p50_us\": %lu, \"p99_us\": %lu}\n", sent, seconds,
           latency_of(sent / 2), latency_of(sent * 99 / 100));
}
