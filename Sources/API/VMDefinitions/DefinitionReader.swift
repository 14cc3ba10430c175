import ClusterModel
import Foundation
import Yams

/// Walks the nodes of one file along the documented form and notes every problem with its line.
///
/// It goes only where the form leads, three levels down, so the shape of hostile input cannot make it work.
package struct DefinitionReader {
    package let fileName: String
    package private(set) var problems: [DefinitionProblem] = []
    /// Where each field stands, by its path, so that breaches of ``DefinitionRules`` find their line.
    package private(set) var lines: [String: Int] = [:]
    /// Top-level fields that a definition may have in addition, because the caller reads them.
    package var additionalFields: [String] = []
    /// Enough for an operator to work on; hostile input must not turn into megabytes of messages.
    private static let maximumProblems = 100

    private let mayLackSizes: Bool

    init(fileName: String, mayLackSizes: Bool) {
        self.fileName = fileName
        self.mayLackSizes = mayLackSizes
    }

    var sortedProblems: [DefinitionProblem] {
        problems.enumerated().sorted { ($0.element.line ?? 0, $0.offset) < ($1.element.line ?? 0, $1.offset) }.map(\.element)
    }

    /// - Returns: nil, with at least one problem noted, unless the whole file is right.
    package mutating func definition(_ root: Node, newID: UUID) -> VMDefinition? {
        let fields = self.fields(
            of: root, path: "",
            allowed: [
                "name", "uuid", "description", "tags", "guest", "memory", "vcpus", "cpu", "cpuFeatures", "machine", "firmware", "disks",
                "cdrom", "boot",
                "networks", "vnc",
                "onCrash", "clock",
                "cloudInit", "secureBootKeys", "backupFreeze", "template", "pciLayout", "maxMemory", "maxVcpus", "secureBoot", "tpm",
            ] + additionalFields)
        guard let fields else { return nil }
        // A stand-in takes the place of what cannot be read, so that the rules can still judge the rest.
        let name = name(fields)
        let id = uuid(fields) ?? newID
        let guest = fields["guest"].flatMap { self.guest($0) }
        let freezesForBackup = fields["backupFreeze"].flatMap { boolean($0, path: "backupFreeze") } ?? true
        let secureBoot = fields["secureBoot"].flatMap { boolean($0, path: "secureBoot") }
        let tpm = fields["tpm"].flatMap { boolean($0, path: "tpm") }
        let prefersUEFI = guest == .windows || secureBoot == true || tpm == true
        var definition = VMDefinition(
            name: name ?? VMName(unchecked: "x"), id: id,
            memoryMiB: memory(fields) ?? DefinitionRules.memoryMiB.lowerBound,
            vcpus: fields["vcpus"].flatMap { vcpus($0, path: "vcpus") } ?? 1,
            cpuModel: cpuModel(fields) ?? VMDefinitionFile.defaultCPUModel,
            machineType: text(fields, "machine")?.lowercased() ?? VMDefinitionFile.defaultMachineType,
            firmware: fields["firmware"].flatMap { firmware($0) } ?? (prefersUEFI ? .uefi : .bios),
            disks: disks(fields), interfaces: interfaces(fields, machine: id),
            vnc: fields["vnc"].flatMap { boolean($0, path: "vnc") } ?? (guest == .windows),
            onCrash: fields["onCrash"].flatMap { crashPolicy($0) } ?? .restart,
            cdroms: fields["cdrom"].flatMap { cdroms($0) }, boot: fields["boot"].flatMap { words($0, path: "boot") },
            cloudInit: fields["cloudInit"].flatMap { cloudInit($0) },
            cpuFeatures: fields["cpuFeatures"].flatMap { words($0, path: "cpuFeatures") }, guest: guest,
            clock: fields["clock"].flatMap { clock($0) }, description: text(fields, "description"),
            tags: fields["tags"].flatMap { tags($0) }, secureBootKeys: fields["secureBootKeys"].flatMap { secureBootKeys($0) },
            freezesForBackup: freezesForBackup ? nil : false)
        (definition.secureBoot, definition.tpm) = (secureBoot, tpm)
        definition.pciLayout = fields["pciLayout"].flatMap { pciLayout($0) }
        if fields["template"].flatMap({ boolean($0, path: "template") }) == true { definition.isTemplate = true }
        definition.boot = definition.boot?.map(definition.bootDevice)
        definition.maxMemoryMiB = text(fields, "maxMemory").flatMap { mebibytes($0, path: "maxMemory") }.map { Int(clamping: $0) }
        definition.maxVCPUs = fields["maxVcpus"].flatMap { vcpus($0, path: "maxVcpus") }
        let unreadable = Set(problems.map(\.field))
        for problem in DefinitionRules.problems(in: definition, mayLackSizes: mayLackSizes) where !unreadable.contains(problem.field) {
            note(problem.field, problem.message, line: line(ofField: problem.field))
        }
        return problems.isEmpty ? definition : nil
    }

    static func isEmpty(_ node: Node) -> Bool {
        guard case .scalar(let scalar) = node, scalar.style == .plain || scalar.style == .any else { return false }
        return ["", "~", "null", "Null", "NULL"].contains(scalar.string)
    }

    // MARK: Fields

    private mutating func name(_ fields: [String: Node]) -> VMName? {
        guard fields["name"] != nil else {
            note("name", "is missing. Every VM needs a name.", line: lines[""])
            return nil
        }
        guard let text = text(fields, "name") else { return nil }
        do throws(InvalidName) { return try VMName(text) } catch {
            let short = InvalidName(noun: error.noun, text: String(error.text.prefix(80)).filter { !$0.isNewline })
            note("name", short.description, line: lines["name"])
            return nil
        }
    }

    private mutating func uuid(_ fields: [String: Node]) -> UUID? {
        guard let text = text(fields, "uuid") else { return nil }
        // Windows writes braces around it.
        let plain = text.hasPrefix("{") && text.hasSuffix("}") ? String(text.dropFirst().dropLast()) : text
        guard let id = UUID(uuidString: plain), id.uuidString.lowercased() == plain.lowercased() else {
            note("uuid", "\(quoted(text)) is not a valid UUID. Use the format 2c1f7a90-0000-4000-8000-000000000001.", line: lines["uuid"])
            return nil
        }
        return id
    }

    private mutating func guest(_ node: Node) -> GuestSystem? {
        guard let text = scalar(node, path: "guest") else { return nil }
        let guest = GuestSystem(rawValue: text.lowercased())
        if guest == nil {
            note(
                "guest", "\(quoted(text)) is not a valid guest type. Use windows, or omit the field for other operating systems.",
                line: line(node))
        }
        return guest
    }

    private mutating func memory(_ fields: [String: Node]) -> Int? {
        guard fields["memory"] != nil else {
            note("memory", "is missing. Specify a size such as \"512 MiB\" or \"4 GiB\".", line: lines[""])
            return nil
        }
        return text(fields, "memory").flatMap { mebibytes($0, path: "memory") }.map { Int(clamping: $0) }
    }

    private mutating func cpuModel(_ fields: [String: Node]) -> String? {
        guard let text = text(fields, "cpu") else { return nil }
        // The x86-64 psABI level; QEMU's documentation names Nehalem as its model ("Preferred CPU models for Intel x86 hosts").
        if text.lowercased() == ProcessorLevel.bestModel { return ProcessorLevel.bestModel }
        return ProcessorLevel(cpuModel: text.lowercased())?.cpuModel ?? text
    }

    private mutating func firmware(_ node: Node) -> Firmware? {
        let allowed = "Use bios, uefi, or { kernel: PATH, initrd: PATH, commandLine: TEXT }."
        if case .scalar(let scalar) = node {
            refuseAnchor(node, path: "firmware")
            switch scalar.string.lowercased() {
            case "bios": return .bios
            case "uefi": return .uefi
            default:
                note("firmware", "\(quoted(scalar.string)) is not a valid firmware type. \(allowed)", line: line(node))
                return nil
            }
        }
        guard let fields = fields(of: node, path: "firmware", allowed: ["kernel", "initrd", "commandLine"], otherwise: allowed)
        else { return nil }
        guard fields["kernel"] != nil else {
            note("firmware.kernel", "is missing. \(allowed)", line: line(node))
            return nil
        }
        guard let kernel = text(fields, "kernel", in: "firmware") else { return nil }
        return .kernel(
            path: kernel, initrd: text(fields, "initrd", in: "firmware"),
            commandLine: text(fields, "commandLine", in: "firmware", mayBeEmpty: true) ?? "")
    }

    private mutating func disks(_ fields: [String: Node]) -> [VMDisk] {
        list(fields, "disks", maximum: DefinitionRules.maximumDisks, noun: "disks").map { index, node in
            let path = "disks[\(index)]"
            let standIn = VMDisk(name: "unreadable-\(index)", byteCount: 1 << 20)
            guard let fields = self.fields(of: node, path: path, allowed: ["name", "size", "thin", "iops", "bandwidth", "bus"]) else {
                return standIn
            }
            let name = required(fields, "name", in: path, hint: "Every disk needs a name. Its extent is named VM/NAME.")
            let isThin = fields["thin"].flatMap { boolean($0, path: path + ".thin") } == true ? true : nil
            var disk = VMDisk(name: name ?? standIn.name, byteCount: 0, isThin: isThin)
            disk.effectiveBus = fields["bus"].flatMap { bus($0, path: path + ".bus") } ?? .virtio
            disk.iopsLimit = limit(.iops, fields, in: path).map { Int($0) }
            disk.bytesPerSecondLimit = limit(.bandwidth, fields, in: path)
            guard fields["size"] != nil else { return disk }
            let size = text(fields, "size", in: path).flatMap { mebibytes($0, path: path + ".size") }
            let bytes = size.map { $0.multipliedReportingOverflow(by: 1 << 20) }
            disk.byteCount = bytes.map { $0.overflow ? UInt64.max : max($0.partialValue, 1) } ?? standIn.byteCount
            return disk
        }
    }

    /// One drive, or a list of them, each by its image or as empty.
    private mutating func cdroms(_ node: Node) -> [CDROMDrive]? {
        words(node, path: "cdrom")?.enumerated().map { index, word in
            if word.lowercased() == Self.emptyDrive { return CDROMDrive(image: nil) }
            do throws(InvalidName) { return CDROMDrive(image: try ImageName(word)) } catch {
                note(
                    "cdrom[\(index)]", "\(quoted(word)) is not a valid image name. Use a name from `apus image list`, or empty.",
                    line: lines["cdrom"])
                return CDROMDrive(image: nil)
            }
        }
    }
    static let emptyDrive = "empty"

    private mutating func tags(_ node: Node) -> [MachineTag]? {
        words(node, path: "tags")?.enumerated().compactMap { index, word in
            do throws(InvalidName) { return try MachineTag(word) } catch {
                note("tags[\(index)]", error.description, line: lines["tags"])
                return nil
            }
        }
    }

    /// A value, or a list of values.
    package mutating func words(_ node: Node, path: String) -> [String]? {
        guard case .sequence(let sequence) = node else { return scalar(node, path: path).map { [$0] } }
        refuseAnchor(node, path: path)
        guard sequence.count <= DefinitionRules.maximumFeatures else {
            note(path, "has \(sequence.count) entries, which is more than a VM supports.", line: line(node))
            return nil
        }
        let words = sequence.enumerated().compactMap { scalar($1, path: "\(path)[\($0)]") }
        return words.isEmpty ? nil : words
    }

    private mutating func interfaces(_ fields: [String: Node], machine: UUID) -> [VMInterface] {
        list(fields, "networks", maximum: DefinitionRules.maximumInterfaces, noun: "network adapters").map { index, node in
            let path = "networks[\(index)]"
            let standIn = "unreadable-\(index)"
            var interface = VMInterface(
                name: standIn, mac: .derived(machine: machine, adapter: standIn), bridge: "br0", hasMACFilter: true)
            guard
                let fields = self.fields(
                    of: node, path: path,
                    allowed: ["name", "mac", "bridge", "network", "vlans", "macFilter", "addresses", "queues", "rate", "model"])
            else {
                return interface
            }
            if let name = required(fields, "name", in: path, hint: "Every network adapter needs a name.") {
                interface.name = name
                interface.mac = .derived(machine: machine, adapter: name)
            }
            plug(&interface, fields, path: path)
            if fields["macFilter"].flatMap({ boolean($0, path: path + ".macFilter") }) == false { interface.hasMACFilter = nil }
            interface.addresses = fields["addresses"].flatMap { addresses($0, path: path + ".addresses") }
            interface.effectiveModel = fields["model"].flatMap { model($0, path: path + ".model") } ?? .virtio
            interface.queues = fields["queues"].flatMap { queues($0, path: path + ".queues") }
            interface.bitsPerSecondLimit = limit(.rate, fields, in: path)
            guard let text = text(fields, "mac", in: path) else { return interface }
            // Windows and many switches write hyphens.
            if let mac = MACAddress(anyForm: text) {
                interface.mac = mac
            } else {
                note(
                    path + ".mac", "\(quoted(text)) is not a unicast MAC address. Use the format 52:54:00:12:34:56, or omit the field.",
                    line: lines[path + ".mac"])
            }
            return interface
        }
    }

    private mutating func plug(_ interface: inout VMInterface, _ fields: [String: Node], path: String) {
        interface.vlans = fields["vlans"].flatMap { words($0, path: path + ".vlans") }?.compactMap { word in
            let range = VLANRange(word)
            if range == nil { note(path + ".vlans", "\(quoted(word)) \(VLANRange.mistake)", line: lines[path + ".vlans"]) }
            return range
        }
        guard let name = text(fields, "network", in: path) else {
            let hint = "Specify the bridge or the network to connect the adapter to."
            interface.bridge = required(fields, "bridge", in: path, hint: hint) ?? interface.bridge
            return
        }
        do { interface.network = try NetworkName(name) } catch {
            return note(path + ".network", "\(error)", line: lines[path + ".network"])
        }
        interface.bridge = text(fields, "bridge", in: path) ?? ""
    }

    private mutating func addresses(_ node: Node, path: String) -> [IPNetwork]? {
        words(node, path: path)?.compactMap { word in
            let address = IPNetwork(word)
            if address == nil { note(path, "\(quoted(word)) \(IPNetwork.mistake)", line: lines[path]) }
            return address
        }
    }

    private mutating func crashPolicy(_ node: Node) -> CrashPolicy? {
        guard let text = scalar(node, path: "onCrash") else { return nil }
        let policy = CrashPolicy(rawValue: text.lowercased())
        if policy == nil { note("onCrash", "\(quoted(text)) is not a valid policy. Use restart or stop.", line: line(node)) }
        return policy
    }

    private mutating func clock(_ node: Node) -> GuestClock? {
        guard let text = scalar(node, path: "clock") else { return nil }
        let clock = GuestClock(rawValue: text.lowercased())
        if clock == nil { note("clock", "\(quoted(text)) is not a valid clock setting. Use utc or local.", line: line(node)) }
        return clock
    }

    private mutating func bus(_ node: Node, path: String) -> DiskBus? {
        guard let text = scalar(node, path: path) else { return nil }
        let bus = DiskBus(anyForm: text)
        if bus == nil { note(path, DefinitionRules.busProblem(text), line: line(node)) }
        return bus
    }

    private mutating func model(_ node: Node, path: String) -> AdapterModel? {
        guard let text = scalar(node, path: path) else { return nil }
        let model = AdapterModel(anyForm: text)
        if model == nil { note(path, DefinitionRules.modelProblem(text), line: line(node)) }
        return model
    }

    private mutating func pciLayout(_ node: Node) -> PCITopology? {
        guard let text = scalar(node, path: "pciLayout") else { return nil }
        let layout = PCITopology(rawValue: text.lowercased())
        if layout == nil { note("pciLayout", "\(quoted(text)) is not a valid PCI layout. Use bridge or root-ports.", line: line(node)) }
        return layout
    }

    private mutating func secureBootKeys(_ node: Node) -> SecureBootKeys? {
        guard let text = scalar(node, path: "secureBootKeys") else { return nil }
        let keys = SecureBootKeys(rawValue: text)
        if keys == nil { note("secureBootKeys", "\(quoted(text)) is not a known key set. Use 2023, or omit the field.", line: line(node)) }
        return keys
    }

    // MARK: Values

    private mutating func vcpus(_ node: Node, path: String) -> Int? {
        guard let text = scalar(node, path: path) else { return nil }
        guard (1...6).contains(text.utf8.count), text.utf8.allSatisfy(isDigit), let number = Int(text) else {
            note(path, "\(quoted(text)) is not a valid number of vCPUs. Use 1 to 240.", line: line(node))
            return nil
        }
        return number
    }

    /// - Returns: nil for one queue, which is the default.
    private mutating func queues(_ node: Node, path: String) -> Int? {
        guard let text = scalar(node, path: path) else { return nil }
        guard let count = Int(text) else {
            note(path, DefinitionRules.queuesProblem(text), line: line(node))
            return nil
        }
        return count == 1 ? nil : count
    }

    private mutating func limit(_ limit: DeviceLimit, _ fields: [String: Node], in path: String) -> UInt64? {
        guard let text = text(fields, limit.rawValue, in: path) else { return nil }
        do { return try limit.parse(text) } catch {
            let field = "\(path).\(limit.rawValue)"
            note(field, error.message, line: lines[field])
            return nil
        }
    }

    package mutating func boolean(_ node: Node, path: String) -> Bool? {
        guard let text = scalar(node, path: path) else { return nil }
        switch text.lowercased() {
        case "true", "yes", "on": return true
        case "false", "no", "off": return false
        default:
            note(path, "\(quoted(text)) is neither true nor false.", line: line(node))
            return nil
        }
    }

    private mutating func mebibytes(_ text: String, path: String) -> UInt64? {
        let size = Quantity.mebibytes(text)
        if size == nil {
            note(path, "\(quoted(text)) is not a valid size. Use a whole number with MiB, GiB or TiB, such as 512 MiB.", line: lines[path])
        }
        return size
    }

    private mutating func required(_ fields: [String: Node], _ key: String, in path: String, hint: String) -> String? {
        if fields[key] == nil { note("\(path).\(key)", "is missing. \(hint)", line: lines[path]) }
        return text(fields, key, in: path)
    }

    package mutating func text(_ fields: [String: Node], _ key: String, in path: String = "", mayBeEmpty: Bool = false) -> String? {
        fields[key].flatMap { scalar($0, path: path.isEmpty ? key : "\(path).\(key)", mayBeEmpty: mayBeEmpty) }
    }

    // MARK: Nodes

    package mutating func scalar(_ node: Node, path: String, mayBeEmpty: Bool = false) -> String? {
        refuseAnchor(node, path: path)
        guard case .scalar(let scalar) = node else {
            note(path, "must be a single value, not a list or a mapping.", line: line(node))
            return nil
        }
        if Self.isEmpty(node), !mayBeEmpty {
            note(path, "is empty. Specify a value or omit the field.", line: line(node))
            return nil
        }
        return Self.isEmpty(node) ? "" : scalar.string
    }

    package mutating func fields(of node: Node, path: String, allowed: [String], otherwise: String? = nil) -> [String: Node]? {
        lines[path] = line(node)
        refuseAnchor(node, path: path)
        guard case .mapping(let mapping) = node else {
            note(path, otherwise ?? "must be a mapping. Valid fields: \(allowed.joined(separator: ", ")).", line: line(node))
            return nil
        }
        var fields: [String: Node] = [:]
        for (key, value) in mapping {
            guard case .scalar(let scalar) = key, let name = allowed.first(where: { $0.lowercased() == scalar.string.lowercased() }) else {
                let shown = key.scalar.map { quoted($0.string) } ?? "a key that is not a string"
                note(path, "\(shown) is not a known field. Valid fields: \(allowed.joined(separator: ", ")).", line: line(key))
                continue
            }
            if fields[name] != nil {
                note(path, "\(quoted(scalar.string)) duplicates the field \(name). Specify it only once.", line: line(key))
            }
            fields[name] = value
            lines[path.isEmpty ? name : "\(path).\(name)"] = line(key)
        }
        return fields
    }

    private mutating func list(_ fields: [String: Node], _ key: String, maximum: Int, noun: String) -> [(Int, Node)] {
        guard let node = fields[key] else { return [] }
        refuseAnchor(node, path: key)
        guard case .sequence(let sequence) = node else {
            note(key, "must be a list. Write [] for none, or one entry per line, each starting with a hyphen.", line: line(node))
            return []
        }
        if sequence.count > maximum {
            note(key, "\(sequence.count) \(noun) exceed the limit of \(maximum) per VM.", line: lines[key])
        }
        return Array(sequence.prefix(maximum).enumerated()).map { ($0.offset, $0.element) }
    }

    /// Anchors exist only to be repeated by aliases; a definition in which lines stand for other lines is hard to review.
    mutating func refuseAnchor(_ node: Node, path: String) {
        if node.anchor != nil {
            note(path, "uses a YAML anchor or alias, which is not supported. Write the value in full.", line: line(node))
        }
    }

    package mutating func note(_ field: String, _ message: String, line: Int?) {
        guard problems.count < Self.maximumProblems else { return }
        problems.append(DefinitionProblem(fileName: fileName, line: line ?? 1, field: field, message: message))
    }

    package func line(_ node: Node) -> Int { max(1, node.mark?.line ?? 1) }

    /// The line of a field, else of the group it would stand in.
    private func line(ofField path: String) -> Int? {
        var path = path[...]
        while !path.isEmpty {
            if let line = lines[String(path)] { return line }
            path = path.lastIndex(of: ".").map { path[..<$0] } ?? ""
        }
        return lines[""]
    }
}

private func isDigit(_ byte: UInt8) -> Bool { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) }
