/* A client of Corosync's process groups that prints what `vsync import corosync` reads.
 *
 *     cc -o cpg_record cpg_record.c -lcpg
 *     ./cpg_record SECONDS MILLISECONDS_APART > node1.log
 *
 * To record a program of your own, copy the four calls of `note`.
 */
#include <corosync/cpg.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define note(format, ...) printf("%.3f vsync: " format, now(), ##__VA_ARGS__)

static double now(void) {
    struct timespec time;
    clock_gettime(CLOCK_REALTIME, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

static void delivered(cpg_handle_t h, const struct cpg_name *g, uint32_t node, uint32_t pid, void *text, size_t size) {
    note("deliver %u/%u %.*s\n", node, pid, (int)size, (char *)text);
}

static void changed(cpg_handle_t h, const struct cpg_name *g, const struct cpg_address *members, size_t count,
                    const struct cpg_address *left, size_t lefts, const struct cpg_address *come, size_t comes) {
    note("view");
    for (size_t k = 0; k < count; k++) printf(" %u/%u", members[k].nodeid, members[k].pid);
    printf("\n");
}

static int fail(const char *why) {
    fprintf(stderr, "%s\n", why);
    return 2;
}

int main(int count, char **word) {
    if (count != 3) return fail("usage: cpg_record SECONDS MILLISECONDS_APART");
    cpg_handle_t handle;
    cpg_callbacks_t callbacks = {delivered, changed};
    struct cpg_name group = {5, "vsync"};
    struct pollfd input = {.events = POLLIN};
    unsigned node;
    double end = now() + atof(word[1]), due = 0;
    setlinebuf(stdout);
    while (cpg_initialize(&handle, &callbacks) != CS_OK)
        if (usleep(100000), now() > end) return fail("Corosync does not answer: start it, and run this as root");
    while (cpg_local_get(handle, &node) != CS_OK || cpg_join(handle, &group) != CS_OK)
        if (usleep(100000), now() > end) return fail("cannot join the group: Corosync is not ready");
    cpg_fd_get(handle, &input.fd);
    note("me %u/%u\n", node, getpid());
    for (int sent = 0, noted = 0; now() < end;) {
        if (poll(&input, 1, 1) > 0 && cpg_dispatch(handle, CS_DISPATCH_ALL) != CS_OK) return fail("Corosync is gone");
        if (now() < due) continue;
        char text[16];
        struct iovec message = {text, sprintf(text, "%d", sent + 1)};
        if (noted == sent) note("send %d\n", ++noted); /* once, however often it has to be tried */
        sent += cpg_mcast_joined(handle, CPG_TYPE_AGREED, &message, 1) == CS_OK;
        due = now() + atof(word[2]) / 1000;
    }
    return 0;
}
