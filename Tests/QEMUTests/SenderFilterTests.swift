import ClusterModel
import Foundation
import Testing

@testable import QEMU

@Suite("What a guest may send from", .timeLimit(.minutes(1)))
struct SenderFilterTests {
    private static func definition(_ change: (inout VMInterface) -> Void) -> VMDefinition {
        var definition = Sample.definition(disks: 0, interfaces: 1)
        definition.interfaces[0].mac = Frame.own
        change(&definition.interfaces[0])
        return definition
    }
    private static let addresses = ["192.0.2.10", "198.51.100.0/24", "198.51.100.7", "2001:db8::10"].compactMap { IPNetwork($0) }

    @Test("A machine that may send from any address has no table; each adapter with a filter has a chain")
    func chains() throws {
        #expect(SenderFilter(of: Sample.definition(disks: 0, interfaces: 2)) == nil)
        var definition = Sample.definition(disks: 0, interfaces: 3)
        definition.interfaces[1].hasMACFilter = true
        definition.interfaces[2].port = 5
        definition.interfaces[2].addresses = [try #require(IPNetwork("192.0.2.10"))]
        let filter = try #require(SenderFilter(of: definition))
        let stem = TapDevice(machine: Sample.id, adapter: 0).name.dropLast(2)
        #expect(filter.table == "apus-" + stem.dropFirst(2))
        #expect(
            filter.text.hasPrefix("table netdev \(filter.table)\ndelete table netdev \(filter.table)\ntable netdev \(filter.table) {\n"))
        #expect(filter.text.matches(of: /chain (\S+)/).map { String($0.1) } == ["\(stem)-1", "\(stem)-5"])
        // Guests that bond their adapters send on one from the address of the other.
        #expect(filter.text.contains("ether saddr != { 52:54:00:00:00:00, 52:54:00:00:00:01, 52:54:00:00:00:02 } counter drop"))
        #expect(filter.text.contains("ip saddr { 192.0.2.10 } accept"))
    }

    @Test("The kernel lets through what is the guest's own, tagged or not, and drops what is not, in a namespace of the test's own")
    func kernel() async throws {
        let bed = try await TestBed()
        let filters: [(name: String, definition: VMDefinition, passes: @Sendable (Frame) -> Bool)] = [
            ("none", Self.definition { _ in }, { _ in true }),
            ("MAC", Self.definition { $0.hasMACFilter = true }, { !$0.isForeignMAC }),
            (
                "MAC and IP",
                Self.definition {
                    $0.hasMACFilter = true
                    $0.addresses = Self.addresses
                }, { !$0.isForeignMAC && !$0.isForeignIP }
            ),
            ("IP", Self.definition { $0.addresses = Self.addresses }, { !$0.isForeignIP }),
        ]
        try await inOwnNamespaces(bed) {
            _ = try runHere("/sbin/ip", "link", "add", "br0", "type", "bridge", "mcast_snooping", "0")
            _ = try runHere("/sbin/ip", "link", "set", "br0", "up")
            let other = TapDevice(machine: UUID(), adapter: 0)
            for tap in [TapDevice(machine: Sample.id, adapter: 0), other] {
                try tap.createBlocking(bridge: "br0", mac: Frame.own, user: bed.user)
            }
            let guest = try TapEnd(TapDevice(machine: Sample.id, adapter: 0))
            let peer = try TapEnd(other)
            let hello = Frame.ipv4("hello", from: "192.0.2.10").bytes
            let isOpen = (0..<300).contains { _ in
                guest.send(hello)
                return peer.receives(hello, within: 10)
            }
            try #require(isOpen, "The bridge forwards nothing.")
            for filter in filters {
                if let text = SenderFilter(of: filter.definition)?.text {
                    try text.write(toFile: bed.folder + "/filter", atomically: true, encoding: .utf8)
                    // Twice, as after somebody else's `flush ruleset`.
                    for _ in 0..<2 { _ = try runHere("/usr/sbin/nft", "-f", bed.folder + "/filter") }
                }
                for frame in Frame.all {
                    guest.send(frame.bytes)
                    // It came, or this one would have overtaken it.
                    let last = Frame.ipv4("last", from: "192.0.2.10", port: .random(in: 5_000...60_000)).bytes
                    guest.send(last)
                    let received = peer.take(until: last)
                    #expect(received.contains(frame.bytes) == filter.passes(frame), "\(frame.name) with the filter \(filter.name)")
                    #expect(received.last == last)
                }
            }
            // The host hands frames to the guest whatever stands in the filter: that is how it gets what came during a switchover.
            peer.send(Frame.ipv4("to the guest", from: "203.0.113.1", mac: Frame.foreign).bytes)
            #expect(guest.receives(Frame.ipv4("to the guest", from: "203.0.113.1", mac: Frame.foreign).bytes, within: 1_000))
        }
    }
}

