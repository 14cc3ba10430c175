import ClusterModel
import Foundation
import QEMU

/// What the kernel says about this host.
package enum HostFacts {
    /// Total and available memory in MiB.
    package static func memoryMiB() throws -> (total: Int, available: Int) {
        let (total, available) = try memoryBytes()
        return (Int(total >> 20), Int(available >> 20))
    }

    /// Those without which machines of some kinds do not start here.
    package static func missingPackages() -> [HostPackage] {
        HostPackage.allCases.filter { package in
            let file =
                switch package {
                case .ovmf: UEFIFirmware().codePath
                case .swtpm: MachineTPM.program
                }
            return access(file, F_OK) != 0
        }
    }

    /// proc(5): MemTotal, MemAvailable.
    package static func memoryBytes() throws -> (total: UInt64, available: UInt64) {
        let text = try String(contentsOfFile: "/proc/meminfo", encoding: .utf8)
        // Both values are in the first three lines, and the load meter reads them every two seconds.
        let lines = text.utf8.split(separator: UInt8(ascii: "\n"), maxSplits: 3).lazy.map { Substring($0) }
        func bytes(_ key: String) throws -> UInt64 {
            for line in lines where line.hasPrefix(key + ":") {
                if let value = line.split(separator: " ").dropFirst().first.flatMap({ UInt64($0) }) { return value * 1_024 }
            }
            throw CocoaError(.fileReadCorruptFile, userInfo: [NSDebugDescriptionErrorKey: "/proc/meminfo has no \(key) line"])
        }
        return (try bytes("MemTotal"), try bytes("MemAvailable"))
    }

    /// Bridges of this host: interfaces that have a `bridge` folder in sysfs (Documentation/ABI/testing/sysfs-class-net).
    ///
    /// In a network namespace sysfs must have been mounted inside it; otherwise it shows another namespace's interfaces.
    package static func bridges() -> [String] {
        let root = "/sys/class/net"
        let names = (try? FileManager.default.contentsOfDirectory(atPath: root)) ?? []
        return names.filter { access("\(root)/\($0)/bridge", F_OK) == 0 }.sorted()
    }

    /// How many seconds a bridge lets pass before a new port of it may send and receive; nil when it does at once.
    ///
    /// With the kernel's spanning tree a port listens and then learns, for `forward_delay` each (hundredths of a second). A spanning tree in
    /// user space (state 2) decides by itself, and knows ports without a switch behind them.
    package static func portDelaySeconds(of bridge: String) -> Int? {
        func number(_ name: String) -> Int? { line(of: "/sys/class/net/\(bridge)/bridge/\(name)").flatMap { Int($0) } }
        guard number("stp_state") == 1, let delay = number("forward_delay"), delay > 0 else { return nil }
        return (2 * delay + 99) / 100
    }

    /// Whether a bridge has ports that lead out of the host, and none of them has a link.
    ///
    /// Network cards, bonds and VLANs lead out; where a bridge has none of them, all ports do that are no machine's tap (`tun_flags` in sysfs).
    package static func hasLostUplink(bridge: String) -> Bool {
        let uplinks = uplinkPorts(of: bridge)
        return !uplinks.isEmpty && !uplinks.contains(where: hasCarrier)
    }

    static func uplinkPorts(of bridge: String) -> [String] {
        let ports = entries(of: "/sys/class/net/\(bridge)/brif").filter { access("/sys/class/net/\($0)/tun_flags", F_OK) != 0 }
        let cards = ports.filter { port in
            ["device", "bonding"].contains { access("/sys/class/net/\(port)/\($0)", F_OK) == 0 }
                || access("/proc/net/vlan/\(port)", F_OK) == 0
        }
        return cards.isEmpty ? ports : cards
    }

    /// The smallest MTU of a bridge and its uplinks. A bridge whose MTU was set by hand does not follow its ports.
    static func mtu(ofBridge bridge: String) -> Int? {
        ([bridge] + uplinkPorts(of: bridge)).compactMap { line(of: "/sys/class/net/\($0)/mtu").flatMap { Int($0) } }.min()
    }

    /// The carrier of an interface that is down cannot be read.
    static func hasCarrier(_ interface: String) -> Bool { line(of: "/sys/class/net/\(interface)/carrier") == "1" }

    /// The names in a directory of the kernel; empty if it has disappeared.
    static func entries(of directory: String) -> [String] { (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? [] }

    /// Memory of a process that is in RAM, in bytes (proc(5): VmRSS); nil when it has ended.
    package static func residentBytes(of process: Int32) -> UInt64? {
        guard let text = try? String(contentsOfFile: "/proc/\(process)/status", encoding: .utf8) else { return nil }
        func bytes(_ field: String) -> UInt64? {
            let line = text.split(separator: "\n").first { $0.hasPrefix(field + ":") }
            return line?.split(whereSeparator: \.isWhitespace).dropFirst().first.flatMap { UInt64($0) }.map { $0 * 1_024 }
        }
        guard let resident = bytes("VmRSS") else { return nil }
        // A QEMU that has taken over a guest's memory maps only the pages that it has used since.
        guard let shared = SharedMemory.allocatedBytes(in: process) else { return resident }
        return resident - min(bytes("RssShmem") ?? 0, resident) + shared
    }

    /// The anonymous memory of a process including swap, and its peak resident size (proc(5)); nil if the process has exited.
    package static func anonymousMemoryMiB(of process: Int32) -> (resident: Int, peak: Int)? {
        let lines = line(of: "/proc/\(process)/status")?.split(separator: "\n") ?? []
        func kibibytes(_ key: String) -> Int? {
            lines.first { $0.hasPrefix(key + ":") }?.split(whereSeparator: \.isWhitespace).dropFirst().first.flatMap { Int($0) }
        }
        guard let anonymous = kibibytes("RssAnon"), let peak = kibibytes("VmHWM") else { return nil }
        return ((anonymous + (kibibytes("VmSwap") ?? 0)) >> 10, peak >> 10)
    }

    /// The anonymous memory of a QEMU process, including swap, that is not guest memory. It blocks while the kernel scans all pages.
    package static func qemuMemoryMiB(of process: Int32) throws -> Int {
        qemuMemoryMiB(inMappings: try text(of: "/proc/\(process)/smaps"))
    }

    /// Evaluates `/proc/PID/smaps`. QEMU applies `MADV_DONTFORK`, which is the flag `dc`, only to guest memory.
    package static func qemuMemoryMiB(inMappings text: String) -> Int {
        var (total, mapping) = (0, 0)
        for line in text.utf8.split(separator: UInt8(ascii: "\n")) {
            let isLast = line.starts(with: "VmFlags:".utf8)
            guard isLast || line.starts(with: "Anonymous:".utf8) || line.starts(with: "Swap:".utf8) else { continue }
            let values = String(decoding: line, as: UTF8.self).split(separator: " ").dropFirst()
            if isLast {
                (total, mapping) = (total + (values.contains("dc") ? 0 : mapping), 0)
            } else {
                mapping += values.first.flatMap { Int($0) } ?? 0
            }
        }
        return total >> 10
    }

    /// Reads a table in `/proc` to its end. `String(contentsOfFile:)` and `Data(contentsOf:)` return only its first page.
    package static func text(of file: String) throws -> String {
        String(decoding: try FileHandle(forReadingFrom: URL(filePath: file)).readToEnd() ?? Data(), as: UTF8.self)
    }

    /// What a file of the kernel says that has one line; nil when it cannot be read.
    static func line(of file: String) -> String? {
        // The leader polls these files, and Foundation needs several times as many system calls.
        let descriptor = open(file, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        var buffer = [UInt8](repeating: 0, count: 4_096)
        let count = read(descriptor, &buffer, buffer.count)
        return count < 0 ? nil : String(decoding: buffer[..<count], as: UTF8.self).trimmingCharacters(in: .whitespacesAndNewlines)
    }
}
