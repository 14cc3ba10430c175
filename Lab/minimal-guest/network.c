/* network.c - ARP, neighbor discovery, and the echo of ICMP, UDP and test frames. The guest does not reassemble IP fragments.
 *
 * Each reply_to function replaces a request with its reply, and returns the length of the reply, or 0 if there is none. */
#include "guest.h"

enum { type_ipv4 = 0x0800, type_arp = 0x0806, type_vlan = 0x8100, type_ipv6 = 0x86dd, type_test = 0x88b5, test_vlan = 5 };
enum { protocol_icmp = 1, protocol_tcp = 6, protocol_udp = 17, protocol_icmpv6 = 58 };
enum { ethernet_size = 14, arp_size = 28, ipv4_size = 20, ipv6_size = 40 };

u8 own_ipv4[4] = {10, 77};
static u8 own_ipv6[16] = {0xfd, 0x77};
static const u8 broadcast[6] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff};
static const u8 arp_request[8] = {0, 1, 8, 0, 6, 4, 0, 1};

static u32 add_words(u32 sum, const u8 *data, u32 length) {
    for (; length > 1; data += 2, length -= 2) sum += get16(data);
    return length ? sum + (*data << 8) : sum;
}

/* Stores the Internet checksum (RFC 1071) at `offset`. `sum` is the sum of the pseudo-header. */
static void set_checksum(u8 *data, u32 length, u32 offset, u32 sum) {
    put16(data + offset, 0);
    sum = add_words(sum, data, length);
    while (sum >> 16) sum = (sum & 0xffff) + (sum >> 16);
    put16(data + offset, ~sum);
}

static u32 reply_to_arp(u8 *packet, u32 length) {
    if (length < arp_size || !equal(packet, arp_request, 8) || !equal(packet + 24, own_ipv4, 4)) return 0;
    packet[7] = 2;
    copy(packet + 18, packet + 8, 10);
    copy(packet + 8, own_mac, 6);
    copy(packet + 14, own_ipv4, 4);
    return arp_size;
}

/* `addresses` has the source and the destination of the reply, with `size` bytes each. */
static u32 reply_to_transport(u8 protocol, u8 *data, u32 length, const u8 *addresses, u32 size) {
    if (protocol == protocol_udp && length >= 8 && get16(data + 2) == echo_port) {
        /* Swapping the addresses and ports does not change the checksum. */
        put32(data, echo_port << 16 | get16(data));
        return length;
    }
    if (protocol != protocol_tcp) return 0;
    length = tcp_reply(data, length, addresses + size, size);
    if (length) set_checksum(data, length, 16, add_words(protocol + length, addresses, 2 * size));
    return length;
}

static u32 reply_to_icmp(u8 *message, u32 length) {
    enum { echo_reply = 0, echo_request = 8 };
    if (length < 8 || message[0] != echo_request) return 0;
    message[0] = echo_reply;
    set_checksum(message, length, 2, 0);
    return length;
}

static u32 reply_to_ipv4(u8 *packet, u32 length) {
    if (length < ipv4_size || packet[0] != 0x45 || !equal(packet + 16, own_ipv4, 4)) return 0;
    u32 total = get16(packet + 2);
    bool is_fragment = get16(packet + 6) & 0x3fff;
    if (total < ipv4_size || total > length || is_fragment) return 0;
    copy(packet + 16, packet + 12, 4);
    copy(packet + 12, own_ipv4, 4);
    u8 protocol = packet[9], *data = packet + ipv4_size;
    length = total - ipv4_size;
    length = protocol == protocol_icmp ? reply_to_icmp(data, length) : reply_to_transport(protocol, data, length, packet + 12, 4);
    if (!length) return 0;
    put16(packet + 2, ipv4_size + length);
    packet[8] = 64;
    set_checksum(packet, ipv4_size, 10, 0);
    return ipv4_size + length;
}