/// A frame that a guest sends, and whose it pretends to be.
private struct Frame: Sendable {
    static let own = MACAddress("52:54:00:12:34:56")!
    static let foreign = MACAddress("52:54:00:99:99:99")!

    var name: String
    var bytes: [UInt8]
    var isForeignMAC = false
    /// Or of a kind that nobody can tell whose it is.
    var isForeignIP = false

    static let all: [Frame] =
        plain + plain.map(\.tagged) + [
            // Newer kernels look behind the second tag, and so let the guest's own through.
            Frame(name: "foreign IPv4 behind two tags", bytes: ipv4("", from: "192.0.2.99").tagged.tagged.bytes, isForeignIP: true),
            Frame(name: "IPX", bytes: ethernet(own, 0x8137, []), isForeignIP: true),
        ]
    private static let plain: [Frame] = [
        ipv4("IPv4", from: "192.0.2.10"), ipv4("IPv4 of a network", from: "198.51.100.99"),
        ipv4("IPv4 of somebody else", from: "192.0.2.99").foreignIP,
        ipv4("IPv4 from a foreign MAC", from: "192.0.2.10", mac: foreign).foreignMAC,
        ipv4("DHCP", from: "0.0.0.0", port: 67), ipv4("IPv4 from nowhere", from: "0.0.0.0").foreignIP,
        arp("ARP", from: "192.0.2.10", to: "192.0.2.1"), arp("gratuitous ARP", from: "192.0.2.10", to: "192.0.2.10"),
        arp("ARP as the router", from: "192.0.2.1", to: "192.0.2.20").foreignIP,
        arp("ARP for a foreign MAC", from: "192.0.2.10", to: "192.0.2.1", hardware: foreign).foreignMAC,
        arp("ARP probe", from: "0.0.0.0", to: "192.0.2.10"),
        arp("ARP probe of a foreign address", from: "0.0.0.0", to: "192.0.2.1").foreignIP,
        Frame(name: "RARP", bytes: ethernet(own, 0x8035, [UInt8](repeating: 0, count: 28))),
        neighbour("solicitation", 135, from: "2001:db8::10", about: "2001:db8::1"),
        neighbour("solicitation from its link-local address", 135, from: "fe80::5054:ff:fe12:3456", about: "2001:db8::1"),
        neighbour("solicitation from the router's", 135, from: "fe80::1", about: "2001:db8::1").foreignIP,
        neighbour("duplicate address detection", 135, from: "::", about: "2001:db8::10"),
        neighbour("detection of a foreign address", 135, from: "::", about: "2001:db8::1").foreignIP,
        neighbour("router solicitation from nowhere", 133, from: "::", about: "::"),
        neighbour("advertisement", 136, from: "2001:db8::10", about: "2001:db8::10"),
        neighbour("advertisement of the router's address", 136, from: "2001:db8::10", about: "2001:db8::1").foreignIP,
        neighbour("the same behind an option", 136, from: "2001:db8::10", about: "2001:db8::1", hasOption: true).foreignIP,
    ]

    private var foreignIP: Frame { Frame(name: name, bytes: bytes, isForeignMAC: isForeignMAC, isForeignIP: true) }
    private var foreignMAC: Frame { Frame(name: name, bytes: bytes, isForeignMAC: true, isForeignIP: isForeignIP) }
    /// In VLAN 5.
    private var tagged: Frame {
        Frame(
            name: name + ", tagged", bytes: Array(bytes[..<12] + [0x81, 0, 0, 5] + bytes[12...]), isForeignMAC: isForeignMAC,
            isForeignIP: isForeignIP)
    }

