// Ceph is loaded at run time, so hosts without it need no libraries. The headers provide only the types.
#include <dlfcn.h>
#include <rados/librados.h>
#include <rbd/librbd.h>

#define CCEPH_FUNCTIONS(F) \
    F(rados_create2) F(rados_conf_set) F(rados_connect) F(rados_shutdown) F(rados_cluster_fsid) \
    F(rados_getaddrs) F(rados_mon_command) F(rados_osd_command) F(rados_buffer_free) F(rados_wait_for_latest_osdmap) \
    F(rados_ioctx_create) F(rados_ioctx_destroy) F(rados_ioctx_get_id) F(rados_set_pool_full_try) F(rados_remove) F(rados_append) \
    F(rados_aio_create_completion2) F(rados_aio_read) F(rados_aio_stat) F(rados_aio_wait_for_complete) \
    F(rados_aio_get_return_value) F(rados_aio_get_version) F(rados_aio_release) \
    F(rados_create_write_op) F(rados_release_write_op) F(rados_write_op_create) F(rados_write_op_assert_version) \
    F(rados_write_op_write_full) F(rados_write_op_truncate) F(rados_write_op_operate) \
    F(rbd_create2) F(rbd_remove) F(rbd_open) F(rbd_open_read_only) F(rbd_close) F(rbd_resize2) \
    F(rbd_get_id) F(rbd_get_size) F(rbd_get_features) F(rbd_metadata_set) F(rbd_metadata_get) \
    F(rbd_stat) F(rbd_get_overlap) F(rbd_snap_list) \
    F(rbd_config_image_list) F(rbd_config_image_list_cleanup) \
    F(rbd_aio_create_completion) F(rbd_aio_get_return_value) F(rbd_aio_release) \
    F(rbd_aio_read) F(rbd_aio_write) F(rbd_aio_write_zeroes)

#define CCEPH_FIELD(name) __typeof__(name) *name;
typedef struct { CCEPH_FUNCTIONS(CCEPH_FIELD) } cceph_functions;

#define CCEPH_RESOLVE(name) if (!(functions->name = dlsym(library, #name))) return dlerror();
// Loads librbd and, as its dependency, librados. Returns NULL, or the error message of the dynamic loader.
static inline const char *cceph_load(const char *file, cceph_functions *functions) {
    void *library = dlopen(file, RTLD_NOW | RTLD_LOCAL);
    if (!library) return dlerror();
    CCEPH_FUNCTIONS(CCEPH_RESOLVE)
    return NULL;
}
