public import ClusterModel
import Foundation

/// One field of a definition at a time, as people type it: `memory=4GiB`.
extension VMDefinitionFile {
    /// What can be set, with an example each.
    public static let settings: [(key: String, example: String)] = [
        ("name", "web2"), ("description", "TEXT or none"), ("tags", "shop,web or none"), ("guest", "windows or none"), ("memory", "4GiB"),
        ("vcpus", "2"), ("maxMemory", "16GiB or none"), ("maxVcpus", "8 or none"), ("cpu", "best"),
        ("cpuFeatures", "aes,pcid or none"),
        ("machine", "pc-q35-7.2"), ("pciLayout", "bridge or root-ports"), ("firmware", "uefi"), ("secureBoot", "yes"), ("tpm", "yes"),
        ("vnc", "yes"), ("onCrash", "stop"), ("clock", "local"), ("secureBootKeys", "2023"), ("cdrom", "IMAGE,empty or none"),
        ("boot", "cdrom,root,network or none"), ("template", "yes"), ("backupFreeze", "no"),
        ("disk.NAME", "40GiB, 40GiB,thin or none"), ("network.NAME", "network:NETWORK, BRIDGE or none"), ("vlans.NAME", "20,30-39 or none"),
        ("macFilter.NAME", "no"), ("addresses.NAME", "192.0.2.10,2001:db8::10 or any"), ("queues.NAME", "4"),
        ("bus.NAME", "sata"), ("model.NAME", "e1000e"),
        ("iops.NAME", "500 or none"), ("bandwidth.NAME", "50MiB/s or none"), ("rate.NAME", "100Mbit/s or none"),
    ]

    /// A definition with one field changed.
    ///
    /// A disk or network adapter that is not there is added, and one that is set to `none` is taken out; what is on a disk stays.
    ///
    /// - Returns: nil when there is no such field.
    /// - Throws: What is wrong with the value.
    public static func change(
        _ definition: VMDefinition, _ key: String, to value: String
    ) throws(DefinitionErrors) -> VMDefinition? {
        let parts = key.split(separator: ".", maxSplits: 1).map(String.init)
        if parts.count == 2 {
            switch parts[0].lowercased() {
            case "disk": return try setDisk(parts[1], value, in: definition)
            case "network": return setInterface(parts[1], value, in: definition)
            case "bus": return try setBus(parts[1], value, in: definition)
            case "macfilter", "addresses", "vlans", "queues", "model":
                return try setAdapterField(parts[1], parts[0].lowercased(), value, in: definition)
            case let field: return try DeviceLimit(rawValue: field)?.set(parts[1], to: value, in: definition)
            }
        }
        // `backup-freeze` is the same key as `backupFreeze`.
        let plainKey = key.lowercased().filter { $0 != "-" }
        guard let field = settings.map(\.key).first(where: { $0.lowercased() == plainKey && !$0.contains(".") }) else { return nil }
        if ["maxMemory", "maxVcpus"].contains(field) { return try setMaximum(field, value, in: definition) }
        if ["secureBoot", "tpm"].contains(field) { return try setSecurity(field, value, in: definition) }
        let lists = ["cdrom", "boot", "cpuFeatures", "tags"]
        let isNone = value.lowercased() == "none" && (lists.contains(field) || ["guest", "description"].contains(field))
        let list = value.split(separator: ",").map { doubleQuoted($0.trimmingCharacters(in: .whitespaces)) }.joined(separator: ", ")
        let line = lists.contains(field) ? "\(field): [\(list)]" : "\(field): \(doubleQuoted(value))"
        // Whoever makes it another machine does not want to hear of its keys. The node gives one with Secure Boot those that it had.
        var definition = definition
        if ["guest", "firmware"].contains(field) { definition.secureBootKeys = nil }
        if field == "firmware", value.lowercased() == "bios" { (definition.secureBoot, definition.tpm) = (nil, nil) }
        // A later setting can raise a maximum, so only the final definition is checked against it.
        let maximums = (definition.maxMemoryMiB, definition.maxVCPUs)
        (definition.maxMemoryMiB, definition.maxVCPUs) = (nil, nil)
        // The reader knows what is allowed, and says so.
        var lines: [Substring] = []
        var isOld = false
        for line in yaml(of: definition).split(separator: "\n", omittingEmptySubsequences: false).dropLast() {
            // Texts go on over empty lines.
            if !line.isEmpty, !line.hasPrefix(" ") { isOld = line.hasPrefix(field + ":") }
            if !isOld { lines.append(line) }
        }
        let text = (lines.map(String.init) + (isNone ? [] : [line])).joined(separator: "\n") + "\n"
        do {
            var changed = try parse(text, fileName: key, newID: definition.id)
            (changed.maxMemoryMiB, changed.maxVCPUs) = maximums
            return changed.withHotAdded(definition.hotAdded)
        } catch {
            // Lines mean nothing to whoever typed a setting.
            throw DefinitionErrors(error.problems.map { DefinitionProblem(field: $0.field, message: $0.message) })
        }
    }

