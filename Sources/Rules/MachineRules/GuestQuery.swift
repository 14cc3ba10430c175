import ClusterModel
import Foundation

/// A read-only command of the guest agent, and the parser of its response.
///
/// The guest writes the response. The parser keeps a bounded number of entries, and only short, printable text.
public enum GuestQuery: String, CaseIterable, Sendable {
    case interfaces = "guest-network-get-interfaces"
    case hostName = "guest-get-host-name"
    case operatingSystem = "guest-get-osinfo"
    /// Last, because it is the most likely to be slow.
    case fileSystems = "guest-get-fsinfo"

    /// The maximum length of a text in bytes.
    public static let textLimit = 128
    /// The maximum number of addresses on all interfaces together, and of file systems.
    public static let entryLimit = 32

    /// Replaces this query's part of `info`. An error or a malformed response clears it, because guests can disable single commands.
    ///
    /// - Parameter adapters: The MAC addresses of the VM. Their interfaces come first, so that containers cannot crowd them out.
    public func apply(_ response: Data, to info: inout GuestInfo, adapters: [MACAddress]) {
        func decode<Value: Decodable>(_ type: Value.Type) -> Value? {
            try? JSONDecoder().decode(Response<Value>.self, from: response).return
        }
        switch self {
        case .interfaces: info.interfaces = Self.sanitize(decode([Interface].self) ?? [], adapters: adapters)
        case .hostName: info.hostName = Self.printable(decode(Names.self)?.hostName)
        case .operatingSystem:
            let names = decode(Names.self)
            info.operatingSystem = Self.printable(names?.prettyName) ?? Self.printable(names?.name)
            info.kernel = Self.printable(names?.kernel)
        case .fileSystems: info.fileSystems = Self.sanitize(decode([FileSystem].self) ?? [])
        }
    }

    private static func sanitize(_ reported: [Interface], adapters: [MACAddress]) -> [GuestInterface] {
        let all = reported.compactMap { interface -> GuestInterface? in
            guard let name = printable(interface.name) else { return nil }
            let addresses = (interface.addresses ?? []).compactMap(\.routable)
            let mac = interface.mac.flatMap { MACAddress($0) }.flatMap { mac in mac.bytes.contains { $0 != 0 } ? mac : nil }
            return GuestInterface(name: name, mac: mac, addresses: addresses.filter { !$0.isSix } + addresses.filter(\.isSix))
        }
        func rank(_ interface: GuestInterface) -> Int { adapters.firstIndex { $0 == interface.mac } ?? adapters.count }
        var remaining = entryLimit
        return all.sorted { rank($0) < rank($1) }.compactMap { interface in
            let kept = Array(interface.addresses.prefix(min(remaining, entryLimit / 2)))
            remaining -= kept.count
            return kept.isEmpty ? nil : GuestInterface(name: interface.name, mac: interface.mac, addresses: kept)
        }
    }

    /// Read-only media and images are always full.
    private static let ignoredTypes: Set = ["squashfs", "erofs", "iso9660", "udf", "cdfs"]

    private static func sanitize(_ reported: [FileSystem]) -> [GuestFileSystem] {
        var devices: Set<String> = []
        var kept: [String: GuestFileSystem] = [:]
        // Bind mounts repeat a device. The shortest mount point represents it.
        for entry in reported.sorted(by: { $0.mountpoint.utf8.count < $1.mountpoint.utf8.count }) where kept.count < entryLimit {
            // 2^53 is the largest number that JavaScript clients can read exactly.
            guard let mountPoint = printable(entry.mountpoint), let type = printable(entry.type), !ignoredTypes.contains(type.lowercased()),
                let used = entry.used, let total = entry.total, total > 0, total <= 1 << 53, devices.insert(entry.name).inserted
            else { continue }
            kept[mountPoint] = GuestFileSystem(mountPoint: mountPoint, type: type, usedBytes: min(used, total), totalBytes: total)
        }
        return kept.values.sorted { $0.mountPoint < $1.mountPoint }
    }

    /// Shortens text, and removes what a terminal would execute or what reorders a line. Returns nil if nothing remains.
    private static func printable(_ text: String?) -> String? {
        var kept = ""
        for scalar in (text ?? "").unicodeScalars {
            guard kept.utf8.count + scalar.utf8.count <= textLimit else { break }
            switch scalar.properties.generalCategory {
            case .control, .format, .lineSeparator, .paragraphSeparator, .privateUse, .unassigned: continue
            default: kept.unicodeScalars.append(scalar)
            }
        }
        return kept.allSatisfy(\.isWhitespace) ? nil : kept
    }
}

extension GuestMemoryUsage {
    /// Reads the statistics of a balloon. Returns nil if they are missing or exceed the memory of the VM.
    public init?(balloonStatistics statistics: [String: UInt64], memoryMiB: Int) {
        guard let total = statistics["stat-total-memory"], total > 0, total <= UInt64(clamping: memoryMiB) << 20 else { return nil }
        // Older drivers report only free memory.
        let unused = ["stat-available-memory", "stat-free-memory"].compactMap { statistics[$0] }.first { $0 <= total }
        guard let unused else { return nil }
        self.init(usedBytes: total - unused, totalBytes: total)
    }
}

// MARK: Wire format (QEMU Guest Agent protocol reference 7.2)

private struct Response<Value: Decodable>: Decodable { var `return`: Value }

private struct Names: Decodable {
    var name, hostName, prettyName, kernel: String?

    enum CodingKeys: String, CodingKey {
        case name
        case hostName = "host-name"
        case prettyName = "pretty-name"
        case kernel = "kernel-release"
    }
}

private struct Interface: Decodable {
    var name: String
    var mac: String?
    var addresses: [Address]?

    enum CodingKeys: String, CodingKey {
        case name
        case mac = "hardware-address"
        case addresses = "ip-addresses"
    }
}

private struct Address: Decodable {
    var text: String
    var prefix: Int

    enum CodingKeys: String, CodingKey {
        case prefix
        case text = "ip-address"
    }

    /// Unspecified, loopback, link-local, multicast and IPv4-mapped addresses, none of which leads to the guest.
    private static let ignored = ["0.0.0.0/8", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3", "::/64", "fe80::/10", "ff00::/8"]
        .compactMap { IPNetwork($0) }

    var routable: IPNetwork? {
        guard !text.utf8.contains(UInt8(ascii: "/")), let host = IPNetwork(text), !Self.ignored.contains(where: { $0.contains(host) })
        else { return nil }
        // Windows reports -1 for an unknown prefix length.
        return IPNetwork(bytes: host.bytes, length: prefix) ?? host
    }
}

private struct FileSystem: Decodable {
    var name, mountpoint, type: String
    var used, total: UInt64?

    enum CodingKeys: String, CodingKey {
        case name, mountpoint, type
        case used = "used-bytes"
        case total = "total-bytes"
    }
}
