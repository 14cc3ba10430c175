#!/bin/bash
# with-slowdown.sh COMMAND... - runs a host test. On two cores, the clocks of the hosts run three times slower unless you set otherwise.
export APUS_HOSTS_SLOWDOWN=${APUS_HOSTS_SLOWDOWN:-$(($(nproc) > 2 ? 1 : 3))}
exec "$@"
