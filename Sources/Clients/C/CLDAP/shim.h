// libldap is loaded at run time, because its file name differs between Debian releases. The headers provide only the types.
#include <dlfcn.h>
#include <ldap.h>
#include <openldap.h>
#include <sys/syscall.h>
#include <unistd.h>

#define CLDAP_FUNCTIONS(F) \
    F(ldap_init_fd) F(ldap_unbind_ext) F(ldap_set_option) F(ldap_get_option) F(ldap_install_tls) F(ldap_start_tls_s) \
    F(ldap_sasl_bind_s) F(ldap_search_ext_s) F(ldap_first_entry) F(ldap_next_entry) F(ldap_get_dn) F(ldap_get_values_len) \
    F(ldap_value_free_len) F(ldap_msgfree) F(ldap_memfree) F(ldap_err2string)

#define CLDAP_FIELD(name) __typeof__(name) *name;
typedef struct { CLDAP_FUNCTIONS(CLDAP_FIELD) } cldap_functions;

#define CLDAP_RESOLVE(name) if (!(functions->name = dlsym(library, #name))) return dlerror();
// Returns NULL, or the error message of the dynamic loader.
static inline const char *cldap_load(const char *file, cldap_functions *functions) {
    void *library = dlopen(file, RTLD_NOW | RTLD_LOCAL);
    if (!library) return dlerror();
    CLDAP_FUNCTIONS(CLDAP_RESOLVE)
    return NULL;
}

// memfd_create(2) with MFD_CLOEXEC, which glibc declares only with _GNU_SOURCE.
static inline int cldap_memory_file(void) { return (int)syscall(SYS_memfd_create, "ldap-ca", 1U); }
