/* tcp.c - the TCP echo service, without buffers and timers.
 *
 * The guest uses the client's sequence numbers as its own, so each segment is echoed with the number that it arrived with. The guest
 * acknowledges data only when the client has its echo, or receives the echo in the same segment. The client's retransmissions
 * therefore repair a loss in either direction.
 *
 * The guest resets connections that it does not know. A connection that survives thus proves that the guest has not rebooted. */
#include "guest.h"

enum { fin = 1, syn = 2, rst = 4, psh = 8, ack = 16 };
enum { header_size = 20, max_segment_size = 1440, max_connections = 64 };

static struct connection {
    u8 peer[16];
    u16 peer_size, port;
    /* The last acknowledgment number that the guest has sent. */
    u32 acknowledged;
    u64 last_use;
} connections[max_connections];

static bool is_after(u32 left, u32 right) { return (int)(left - right) > 0; }

/* Returns the connection of a client, or null. With `creates`, a new connection replaces the least recently used one. */
static struct connection *find(const u8 *peer, u32 peer_size, u16 port, bool creates) {
    struct connection *oldest = connections;
    for (struct connection *each = connections; each < connections + max_connections; each++) {
        if (each->port == port && each->peer_size == peer_size && equal(each->peer, peer, peer_size)) return each;
        if (each->last_use < oldest->last_use) oldest = each;
    }
    if (!creates) return 0;
    copy(oldest->peer, peer, peer_size);
    oldest->peer_size = peer_size;
    oldest->port = port;
    return oldest;
}

/* Turns the header into that of a reply with `size` bytes. The reply keeps the window of the client. */
static u32 set_header(u8 *segment, u32 size, u8 flags, u32 sequence, u32 acknowledgment) {
    put32(segment, (u32)get16(segment + 2) << 16 | get16(segment));
    put32(segment + 4, sequence);
    put32(segment + 8, acknowledgment);
    segment[12] = size / 4 << 4;
    segment[13] = flags;
    return size;
}

u32 tcp_reply(u8 *segment, u32 length, const u8 *peer, u32 peer_size) {
    u32 data_offset = (segment[12] >> 4) * 4;
    u8 flags = segment[13];
    if (data_offset < header_size || data_offset > length || flags & rst) return 0;
    u32 data_size = length - data_offset, start = get32(segment + 4), end = start + data_size + !!(flags & syn) + !!(flags & fin);
    /* The client has received the echo up to this number. */
    u32 echoed = get32(segment + 8);

    bool opens = (flags & (syn | ack)) == syn;
    struct connection *connection = get16(segment + 2) == echo_port ? find(peer, peer_size, get16(segment), opens) : 0;
    if (!connection) return set_header(segment, header_size, rst | ack, flags & ack ? echoed : 0, end);
    connection->last_use = now();
    if (opens) {
        put32(segment + header_size, 0x0204 << 16 | max_segment_size);
        return set_header(segment, header_size + 4, syn | ack, start, connection->acknowledged = start + 1);
    }
    if (!(flags & ack)) return 0;

    bool fits_window = !is_after(start + data_size, echoed + get16(segment + 14));
    if (start != end && is_after(end, echoed) && fits_window) {
        connection->acknowledged = is_after(start, echoed) ? echoed : end;
        copy(segment + header_size, segment + data_offset, data_size);
        return set_header(segment, header_size, ack | (flags & (psh | fin)), start, connection->acknowledged) + data_size;
    }
    /* A segment before `echoed` is a retransmission or a probe, and needs a reply. */
    if (!is_after(echoed, connection->acknowledged) && !is_after(echoed, start)) return 0;
    return set_header(segment, header_size, ack, echoed, connection->acknowledged = echoed);
}