static u32 reply_to_icmpv6(u8 *message, u32 length, const u8 *addresses, bool is_for_guest) {
    enum { echo_request = 128, echo_reply = 129, solicitation = 135, advertisement = 136 };
    if (length >= 8 && message[0] == echo_request && is_for_guest) {
        message[0] = echo_reply;
    } else if (length >= 24 && message[0] == solicitation && equal(message + 8, own_ipv6, 16)) {
        /* The flags are Solicited and Override, and the option is the target's link-layer address (RFC 4861, 4.4). */
        message[0] = advertisement;
        put32(message + 4, 0x60000000);
        put16(message + 24, 0x0201);
        copy(message + 26, own_mac, 6);
        length = 32;
    } else {
        return 0;
    }
    set_checksum(message, length, 2, add_words(protocol_icmpv6 + length, addresses, 32));
    return length;
}

static u32 reply_to_ipv6(u8 *packet, u32 length) {
    if (length < ipv6_size || get16(packet + 4) > length - ipv6_size) return 0;
    bool is_for_guest = equal(packet + 24, own_ipv6, 16);
    copy(packet + 24, packet + 8, 16);
    copy(packet + 8, own_ipv6, 16);
    u8 protocol = packet[6], *data = packet + ipv6_size;
    length = get16(packet + 4);
    if (protocol == protocol_icmpv6) length = reply_to_icmpv6(data, length, packet + 8, is_for_guest);
    else length = is_for_guest ? reply_to_transport(protocol, data, length, packet + 8, 16) : 0;
    if (!length) return 0;
    put16(packet + 4, length);
    /* Neighbor discovery requires this hop limit. */
    packet[7] = 255;
    return ipv6_size + length;
}

/* Lab/guest/frames.c describes the payload. */
static u32 reply_to_test(u8 *payload, u32 length) {
    if (length < 24 || !equal(payload, "APUF\1", 5)) return 0;
    payload[4] = 2;
    return length;
}

static u32 reply_to_tagged(u8 *tag, u32 length) {
    if (length < 4 || (get16(tag) & 0xfff) != test_vlan || get16(tag + 2) != type_test) return 0;
    return reply_to_test(tag + 4, length - 4) ? length : 0;
}

u32 network_reply(u8 *frame, u32 length) {
    if (length < ethernet_size) return 0;
    u16 type = get16(frame + 12);
    bool is_ipv6_multicast = type == type_ipv6 && get16(frame) == 0x3333;
    if (!equal(frame, own_mac, 6) && !equal(frame, broadcast, 6) && !is_ipv6_multicast) return 0;
    u8 *payload = frame + ethernet_size;
    length -= ethernet_size;
    switch (type) {
    case type_arp: length = reply_to_arp(payload, length); break;
    case type_ipv4: length = reply_to_ipv4(payload, length); break;
    case type_ipv6: length = reply_to_ipv6(payload, length); break;
    case type_test: length = reply_to_test(payload, length); break;
    case type_vlan: length = reply_to_tagged(payload, length); break;
    default: return 0;
    }
    copy(frame, frame + 6, 6);
    copy(frame + 6, own_mac, 6);
    return length ? ethernet_size + length : 0;
}

void network_start(void) {
    copy(own_ipv4 + 2, own_mac + 4, 2);
    copy(own_ipv6 + 14, own_mac + 4, 2);

    /* A gratuitous ARP reply updates switches and neighbors. */
    u8 frame[ethernet_size + arp_size], *packet = frame + ethernet_size;
    copy(frame, broadcast, 6);
    copy(frame + 6, own_mac, 6);
    put16(frame + 12, type_arp);
    copy(packet, arp_request, 8);
    packet[7] = 2;
    copy(packet + 8, own_mac, 6);
    copy(packet + 14, own_ipv4, 4);
    copy(packet + 18, packet + 8, 10);
    adapter_send(frame, sizeof frame);
}