    static func ipv4(_ name: String, from sender: String, port: UInt16 = 2_000, mac: MACAddress = own) -> Frame {
        let header: [UInt8] = [0x45, 0, 0, 28, 0, 1, 0, 0, 64, 17]
        let addresses = address(sender) + address("192.0.2.1")
        let sum = zip([0, 0] + header + addresses, 0...).reduce(0) { $0 + Int($1.0) << ($1.1 % 2 == 0 ? 8 : 0) }
        let folded = (sum >> 16) + (sum & 0xffff)
        let checksum = ~UInt16(truncatingIfNeeded: folded + folded >> 16)
        let datagram = two(68) + two(port) + two(8) + two(0)
        return Frame(name: name, bytes: ethernet(mac, 0x0800, header + two(checksum) + addresses + datagram))
    }

    private static func arp(_ name: String, from sender: String, to target: String, hardware: MACAddress = own) -> Frame {
        let body = two(1) + two(0x0800) + [6, 4] + two(1) + hardware.bytes + address(sender) + [0, 0, 0, 0, 0, 0] + address(target)
        return Frame(name: name, bytes: ethernet(own, 0x0806, body))
    }

    private static func neighbour(
        _ name: String, _ type: UInt8, from sender: String, about target: String, hasOption: Bool = false
    ) -> Frame {
        let message = [type, 0, 0, 0, 0, 0, 0, 0] + address(target)
        let body = hasOption ? [58, 0, 1, 4, 0, 0, 0, 0] + message : message
        let header = [0x60, 0, 0, 0] + two(UInt16(body.count)) + [hasOption ? 60 : 58, 255]
        return Frame(name: name, bytes: ethernet(own, 0x86dd, header + address(sender) + address("ff02::1") + body))
    }

    private static func ethernet(_ sender: MACAddress, _ type: UInt16, _ body: [UInt8]) -> [UInt8] {
        [UInt8](repeating: 0xff, count: 6) + sender.bytes + two(type) + body
    }
    private static func address(_ text: String) -> [UInt8] { IPNetwork(text)?.bytes ?? [] }
    private static func two(_ number: UInt16) -> [UInt8] { [UInt8(number >> 8), UInt8(number & 255)] }
}

/// The guest's end of a tap, as QEMU holds it.
final class TapEnd {
    private let file: Int32
    /// `virtio_net_hdr` of a frame without offloads.
    private static let header = [UInt8](repeating: 0, count: 10)

    init(_ tap: TapDevice) throws {
        file = open("/dev/net/tun", O_RDWR | O_CLOEXEC)
        try #require(file >= 0)
        // struct ifreq: 16 bytes of name, then flags IFF_TAP, IFF_NO_PI, IFF_VNET_HDR; TUNSETIFF (linux/if_tun.h).
        var request = [UInt8](repeating: 0, count: 40)
        request.replaceSubrange(0..<tap.name.utf8.count, with: tap.name.utf8)
        (request[16], request[17]) = (0x02, 0x50)
        try #require(ioctl(file, 0x4004_54ca, &request) == 0, "\(systemMessage(errno))")
    }
    deinit { close(file) }

    func send(_ frame: [UInt8]) {
        let bytes = Self.header + frame
        #expect(write(file, bytes, bytes.count) == bytes.count)
    }

    private func take(within milliseconds: Int32) -> [UInt8]? {
        var ready = pollfd(fd: file, events: Int16(POLLIN), revents: 0)
        guard poll(&ready, 1, milliseconds) == 1 else { return nil }
        var bytes = [UInt8](repeating: 0, count: 2_048)
        let count = read(file, &bytes, bytes.count)
        return count > Self.header.count ? Array(bytes[Self.header.count..<count]) : nil
    }

    /// All that comes, up to a frame, or until nothing comes for a second.
    func take(until last: [UInt8]) -> [[UInt8]] {
        var frames: [[UInt8]] = []
        while frames.last != last, let frame = take(within: 1_000) { frames.append(frame) }
        return frames
    }

    func receives(_ frame: [UInt8], within milliseconds: Int32) -> Bool {
        while let next = take(within: milliseconds) { if next == frame { return true } }
        return false
    }
}
