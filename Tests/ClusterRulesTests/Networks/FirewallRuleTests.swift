import ClusterModel
import Foundation
import SeededRandom
import Testing

@Suite("Firewall rules")
struct FirewallRuleTests {
    static let longList: String = "in accept tcp port 1" + String(repeating: ",1", count: 64)

    @Test(
        "A rule has one canonical text",
        arguments: [
            ("in accept", "in accept"),
            ("  OUT  Drop 6 to 192.0.2.0/24 port 80,8000-8099,7-7 ", "out drop tcp port 80,8000-8099,7 to 192.0.2.0/24"),
            ("in accept icmpv6 from 2001:DB8:0::1/128 type 128", "in accept icmpv6 type 128 from 2001:db8::1"),
            ("in drop udp source-port 0-65535", "in drop udp source-port 0-65535"), ("out accept 253", "out accept 253"),
        ])
    func canonical(text: String, expected: String) { #expect(FirewallRule(text)?.description == expected) }

    @Test(
        "An invalid rule is rejected with its cause",
        arguments: [
            ("", "Start with in or out"), ("in allow", "accept or drop"), ("in accept ssh", "The protocol must be"),
            ("in accept 256", "The protocol must be"), ("in accept port 22", "Ports need the protocol"),
            ("in accept tcp port", "Add a value after port"), ("in accept tcp port 65536", "A port must be"),
            ("in accept tcp port 9-1", "ascending"), ("in accept tcp port +22", "A port must be"),
            ("in accept tcp port 80, 443", "no spaces"), ("in accept tcp port 1 port 2", "only once"),
            ("in accept tcp dport 22", "Use this form"), ("in accept tcp type 8", "A type needs"),
            ("in accept from 10.0.0.5/8", "Use 10.0.0.5 for one address, or 10.0.0.0/8"),
            ("in accept from example.org", "valid IP address"),
            ("in accept from 192.0.2.1 to ::1", "separate rules"), ("in accept icmp from ::1", "icmpv6 with IPv6"),
            ("in accept\nflush ruleset", "Start with"), (FirewallRuleTests.longList, "64"),
        ])
    func invalid(text: String, cause: String) throws {
        #expect(FirewallRule(text) == nil)
        #expect(FirewallRule.problem(in: text)?.contains(cause) == true, "\(FirewallRule.problem(in: text) ?? "accepted")")
        let json = try JSONEncoder().encode([text])
        #expect(throws: DecodingError.self) { try JSONDecoder().decode([FirewallRule].self, from: json) }
    }

    @Test("Random text is either rejected, or has a plain canonical text that gives the same rule", arguments: UInt64(0)..<5)
    func randomText(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        let conditions = [
            "port 22", "port 1-5,3", "source-port 0", "type 8", "from 10.0.0.0/8,10.1.2.3", "to 0.0.0.0/0", "to ::/0", "from fe80::1",
        ]
        let noise = Array(" ,-/:;{}\"\n\u{0}é9")
        var accepted = 0
        for _ in 0..<1_000 {
            var words = [["in", "out"], ["accept", "DROP"], ["", "tcp", "udp", "icmp", "58", "gre"]].compactMap { random.pick($0) }
            for _ in 0..<random.below(3) { words.append(conditions[random.below(conditions.count)]) }
            var text = Array(words.joined(separator: " "))
            if random.chance(400) { text.insert(noise[random.below(noise.count)], at: random.below(text.count + 1)) }
            let rule = FirewallRule(String(text))
            #expect((rule == nil) == (FirewallRule.problem(in: String(text)) != nil))
            guard let rule else { continue }
            accepted += 1
            #expect(FirewallRule(rule.description) == rule)
            #expect(rule.description.allSatisfy { "abcdefghijklmnopqrstuvwxyz0123456789 ,-./:".contains($0) }, "\(rule)")
        }
        #expect((200..<900).contains(accepted))
    }

    @Test(
        "A rule matches a packet only if all conditions hold",
        arguments: [
            ("in drop", true), ("out drop", false), ("in drop udp", false), ("in drop tcp port 1,400-443", true),
            ("in drop tcp port 444-500", false), ("in drop tcp source-port 443", false), ("in drop tcp source-port 5000", true),
            ("in drop from 192.0.2.0/25", true), ("in drop from 192.0.2.128/25", false), ("in drop to 192.0.2.0/24", false),
            ("in drop to ::/0", false), ("in drop tcp port 443 from 192.0.2.9 to 198.51.100.1", true),
        ])
    func matching(text: String, isMatch: Bool) throws {
        let packet = FirewallPacket(
            direction: .inbound, ipProtocol: IPProtocol.tcp, source: try #require(IPNetwork("192.0.2.9")),
            destination: try #require(IPNetwork("198.51.100.1")), sourcePort: 5_000, port: 443)
        #expect(packet.problem == nil)
        #expect(FirewallRule(text)?.matches(packet) == isMatch)
    }

    @Test("A packet that cannot exist is rejected")
    func invalidPackets() throws {
        let (address, network, other) = try (#require(IPNetwork("::1")), #require(IPNetwork("::/64")), #require(IPNetwork("192.0.2.1")))
        let changes: [(inout FirewallPacket) -> Void] = [
            { $0.source = network }, { $0.destination = other }, { $0.port = nil }, { $0.icmpType = 8 }, { $0.ipProtocol = 47 },
            { ($0.ipProtocol, $0.port) = (IPProtocol.icmpv6, nil) }, { ($0.ipProtocol, $0.port, $0.icmpType) = (IPProtocol.icmp, nil, 8) },
        ]
        for change in changes {
            var packet = FirewallPacket(direction: .inbound, ipProtocol: IPProtocol.udp, source: address, destination: address, port: 53)
            change(&packet)
            #expect(packet.problem != nil, "\(packet)")
        }
    }
}
