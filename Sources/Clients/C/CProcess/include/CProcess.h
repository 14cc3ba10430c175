#pragma once
// What Swift cannot do itself: code between fork(2) and execve(2), where only async-signal-safe calls are allowed, and the
// ioctl(2), rtnetlink(7) and pidfd calls whose request numbers or structures are C macros.

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

// How far a process on its way to execve(2) came.
enum cprocess_stage {
    CPROCESS_STAGE_PIPE = 1,
    CPROCESS_STAGE_FORK,
    CPROCESS_STAGE_IDENTITY,
    CPROCESS_STAGE_RECORD,
    CPROCESS_STAGE_DESCRIPTORS,
    CPROCESS_STAGE_GROUPS,
    CPROCESS_STAGE_USER,
    CPROCESS_STAGE_NO_NEW_PRIVILEGES,
    CPROCESS_STAGE_EXECUTE,
    CPROCESS_STAGE_DEADLINE,
    CPROCESS_STAGE_HUGE_PAGES,
};

struct cprocess_spawn_request {
    const char *path;
    char *const *arguments;    // ends with NULL
    char *const *environment;  // ends with NULL
    uid_t user;
    gid_t group;
    const gid_t *groups;
    size_t group_count;
    int input_descriptor;   // becomes standard input; -1 for /dev/null
    int log_descriptor;     // becomes standard output and standard error
    int record_descriptor;  // receives "PID START-TICKS\n" before execve(2)
    int deadline_milliseconds;
    int avoids_huge_pages;  // nonzero disables transparent huge pages for the program
    uint64_t locked_memory_bytes;  // nonzero sets RLIMIT_MEMLOCK; a failure is written to the log
};

struct cprocess_spawn_result {
    pid_t pid;
    uint64_t start_ticks;  // field 22 of /proc/PID/stat, proc(5)
    int stage;             // where it failed, enum cprocess_stage
    int error;             // errno
};

// Starts a program that is no child of the caller (so nobody but init need wait for it), in a session of its own, as another
// user, without a way back to privileges, with no descriptor open but 0 (the input), 1 and 2 (the log). The record is written
// by the process itself before it runs the program: whatever happens to the caller, no program runs without one.
// Returns 0 once the program runs, else -1 and the stage.
int cprocess_spawn_detached(const struct cprocess_spawn_request *request, struct cprocess_spawn_result *result);

// Opens a file to read, as another user may. The calling thread has no other rights from then on, and should end. -1 and errno.
int cprocess_open_as(const char *path, uid_t user, gid_t group, const gid_t *groups, size_t group_count);

// Creates a file without a name on a tmpfs of its own, which is mounted nowhere and uses huge pages where madvise(2) asks for them.
// `capacity` is the size of the tmpfs, as for mount(8). The kernel frees both when the file is no longer open. -1 and errno.
int cprocess_memory_file(const char *capacity);
// Opens a path without access to its content (O_PATH). -1 and errno.
int cprocess_open_reference(const char *path);
// Swaps two paths atomically (RENAME_EXCHANGE). -1 and errno.
int cprocess_exchange(const char *first, const char *second);

// pidfd_open(2): -1 and errno (ESRCH when there is no such process).
int cprocess_pidfd_open(pid_t pid);
// pidfd_send_signal(2): never reaches another process that got the same number. -1 and errno.
int cprocess_pidfd_signal(int pidfd, int signal);
// Waits until the process behind the descriptor has ended: 1, or 0 when the time is over, or -1 and errno.
int cprocess_pidfd_wait(int pidfd, int milliseconds);

// Makes a persistent tap device with virtio-net headers that `owner` may attach to, with the bridge's MTU, plugged into the
// bridge, if asked, and up. An unattached tap of that name is taken over. Returns 0, else an errno and in `step` what was tried.
int cprocess_tap_create(const char *name, uid_t owner, const char *bridge, const uint8_t mac[6], int plugged, int multiqueue,
                        const char **step);
// Plugs a network device into a bridge. Returns 0, else an errno.
int cprocess_link_plug(const char *name, const char *bridge);
// Removes a network device. Returns 0, else an errno: ENODEV when there is none of that name.
int cprocess_link_delete(const char *name);
