#define _GNU_SOURCE
#include "CLocalDisk.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <linux/fs.h>
#include <linux/loop.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/uio.h>
#include <unistd.h>

int clocal_get_status(const char *path, struct clocal_status *status) {
    struct stat found;
    if (stat(path, &found) < 0) return -1;
    *status = (struct clocal_status){S_ISREG(found.st_mode), S_ISBLK(found.st_mode), major(found.st_rdev), minor(found.st_rdev)};
    return 0;
}

int clocal_get_file_system(const char *path, uint64_t *available_bytes, bool *is_in_memory) {
    struct statfs found;
    if (statfs(path, &found) < 0) return -1;
    *available_bytes = (uint64_t)found.f_bavail * found.f_frsize;
    *is_in_memory = found.f_type == TMPFS_MAGIC || found.f_type == RAMFS_MAGIC;
    return 0;
}

int clocal_set_direct(int descriptor, bool is_direct) { return fcntl(descriptor, F_SETFL, is_direct ? O_DIRECT : 0); }

int clocal_lock(int descriptor) {
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    return fcntl(descriptor, F_OFD_SETLK, &lock);
}

int clocal_allocate(int descriptor, uint64_t offset, uint64_t length) {
    return TEMP_FAILURE_RETRY(fallocate(descriptor, 0, (off_t)offset, (off_t)length));
}

int clocal_zero(int descriptor, uint64_t offset, uint64_t length) {
    return TEMP_FAILURE_RETRY(fallocate(descriptor, FALLOC_FL_ZERO_RANGE | FALLOC_FL_KEEP_SIZE, (off_t)offset, (off_t)length));
}

int clocal_deallocate(int descriptor, uint64_t offset, uint64_t length) {
    return TEMP_FAILURE_RETRY(fallocate(descriptor, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)offset, (off_t)length));
}

off_t clocal_seek(int descriptor, uint64_t offset, bool to_data) {
    return lseek(descriptor, (off_t)offset, to_data ? SEEK_DATA : SEEK_HOLE);
}

int clocal_disable_copy_on_write(int descriptor) {
    int flags = 0;
    if (ioctl(descriptor, FS_IOC_GETFLAGS, &flags) < 0) return -1;
    flags |= FS_NOCOW_FL;
    return ioctl(descriptor, FS_IOC_SETFLAGS, &flags);
}

ssize_t clocal_write(int descriptor, const void *data, size_t length, uint64_t offset, bool is_durable) {
    struct iovec vector = {(void *)data, length};
    return pwritev2(descriptor, &vector, 1, (off_t)offset, is_durable ? RWF_DSYNC : 0);
}

int clocal_event(void) { return eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK); }

static void close_keeping_errno(int descriptor) {
    int code = errno;
    close(descriptor);
    errno = code;
}

int clocal_attach_loop(int file, uint32_t block_size, int *number) {
    int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);
    if (control < 0) return -1;
    *number = ioctl(control, LOOP_CTL_GET_FREE);
    close_keeping_errno(control);
    if (*number < 0) return -1;
    char path[32];
    snprintf(path, sizeof path, "/dev/loop%d", *number);
    int loop = open(path, O_RDWR | O_CLOEXEC);
    if (loop < 0) return -1;
    struct loop_config config = {.fd = (uint32_t)file, .block_size = block_size, .info.lo_flags = LO_FLAGS_AUTOCLEAR | LO_FLAGS_DIRECT_IO};
    if (ioctl(loop, LOOP_CONFIGURE, &config) == 0) return loop;
    close_keeping_errno(loop);
    return -1;
}

int clocal_resize_loop(int loop) { return ioctl(loop, LOOP_SET_CAPACITY, 0); }

int clocal_aio_create(unsigned long *context) {
    *context = 0;
    return (int)syscall(SYS_io_setup, CLOCAL_AIO_DEPTH, context);
}

int clocal_aio_destroy(unsigned long context) { return (int)syscall(SYS_io_destroy, context); }

int clocal_aio_submit(unsigned long context, int descriptor, int event, const struct clocal_aio_request *requests, int count) {
    // The kernel copies the control blocks during the call.
    struct iocb blocks[CLOCAL_AIO_DEPTH], *list[CLOCAL_AIO_DEPTH];
    if (count > CLOCAL_AIO_DEPTH) count = CLOCAL_AIO_DEPTH;
    for (int i = 0; i < count; i++) {
        blocks[i] = (struct iocb){
            .aio_data = requests[i].tag, .aio_lio_opcode = requests[i].is_write ? IOCB_CMD_PWRITE : IOCB_CMD_PREAD,
            .aio_rw_flags = RWF_NOWAIT, .aio_fildes = (uint32_t)descriptor, .aio_buf = (uintptr_t)requests[i].data,
            .aio_nbytes = requests[i].length, .aio_offset = (int64_t)requests[i].offset, .aio_flags = IOCB_FLAG_RESFD,
            .aio_resfd = (uint32_t)event};
        list[i] = &blocks[i];
    }
    return (int)syscall(SYS_io_submit, context, (long)count, list);
}

int clocal_aio_collect(unsigned long context, struct clocal_aio_result *results) {
    struct io_event events[CLOCAL_AIO_DEPTH];
    struct timespec no_wait = {0, 0};
    int count = (int)TEMP_FAILURE_RETRY(syscall(SYS_io_getevents, context, 0L, (long)CLOCAL_AIO_DEPTH, events, &no_wait));
    for (int i = 0; i < count; i++) results[i] = (struct clocal_aio_result){events[i].data, events[i].res};
    return count;
}
