// The Linux calls that EmulatedDisks needs and that Swift cannot import. Each function returns -1 and sets errno on failure.
#ifndef CLOCALDISK_H
#define CLOCALDISK_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct clocal_status {
    bool is_file, is_device;
    uint32_t major, minor;
};

int clocal_get_status(const char *path, struct clocal_status *status);
int clocal_get_file_system(const char *path, uint64_t *available_bytes, bool *is_in_memory);
// Turns O_DIRECT on or off.
int clocal_set_direct(int descriptor, bool is_direct);
// Takes an exclusive lock without waiting. Unlike flock(2), it does not conflict with udev.
int clocal_lock(int descriptor);
int clocal_allocate(int descriptor, uint64_t offset, uint64_t length);
// Zeroes a range of a file or device, and keeps it allocated.
int clocal_zero(int descriptor, uint64_t offset, uint64_t length);
// Returns the space of a range of a file to the file system. The range reads as zeros afterward.
int clocal_deallocate(int descriptor, uint64_t offset, uint64_t length);
// Returns the start of the next data or hole at or after an offset. It fails with ENXIO if no data follows.
off_t clocal_seek(int descriptor, uint64_t offset, bool to_data);
int clocal_disable_copy_on_write(int descriptor);
ssize_t clocal_write(int descriptor, const void *data, size_t length, uint64_t offset, bool is_durable);
// Returns a nonblocking eventfd.
int clocal_event(void);
// Attaches a loop device with direct I/O, and returns its descriptor. The kernel detaches the device after its last user.
int clocal_attach_loop(int file, uint32_t block_size, int *number);
// Updates the size of a loop device from its file.
int clocal_resize_loop(int loop);

// Linux AIO. A context holds up to CLOCAL_AIO_DEPTH requests.
#define CLOCAL_AIO_DEPTH 128

struct clocal_aio_request {
    uint64_t tag, offset;
    const void *data;
    size_t length;
    bool is_write;
};

struct clocal_aio_result {
    uint64_t tag;
    // The number of bytes transferred, or a negative errno value.
    int64_t status;
};

int clocal_aio_create(unsigned long *context);
// Blocks until all requests have completed.
int clocal_aio_destroy(unsigned long context);
// Submits requests with RWF_NOWAIT, and returns how many the kernel accepted. Each completion signals the eventfd `event`.
int clocal_aio_submit(unsigned long context, int descriptor, int event, const struct clocal_aio_request *requests, int count);
// Returns the number of completed requests without waiting. `results` must have CLOCAL_AIO_DEPTH elements.
int clocal_aio_collect(unsigned long context, struct clocal_aio_result *results);

#endif
