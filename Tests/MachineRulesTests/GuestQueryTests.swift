import ClusterModel
import Foundation
import MachineRules
import SeededRandom
import Testing

@Suite("Guest reports")
struct GuestQueryTests {
    private static let mac = "52:54:00:00:00:01"

    private func parse(_ query: GuestQuery, _ value: String) throws -> GuestInfo {
        var info = GuestInfo()
        query.apply(Data(#"{"return": \#(value)}"#.utf8), to: &info, adapters: [try #require(MACAddress(Self.mac))])
        return info
    }

    private func interface(_ name: String, mac: String, _ addresses: [String], prefix: Int = 24) -> String {
        let list = addresses.map { #"{"ip-address": "\#($0)", "prefix": \#(prefix)}"# }.joined(separator: ",")
        return #"{"name": "\#(name)", "hardware-address": "\#(mac)", "ip-addresses": [\#(list)]}"#
    }

    private func mount(_ device: String, _ path: String, type: String = "ext4", used: UInt64 = 1, total: UInt64 = 4) -> String {
        #"{"name": "\#(device)", "mountpoint": "\#(path)", "type": "\#(type)", "disk": [], "used-bytes": \#(used), "total-bytes": \#(total)}"#
    }

    private func list(_ entries: [String]) -> String { "[" + entries.joined(separator: ",") + "]" }

    @Test("Names are read, and an error clears them")
    func names() throws {
        #expect(try parse(.hostName, #"{"host-name": "web\u001b\n\u202e1"}"#).hostName == "web1")
        var info = try parse(.operatingSystem, #"{"name": "Debian", "pretty-name": "Debian 12", "kernel-release": "6.1.0"}"#)
        #expect(info.operatingSystem == "Debian 12" && info.kernel == "6.1.0")
        GuestQuery.operatingSystem.apply(Data(#"{"error": {"class": "CommandNotFound"}}"#.utf8), to: &info, adapters: [])
        #expect(info == GuestInfo())
    }

    @Test("The routable addresses of the VM's adapter come first, also on a container host")
    func addresses() throws {
        let others = (1...200).map { interface("br\($0)", mac: "02:00:00:00:00:01", ["172.16.\($0).1"]) }
        let unusable = ["127.0.0.1", "::1", "::ffff:127.0.0.1", "0.0.0.0", "169.254.1.1", "fe80::1", "fe80::1%6", "127.0.0.1/0", "x"]
        let own = interface("eth0", mac: Self.mac, unusable + ["2001:db8::7", "192.0.2.7"])
        let info = try parse(.interfaces, list(others + [#"{"name": "veth0"}"#, own]))
        #expect(info.interfaces.first?.addresses.map(\.description) == ["192.0.2.7/24", "2001:db8::7/24"])
        #expect(info.interfaces.flatMap(\.addresses).count == GuestQuery.entryLimit)
    }

    @Test("Bind mounts, images and drives without media are omitted")
    func fileSystems() throws {
        let empty = #"{"name": "d", "mountpoint": "D:", "type": ""}"#
        let info = try parse(.fileSystems, list([mount("vda", "/tmp"), mount("vda", "/"), mount("loop0", "/s", type: "squashfs"), empty]))
        #expect(info.fileSystems == [GuestFileSystem(mountPoint: "/", type: "ext4", usedBytes: 1, totalBytes: 4)])
    }

    @Test("Any response gives a bounded number of entries with short, printable text", arguments: UInt64(0)..<20)
    func bounded(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let pieces = ["a", "<", "ü", "😀", #"\u001b"#, #"\u009b"#, #"\n"#, #"\u202e"#, #"\u0301"#, #"\u2028"#]
        func text() -> String { "x" + (0..<random.below(200)).map { _ in pieces[random.below(pieces.count)] }.joined() }
        let mounts = (0..<60).map { mount("d\($0)", text(), type: text(), used: random.next(), total: random.next() >> random.below(64)) }
        let links = (0..<60).map { interface(text(), mac: text(), [text(), "192.0.2.\($0)"], prefix: random.below(300) - 50) }
        let fileSystems = try parse(.fileSystems, list(mounts)).fileSystems
        let interfaces = try parse(.interfaces, list(links)).interfaces
        #expect((1...GuestQuery.entryLimit).contains(fileSystems.count) && interfaces.count == GuestQuery.entryLimit)
        #expect(fileSystems.allSatisfy { $0.totalBytes > 0 && $0.usedBytes <= $0.totalBytes })
        let allowed = Set("xa<ü😀\u{301}".unicodeScalars)
        for kept in fileSystems.flatMap({ [$0.mountPoint, $0.type] }) + interfaces.map(\.name) {
            #expect(kept.utf8.count <= GuestQuery.textLimit && allowed.isSuperset(of: kept.unicodeScalars))
        }
        for query in GuestQuery.allCases {
            #expect(try parse(query, String(list(mounts).prefix(random.below(2_000)))) == GuestInfo())
            #expect(try parse(query, String(repeating: "[", count: 10_000)) == GuestInfo())
        }
    }

    @Test("Memory usage excludes caches, and impossible values are ignored")
    func memory() {
        func used(total: UInt64, available: UInt64, free: UInt64) -> UInt64? {
            let statistics = ["stat-total-memory": total, "stat-available-memory": available, "stat-free-memory": free]
            return GuestMemoryUsage(balloonStatistics: statistics, memoryMiB: 1)?.usedBytes
        }
        #expect(used(total: 1_000, available: 700, free: 100) == 300)
        #expect(used(total: 1_000, available: .max, free: 100) == 900)
        #expect(used(total: 1_000, available: 1_001, free: .max) == nil)
        #expect(used(total: .max, available: .max, free: .max) == nil)
    }

    @Test("No sequence of guest events makes polls too frequent or too rare", arguments: UInt64(0)..<20)
    func pollRate(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        var schedule = GuestPollSchedule()
        var polls: [Duration] = []
        for now in (0..<2_000).map({ Duration.seconds($0) }) {
            if random.chance(Int(seed * seed)) { schedule.guestChanged(at: now) }
            guard schedule.isDue(at: now) else { continue }
            schedule.polled(at: now, hasAddress: random.chance(200))
            polls.append(now)
        }
        let gaps = zip(polls.dropFirst(), polls).map { $0 - $1 }
        #expect(gaps.min() == GuestPollSchedule.shortInterval && gaps.allSatisfy { $0 <= GuestPollSchedule.interval })
        if seed == 0 { #expect(gaps.last == GuestPollSchedule.interval) }
    }

    @Test("A slow query is suspended for longer each time, and the others continue")
    func backoff() {
        var schedule = GuestPollSchedule()
        for length in [15, 60, 240, 960, 3_600, 3_600] {
            schedule.timedOut(.fileSystems, at: .zero)
            #expect(schedule.queries(at: .seconds(length - 1)) == [.interfaces, .hostName, .operatingSystem])
            #expect(schedule.queries(at: .seconds(length)) == GuestQuery.allCases)
        }
        schedule.responded(to: .fileSystems)
        #expect(schedule.queries(at: .zero) == GuestQuery.allCases)
    }
}