    /// A later setting can select the firmware, so only the final definition is checked.
    private static func setSecurity(_ field: String, _ value: String, in definition: VMDefinition) throws(DefinitionErrors) -> VMDefinition
    {
        let words = ["yes": true, "true": true, "on": true, "no": false, "false": false, "off": false]
        guard let isOn = words[value.lowercased()] else {
            throw DefinitionErrors([DefinitionProblem(field: field, message: "\(quoted(value)) is neither yes nor no.")])
        }
        var changed = definition
        if field == "tpm" { changed.tpm = isOn } else { changed.secureBoot = isOn }
        if !changed.hasSecureBoot { changed.secureBootKeys = nil }
        return changed
    }

    private static func setMaximum(_ field: String, _ value: String, in definition: VMDefinition) throws(DefinitionErrors) -> VMDefinition {
        let isMemory = field == "maxMemory"
        let number: Int? = isMemory ? Quantity.mebibytes(value).map { Int(clamping: $0) } : Int(value)
        guard number != nil || value.lowercased() == "none" else {
            let example = isMemory ? "a size such as 16GiB" : "a number such as 8"
            throw DefinitionErrors([
                DefinitionProblem(field: field, message: "\(quoted(value)) is not a valid maximum. Use \(example), or none.")
            ])
        }
        var changed = definition
        if isMemory { changed.maxMemoryMiB = number } else { changed.maxVCPUs = number }
        return changed
    }

    private static func setDisk(_ name: String, _ value: String, in definition: VMDefinition) throws(DefinitionErrors) -> VMDefinition {
        var changed = definition
        if value.lowercased() == "none" {
            changed.disks.removeAll { $0.name == name }
            changed.pruneBootOrder()
            return changed
        }
        let parts = value.split(separator: ",", maxSplits: 1, omittingEmptySubsequences: false)
            .map { $0.trimmingCharacters(in: .whitespaces) }
        guard parts.count == 1 || parts[1].lowercased() == "thin", let size = Quantity.mebibytes(parts[0]), size < 1 << 40 else {
            throw DefinitionErrors([
                DefinitionProblem(
                    field: "disk.\(name)",
                    message: """
                        \(quoted(value)) is not a valid size. Use a size such as 40GiB, 40GiB,thin for a new thin disk, or none to \
                        detach the disk.
                        """)
            ])
        }
        if let index = changed.disks.firstIndex(where: { $0.name == name }) {
            changed.disks[index].byteCount = size << 20
            if parts.count == 2 { changed.disks[index].isThin = true }
        } else {
            // The guest has a driver for the bus of its first disk.
            let bus = definition.disks.first?.bus
            changed.disks.append(VMDisk(name: name, byteCount: size << 20, isThin: parts.count == 2 ? true : nil, bus: bus))
        }
        return changed
    }

