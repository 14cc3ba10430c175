// C because glibc's `struct tcp_info` lacks the field, and the kernel's header conflicts with glibc's.
#pragma once

// The receive window that the peer of a TCP socket has advertised, in bytes, or -errno.
long ctcp_peer_window(int socket);
