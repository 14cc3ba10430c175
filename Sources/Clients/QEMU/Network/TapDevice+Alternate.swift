import Foundation

/// An adapter has two tap names. It changes between them when QEMU is replaced, and both taps exist during that time (decision 0123).
extension TapDevice {
    /// The adapter's other tap, which has an underscore in place of the hyphen.
    public var alternate: TapDevice { TapDevice(name: String(name.map { $0 == "-" ? "_" : $0 == "_" ? "-" : $0 })) }

    /// The adapter's taps that exist on this host; this one if there is none.
    public var existing: [TapDevice] {
        let found = [self, alternate].filter { access($0.attribute("ifindex"), F_OK) == 0 }
        return found.isEmpty ? [self] : found
    }

    /// The tap that the guest uses. While both are attached to a QEMU, it is the older one.
    public var inUse: TapDevice {
        let taps = existing
        guard taps.count > 1 else { return taps[0] }
        return taps.filter { $0.number("carrier") == 1 }.min { $0.number("ifindex") ?? .max < $1.number("ifindex") ?? .max } ?? self
    }

    private func attribute(_ file: String) -> String { "/sys/class/net/\(name)/\(file)" }

    private func number(_ file: String) -> Int? {
        (try? String(contentsOfFile: attribute(file), encoding: .utf8)).flatMap { Int($0.trimmingCharacters(in: .newlines)) }
    }
}