    private static func setBus(_ name: String, _ value: String, in definition: VMDefinition) throws(DefinitionErrors) -> VMDefinition {
        func invalid(_ message: String) -> DefinitionErrors {
            DefinitionErrors([DefinitionProblem(field: "bus.\(name)", message: message)])
        }
        guard let index = definition.disks.firstIndex(where: { $0.name == name }) else {
            let names = definition.disks.map(\.name).joined(separator: ", ")
            throw invalid("\(definition.name) has no disk \(quoted(name)). Available disks: \(names.isEmpty ? "none" : names)")
        }
        guard let bus = DiskBus(anyForm: value) else { throw invalid(DefinitionRules.busProblem(value)) }
        var changed = definition
        changed.disks[index].effectiveBus = bus
        return changed
    }

    private static func setInterface(_ name: String, _ value: String, in definition: VMDefinition) -> VMDefinition {
        var changed = definition
        if value.lowercased() == "none" {
            changed.interfaces.removeAll { $0.name == name }
            changed.pruneBootOrder()
            return changed
        }
        if !changed.interfaces.contains(where: { $0.name == name }) {
            changed.interfaces.append(
                VMInterface(name: name, mac: .derived(machine: definition.id, adapter: name), bridge: "", hasMACFilter: true))
            changed.interfaces[definition.interfaces.count].model = definition.interfaces.first?.model
        }
        for index in changed.interfaces.indices where changed.interfaces[index].name == name { changed.interfaces[index].link = value }
        return changed
    }

    /// Changes one field of an existing network adapter.
    private static func setAdapterField(
        _ name: String, _ field: String, _ value: String, in definition: VMDefinition
    ) throws(DefinitionErrors) -> VMDefinition {
        func wrong(_ message: String) -> DefinitionErrors {
            DefinitionErrors([DefinitionProblem(field: "\(field).\(name)", message: message)])
        }
        var changed = definition
        guard let index = changed.interfaces.firstIndex(where: { $0.name == name }) else {
            let names = definition.interfaces.map(\.name).joined(separator: ", ")
            throw wrong("\(definition.name) has no network adapter \(quoted(name)). Available adapters: \(names.isEmpty ? "none" : names)")
        }
        switch (field, value.lowercased()) {
        case ("model", _):
            guard let model = AdapterModel(anyForm: value) else { throw wrong(DefinitionRules.modelProblem(value)) }
            changed.interfaces[index].effectiveModel = model
        case ("queues", _):
            guard let count = Int(value), DefinitionRules.queues.contains(count) else { throw wrong(DefinitionRules.queuesProblem(value)) }
            changed.interfaces[index].queues = count == 1 ? nil : count
        case ("vlans", "none"): changed.interfaces[index].vlans = nil
        case ("vlans", _):
            changed.interfaces[index].vlans = try value.split(separator: ",", omittingEmptySubsequences: false).map {
                word throws(DefinitionErrors) in
                guard let range = VLANRange(word.trimmingCharacters(in: .whitespaces)) else {
                    throw wrong("\(quoted(String(word))) \(VLANRange.mistake)")
                }
                return range
            }
        case ("macfilter", "yes"), ("macfilter", "true"), ("macfilter", "on"): changed.interfaces[index].hasMACFilter = true
        case ("macfilter", "no"), ("macfilter", "false"), ("macfilter", "off"): changed.interfaces[index].hasMACFilter = nil
        case ("macfilter", _): throw wrong("\(quoted(value)) is neither yes nor no.")
        case (_, "any"): changed.interfaces[index].addresses = nil
        default:
            var addresses: [IPNetwork] = []
            for word in value.split(separator: ",").map({ $0.trimmingCharacters(in: .whitespaces) }) {
                guard let address = IPNetwork(word) else { throw wrong("\(quoted(word)) \(IPNetwork.mistake)") }
                addresses.append(address)
            }
            changed.interfaces[index].addresses = addresses
        }
        return changed
    }
}
