public import ClusterModel
import Foundation

extension VMDefinitionFile {
    /// The documented form of a definition, every field written out; ``parse(_:fileName:newID:)`` gives the same value back. A disk that gets
    /// its image's size has none.
    public static func yaml(of definition: VMDefinition) -> String {
        var lines = [
            "name: \(plain(definition.name.rawValue))",
            "uuid: \(definition.id.uuidString.lowercased())",
        ]
        if let text = definition.description {
            lines += text.contains("\n") ? block("description", text, indent: "") : ["description: \(doubleQuoted(text))"]
        }
        if let tags = definition.tags { lines.append("tags: [\(tags.map { plain($0.rawValue) }.joined(separator: ", "))]") }
        if definition.isTemplate == true { lines.append("template: true") }
        lines += [
            "memory: \(Quantity.text(mebibytes: UInt64(clamping: definition.memoryMiB)))",
            "vcpus: \(definition.vcpus)",
            "cpu: \(plain(definition.cpuModel))",
            "machine: \(plain(definition.machineType))",
        ]
        if let size = definition.maxMemoryMiB { lines.append("maxMemory: \(Quantity.text(mebibytes: UInt64(clamping: size)))") }
        if let count = definition.maxVCPUs { lines.append("maxVcpus: \(count)") }
        if let layout = definition.pciLayout { lines.append("pciLayout: \(layout.rawValue)") }
        if let guest = definition.guest { lines.append("guest: \(guest.rawValue)") }
        if let features = definition.cpuFeatures { lines.append("cpuFeatures: [\(features.map(plain).joined(separator: ", "))]") }
        switch definition.firmware {
        case .bios: lines.append("firmware: bios")
        case .uefi: lines.append("firmware: uefi")
        case .kernel(let path, let initrd, let commandLine):
            lines.append("firmware:")
            lines.append("  kernel: \(doubleQuoted(path))")
            if let initrd { lines.append("  initrd: \(doubleQuoted(initrd))") }
            lines.append("  commandLine: \(doubleQuoted(commandLine))")
        }
        lines.append(definition.disks.isEmpty ? "disks: []" : "disks:")
        for disk in definition.disks {
            lines.append("  - name: \(plain(disk.name))")
            if disk.byteCount > 0 { lines.append("    size: \(Quantity.text(mebibytes: disk.byteCount >> 20))") }
            if disk.isThin == true { lines.append("    thin: true") }
            if let bus = disk.bus { lines.append("    bus: \(bus.rawValue)") }
            if let limit = disk.iopsLimit { lines.append("    iops: \(limit)") }
            if let limit = disk.bytesPerSecondLimit { lines.append("    bandwidth: \(DeviceLimit.bandwidth.text(limit))") }
        }
        if let drives = definition.cdroms {
            lines.append("cdrom: [\(drives.map { plain($0.image?.rawValue ?? DefinitionReader.emptyDrive) }.joined(separator: ", "))]")
        }
        if let boot = definition.boot { lines.append("boot: [\(boot.map(plain).joined(separator: ", "))]") }
        lines.append(definition.interfaces.isEmpty ? "networks: []" : "networks:")
        for interface in definition.interfaces {
            lines.append("  - name: \(plain(interface.name))")
            lines.append("    mac: \(doubleQuoted(interface.mac.description))")
            lines.append(interface.network.map { "    network: \(plain($0.rawValue))" } ?? "    bridge: \(plain(interface.bridge))")
            if let vlans = interface.vlans { lines.append("    vlans: [\(vlans.map(\.description).joined(separator: ", "))]") }
            if let model = interface.model { lines.append("    model: \(model.rawValue)") }
            if let queues = interface.queues { lines.append("    queues: \(queues)") }
            if let limit = interface.limitText { lines.append("    rate: \(limit)") }
            if interface.hasMACFilter != true { lines.append("    macFilter: false") }
            if let addresses = interface.addresses {
                lines.append("    addresses: [\(addresses.map { doubleQuoted($0.description) }.joined(separator: ", "))]")
            }
        }
        lines.append("vnc: \(definition.vnc)")
        lines.append("onCrash: \(definition.onCrash.rawValue)")
        if definition.freezesForBackup == false { lines.append("backupFreeze: false") }
        if let secureBoot = definition.secureBoot { lines.append("secureBoot: \(secureBoot)") }
        if let tpm = definition.tpm { lines.append("tpm: \(tpm)") }
        if let keys = definition.secureBootKeys { lines.append("secureBootKeys: \(keys.rawValue)") }
        if let clock = definition.clock { lines.append("clock: \(clock.rawValue)") }
        if let cloudInit = definition.cloudInit { lines += self.lines(of: cloudInit) }
        return lines.joined(separator: "\n") + "\n"
    }

