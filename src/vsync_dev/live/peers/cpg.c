/* The programs of member.py for Corosync's closed process groups, with agreed order. */
#include <corosync/cpg.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

static cpg_handle_t group;
static unsigned me;
static atomic_long delivered, members;
static double *took;
static int is_steady;

static double now(void) {
    struct timespec at;
    clock_gettime(CLOCK_MONOTONIC, &at);
    return at.tv_sec + at.tv_nsec / 1e9;
}

static void on_message(cpg_handle_t h, const struct cpg_name *g, uint32_t node, uint32_t pid, void *body, size_t n) {
    double sent;
    memcpy(&sent, body, sizeof sent);
    if (took) took[delivered] = now() - sent;
    if (is_steady) printf("%d\n", me == 1);
    delivered++;
}

static void on_view(cpg_handle_t h, const struct cpg_name *g, const struct cpg_address *all, size_t count,
                    const struct cpg_address *left, size_t l, const struct cpg_address *joined, size_t j) {
    if (is_steady && l) puts("view");
    members = count;
}

static void multicast(size_t size) {
    static double body[1 << 13];
    struct iovec part = {body, size < sizeof body ? size : sizeof body};
    cs_error_t result;
    body[0] = now();
    while ((result = cpg_mcast_joined(group, CPG_TYPE_AGREED, &part, 1)) == CS_ERR_TRY_AGAIN) usleep(200);
    if (result != CS_OK) exit(result);
}

static void *flood(void *size) {
    for (size_t bytes = atoi(size);;) multicast(bytes);
    return NULL;
}

static void *read_all(void *unused) { exit(cpg_dispatch(group, CS_DISPATCH_BLOCKING)); }

static void *end_with_the_parent(void *unused) {
    char byte;
    _exit(read(0, &byte, 1) < 0);
}

int main(int count, char **argument) {
    cpg_callbacks_t callbacks = {on_message, on_view};
    struct cpg_name name = {1, "g"};
    pthread_t thread;
    if (count < 2) return 2;
    setlinebuf(stdout);
    is_steady = !strcmp(argument[1], "steady");
    if (!strcmp(argument[1], "latency")) took = calloc(atoi(argument[4]), sizeof *took);
    pthread_create(&thread, NULL, end_with_the_parent, NULL);
    while (cpg_initialize(&group, &callbacks) != CS_OK) usleep(100000);
    while (cpg_local_get(group, &me) != CS_OK || cpg_join(group, &name) != CS_OK) usleep(100000);
    pthread_create(&thread, NULL, read_all, NULL);
    while (members < 3) usleep(1000);
    for (; is_steady; usleep(10000)) multicast(64);
    if (took) {
        int messages = atoi(argument[4]);
        for (int sent = 0; delivered < messages;) {
            usleep(me == 1 ? 2000 : 100000);
            if (me == 1 && sent == delivered && sent++ < messages) multicast(atoi(argument[3]));
        }
        for (int i = 0; i < messages; i++) printf("%c%f", i ? ',' : '[', took[i]);
        puts("]");
    } else {
        if (me <= atoi(argument[3])) pthread_create(&thread, NULL, flood, argument[4]);
        sleep(1);
        double began = now(), before = delivered;
        sleep(atoi(argument[5]));
        printf("%f\n", (delivered - before) / (now() - began));
    }
    pause();
}
