// Operations on a tap that another process has open: queue selection, and sending as its guest.
#define _GNU_SOURCE
#include "CPacketSocket.h"

#include <dirent.h>
#include <errno.h>
#include <linux/bpf.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

// Loads the eBPF program "return 0".
static int load_first_queue_program(void) {
    const struct bpf_insn code[] = {
        {.code = BPF_ALU64 | BPF_MOV | BPF_K, .dst_reg = BPF_REG_0, .imm = 0},
        {.code = BPF_JMP | BPF_EXIT},
    };
    union bpf_attr attributes;
    memset(&attributes, 0, sizeof attributes);
    attributes.prog_type = BPF_PROG_TYPE_SOCKET_FILTER;
    attributes.insns = (uintptr_t)code;
    attributes.insn_cnt = sizeof code / sizeof *code;
    // The license only controls access to kernel helpers, and the program calls none.
    attributes.license = (uintptr_t)"";
    const int program = (int)syscall(SYS_bpf, BPF_PROG_LOAD, &attributes, sizeof attributes);
    return program < 0 ? -errno : program;
}

// Duplicates one of the descriptors that `process` has for the tap. Opening /dev/net/tun instead would attach another queue, and the
// kernel drops the frames of a queue when it is detached.
static int duplicate_tap(int process, const char *interface) {
    const int pidfd = (int)syscall(SYS_pidfd_open, process, 0);
    if (pidfd < 0) return -errno;
    char path[32];
    snprintf(path, sizeof path, "/proc/%d/fd", process);
    DIR *descriptors = opendir(path);
    int result = descriptors ? -ENODEV : -errno;
    for (struct dirent *entry; descriptors && result < 0 && (entry = readdir(descriptors));) {
        char target[64] = {0};
        if (readlinkat(dirfd(descriptors), entry->d_name, target, sizeof target - 1) < 0 || !strstr(target, "/net/tun")) continue;
        const int tap = (int)syscall(SYS_pidfd_getfd, pidfd, atoi(entry->d_name), 0);
        struct ifreq request = {0};
        if (tap < 0)
            result = -errno;
        else if (ioctl(tap, TUNGETIFF, &request) == 0 && strncmp(request.ifr_name, interface, IFNAMSIZ) == 0)
            result = tap;
        else
            close(tap);
    }
    if (descriptors) closedir(descriptors);
    close(pidfd);
    return result;
}

int cpacket_steer(int process, const char *interface, int to_first_queue) {
    const int tap = duplicate_tap(process, interface);
    if (tap < 0) return tap;
    // -1 removes the program.
    int program = to_first_queue ? load_first_queue_program() : -1;
    int result = to_first_queue && program < 0 ? program : 0;
    if (result == 0 && ioctl(tap, TUNSETSTEERINGEBPF, &program) < 0) result = -errno;
    if (program >= 0) close(program);
    close(tap);
    return result;
}

int cpacket_open_as_guest(int process, const char *interface, int *header_length) {
    const int tap = duplicate_tap(process, interface);
    if (tap < 0) return tap;
    struct ifreq request = {0};
    if (ioctl(tap, TUNGETIFF, &request) < 0 || ioctl(tap, TUNGETVNETHDRSZ, header_length) < 0) {
        const int reason = errno;
        close(tap);
        return -reason;
    }
    if (!(request.ifr_flags & IFF_VNET_HDR)) *header_length = 0;
    return tap;
}