    private static func lines(of cloudInit: CloudInit) -> [String] {
        var lines: [String] = []
        if let id = cloudInit.instanceID { lines.append("  instanceID: \(doubleQuoted(id))") }
        if let user = cloudInit.user { lines.append("  user: \(plain(user))") }
        if let hash = cloudInit.passwordHash { lines.append("  passwordHash: \(doubleQuoted(hash))") }
        if !cloudInit.sshKeys.isEmpty { lines.append("  keys:") }
        lines += cloudInit.sshKeys.map { "    - \(doubleQuoted($0))" }
        if let userData = cloudInit.userData { lines += block("userData", userData) }
        if let network = cloudInit.network {
            lines += EmbeddedYAML.isPlain(network) ? ["  network:"] + indented(network) : block("network", network)
        }
        return lines.isEmpty ? ["cloudInit: {}"] : ["cloudInit:"] + lines
    }

    /// Text as it is, where YAML gives that back and it holds nothing invisible; else in quotes.
    private static func block(_ field: String, _ text: String, indent: String = "  ") -> [String] {
        let isPlain = text.unicodeScalars.allSatisfy { scalar in
            scalar != "\r" && !InvisibleCharacter.isOne(scalar) && scalar.properties.generalCategory != .unassigned
        }
        guard isPlain, text.first?.isWhitespace == false else { return ["\(indent)\(field): \(doubleQuoted(text))"] }
        // YAML 1.1 section 9.1.2.2: one end of line at the end is kept, unless a sign says none or all.
        let sign = !text.hasSuffix("\n") ? "-" : text.hasSuffix("\n\n") ? "+" : ""
        return ["\(indent)\(field): |\(sign)"] + indented(text)
    }

    private static func indented(_ text: String) -> [String] {
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
        return (text.hasSuffix("\n") ? lines.dropLast() : lines[...]).map { $0.isEmpty ? "" : "    " + $0 }
    }

    /// Unquoted where that reads back as the same text: letters, digits and hyphens, but not YAML's words for nothing.
    package static func plain(_ text: String) -> String {
        let safe = text.utf8.allSatisfy { byte in
            byte < 128 && (Character(UnicodeScalar(byte)).isLetter || Character(UnicodeScalar(byte)).isNumber || "-._".utf8.contains(byte))
        }
        let startsSafely = text.first.map { $0.isLetter || $0.isNumber } ?? false
        return safe && startsSafely && text.lowercased() != "null" ? text : doubleQuoted(text)
    }

    /// YAML 1.1 section 5.6: the escapes of double-quoted text.
    static func doubleQuoted(_ text: String) -> String {
        var result = "\""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\"": result += "\\\""
            case "\\": result += "\\\\"
            case "\u{20}"..."\u{7e}": result.unicodeScalars.append(scalar)
            case _ where scalar.properties.isAlphabetic && !InvisibleCharacter.isOne(scalar): result.unicodeScalars.append(scalar)
            default:  // beyond letters are line separators and the like; all of that is escaped
                let digits = String(scalar.value, radix: 16)
                result += "\\U" + String(repeating: "0", count: 8 - digits.count) + digits
            }
        }
        return result + "\""
    }
}
