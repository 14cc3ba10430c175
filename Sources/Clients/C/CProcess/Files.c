#define _GNU_SOURCE
#include "CProcess.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mount.h>
#include <unistd.h>

// Closes a descriptor and returns `result` with its errno.
static int closing(int descriptor, int result) {
    int error = errno;
    close(descriptor);
    errno = error;
    return result;
}

int cprocess_memory_file(const char *capacity) {
    int context = fsopen("tmpfs", FSOPEN_CLOEXEC);
    if (context < 0) return -1;
    // A kernel without transparent huge pages rejects the option with EINVAL.
    if ((fsconfig(context, FSCONFIG_SET_STRING, "huge", "advise", 0) != 0 && errno != EINVAL) ||
        fsconfig(context, FSCONFIG_SET_STRING, "size", capacity, 0) != 0 || fsconfig(context, FSCONFIG_CMD_CREATE, NULL, NULL, 0) != 0)
        return closing(context, -1);
    int root = closing(context, fsmount(context, FSMOUNT_CLOEXEC, MOUNT_ATTR_NOEXEC | MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV));
    if (root < 0) return -1;
    return closing(root, openat(root, ".", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600));
}

int cprocess_open_reference(const char *path) { return open(path, O_PATH | O_CLOEXEC); }

int cprocess_exchange(const char *first, const char *second) { return renameat2(AT_FDCWD, first, AT_FDCWD, second, RENAME_EXCHANGE); }
