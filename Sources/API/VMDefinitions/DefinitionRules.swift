public import ClusterModel

/// What a definition must keep to, whatever way it came: a file, the HTTP interface, an import.
///
/// The limits are those that the machine is built for (`Docs/vm-definitions.md`): each disk and adapter has a PCI
/// address of its own, kept free for it, and each name must fit where it will be written.
public enum DefinitionRules {
    /// 16 MiB lets a firmware start. 4 TiB fit into 43 address bits (``VMDefinition/addressBits``), which every host of that size has.
    public static let memoryMiB = 16...4_194_304
    /// Beyond 255 vCPUs a guest needs a virtual IOMMU.
    public static let vcpus = 1...240
    public static let maximumDisks = 16
    public static let maximumFeatures = 256
    public static let maximumInterfaces = 8
    /// Of one adapter that its guest may send from.
    public static let maximumAddresses = 64
    /// Both boards have controllers for four drives; the last place is kept.
    public static let maximumCDROMs = 3
    /// Up to 64 TiB: beyond it no array of this class offers a logical unit.
    public static let diskMiB: ClosedRange<UInt64> = 1...67_108_864
    /// `VIRTIO_BLK_ID_BYTES` (virtio 1.1 section 5.2.6): the guest sees the name as the disk's serial number.
    public static let maximumDiskNameLength = 20
    /// `IFNAMSIZ - 1` (linux/if.h).
    public static let maximumBridgeNameLength = 15
    /// `COMMAND_LINE_SIZE - 1` of Linux on x86.
    public static let maximumCommandLineLength = 2_047
    /// `PATH_MAX - 1` (linux/limits.h).
    public static let maximumPathLength = 4_095
    /// The lower limit of `minMemory`.
    public static let smallestMinMemoryMiB = 128
    public static let maximumTags = 16
    /// Every node keeps it in memory, and each look at the machines has it.
    public static let maximumDescriptionLength = 1_000
    /// The extent of a UEFI machine's variables; no disk may take its place.
    public static let firmwareVariablesName = VirtualMachine.firmwareVariablesName

    /// - Parameter mayLackSizes: A disk may have no bytes, because it gets its image's size.
    /// - Throws: every breach, with the path of its field.
    public static func check(_ definition: VMDefinition, mayLackSizes: Bool = false) throws(DefinitionErrors) {
        let problems = problems(in: definition, mayLackSizes: mayLackSizes)
        if !problems.isEmpty { throw DefinitionErrors(problems) }
    }

    /// - Returns: every breach, with the path of its field; empty for a definition that can be built.
    public static func problems(in definition: VMDefinition, mayLackSizes: Bool = false) -> [DefinitionProblem] {
        var found = Findings()
        found.add("description", definition.description.flatMap(descriptionProblem))
        let tags = definition.tags ?? []
        if tags.count > maximumTags { found.add("tags", "\(tags.count) tags exceed the limit of \(maximumTags) per VM.") }
        if Set(tags).count != tags.count { found.add("tags", "contains a duplicate tag. Tags are not case-sensitive.") }
        found.add("memory", memoryProblem(definition.memoryMiB))
        found.add("vcpus", vcpus.contains(definition.vcpus) ? nil : "\(definition.vcpus) vCPUs is out of range. Use 1 to 240.")
        maximumProblems(definition, into: &found)
        found.add("minMemory", minimumMemoryProblem(definition))
        conflictProblems(definition, into: &found)
        found.add("cpu", cpuProblem(definition.cpuModel))
        let features = definition.cpuFeatures ?? []
        if features.count > maximumFeatures {
            found.add("cpuFeatures", "\(features.count) features exceed the limit of \(maximumFeatures) per VM.")
        }
        for (index, feature) in features.enumerated() where !isWord(feature, extra: "-._", maximumLength: 40) {
            found.add(
                "cpuFeatures[\(index)]", "\(quoted(feature)) is not a valid CPU feature. Use QEMU names such as aes, avx2 or pcid.")
        }
        found.add("machine", machineTypeProblem(definition.machineType))
        securityProblems(definition, into: &found)
        firmwareProblems(definition.firmware, into: &found)
        diskProblems(definition, mayLackSizes: mayLackSizes, into: &found)
        bootProblems(definition, into: &found)
        interfaceProblems(definition.interfaces, into: &found)
        found.problems += deviceModelProblems(in: definition)
        found.problems += firewallProblems(in: definition)
        found.problems += hostDeviceProblems(in: definition)
        found.problems += cloudInitProblems(in: definition)
        found.addUnparsable(VMSettings.vm, of: definition, in: "")
        for (index, disk) in definition.disks.prefix(maximumDisks).enumerated() {
            found.addUnparsable(VMSettings.disk, of: disk, in: "disks[\(index)].")
        }
        for (index, adapter) in definition.interfaces.prefix(maximumInterfaces).enumerated() {
            found.addUnparsable(VMSettings.adapter, of: adapter, in: "networks[\(index)].")
        }
        return found.problems
    }

    private static func securityProblems(_ definition: VMDefinition, into found: inout Findings) {
        for (field, value) in [("secureBoot", definition.secureBoot), ("tpm", definition.tpm)] where value == true {
            found.add(field, definition.firmware == .uefi ? nil : "requires UEFI. Set firmware to uefi, or set \(field) to no.")
        }
        if definition.hasSecureBoot, !definition.machineType.hasPrefix("pc-q35-") {
            found.add("machine", "does not support Secure Boot. Use pc-q35-VERSION, or set secureBoot to no.")
        }
        if definition.secureBootKeys != nil, !definition.hasSecureBoot {
            found.add("secureBootKeys", "applies only to VMs with Secure Boot. Omit the field, or set secureBoot to yes.")
        }
    }

    private static func descriptionProblem(_ text: String) -> String? {
        let count = text.unicodeScalars.count
        if text.allSatisfy(\.isWhitespace) { return "is empty. Enter a description or omit the field." }
        if count > maximumDescriptionLength { return "has \(count) characters, but the limit is \(maximumDescriptionLength)." }
        return hasControlCharacters(text.filter { !$0.isNewline && $0 != "\t" })
            ? "contains a control character. Use lines of printable text." : nil
    }

    private static func memoryProblem(_ memory: Int) -> String? {
        memoryMiB.contains(memory) ? nil : "\(memory) MiB of memory is out of range. Use 16 MiB to 4 TiB."
    }

    private static func minimumMemoryProblem(_ definition: VMDefinition) -> String? {
        guard let size = definition.minMemoryMiB else { return nil }
        if size < smallestMinMemoryMiB { return "\(size) MiB is too small. Use at least \(smallestMinMemoryMiB) MiB." }
        if size > definition.memoryMiB {
            return "\(size) MiB is more than the memory of \(definition.memoryMiB) MiB. Reduce minMemory, or raise memory."
        }
        return nil
    }

    private static func conflictProblems(_ definition: VMDefinition, into found: inout Findings) {
        let settings: [(feature: VMCapability, field: String, remedy: String)] = [
            (.dynamicMemory, "minMemory", "Set sharedMemory to no."),
            (.faultTolerance, "faultTolerance", "Change that setting, or set faultTolerance to no."),
            (.pciPassthrough, "pciDevices", "Remove minMemory."),
        ]
        for (feature, field, remedy) in settings {
            found.add(field, definition.conflict(of: feature).map { "cannot be combined with \($0.phrase). \(remedy)" })
        }
    }

    private static func maximumProblems(_ definition: VMDefinition, into found: inout Findings) {
        if let size = definition.maxMemoryMiB {
            let tooSmall = "\(size) MiB is less than the memory of \(definition.memoryMiB) MiB. Raise maxMemory, or reduce memory."
            found.add("maxMemory", size < definition.memoryMiB ? tooSmall : memoryProblem(size))
        }
        guard let count = definition.maxVCPUs else { return }
        if !vcpus.contains(count) {
            found.add("maxVcpus", "\(count) vCPUs is out of range. Use 1 to 240.")
        } else if count < definition.vcpus {
            found.add("maxVcpus", "\(count) is less than the \(definition.vcpus) vCPUs of the VM. Raise maxVcpus, or reduce vcpus.")
        }
    }

    private static func cpuProblem(_ model: String) -> String? {
        let hint = "Use a model from `qemu-system-x86_64 -cpu help` such as Nehalem, a level such as x86-64-v3, or best."
        if ["host", "max"].contains(model) {
            return "\"\(model)\" depends on the host CPU, so the VM could not migrate to another host. \(hint)"
        }
        guard isWord(model, extra: "-._", maximumLength: 40) else {
            return "\(quoted(model)) is not a valid CPU model. Specify CPU features in cpuFeatures. \(hint)"
        }
        return nil
    }

    private static func machineTypeProblem(_ type: String) -> String? {
        let hint = "Use a versioned type from `qemu-system-x86_64 -machine help`, such as pc-q35-7.2 or pc-i440fx-7.2."
        if ["q35", "pc"].contains(type) {
            return "\"\(type)\" is an alias that depends on the QEMU version, so the virtual hardware could differ between nodes. \(hint)"
        }
        let version = ["pc-q35-", "pc-i440fx-"].compactMap { type.hasPrefix($0) ? type.dropFirst($0.count) : nil }.first
        let parts = version?.split(separator: ".", omittingEmptySubsequences: false) ?? []
        let isVersion =
            (2...3).contains(parts.count)
            && parts.allSatisfy { part in
                (1...3).contains(part.utf8.count) && part.utf8.allSatisfy { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
            }
        return isVersion ? nil : "\(quoted(type)) is not a valid machine type. \(hint)"
    }

    private static func firmwareProblems(_ firmware: Firmware, into found: inout Findings) {
        guard case .kernel(let path, let initrd, let commandLine) = firmware else { return }
        found.add("firmware.kernel", pathProblem(path))
        if let initrd { found.add("firmware.initrd", pathProblem(initrd)) }
        if commandLine.utf8.count > maximumCommandLineLength {
            found.add("firmware.commandLine", "has \(commandLine.utf8.count) bytes, but Linux accepts at most \(maximumCommandLineLength).")
        } else if hasControlCharacters(commandLine) {
            found.add("firmware.commandLine", "contains a control character. Use one line of printable text.")
        }
    }

    private static func pathProblem(_ path: String) -> String? {
        if !path.hasPrefix("/") { return "\(quoted(path)) is not an absolute path. The path must start with / and exist on every node." }
        if path.utf8.count > maximumPathLength { return "is longer than \(maximumPathLength) bytes." }
        return hasControlCharacters(path) ? "contains a control character. Use only printable characters." : nil
    }

    private static func diskProblems(_ definition: VMDefinition, mayLackSizes: Bool, into found: inout Findings) {
        if definition.disks.count > maximumDisks {
            found.add("disks", "\(definition.disks.count) disks exceed the limit of \(maximumDisks) per VM.")
        }
        var names: Set<String> = []
        for (index, disk) in definition.disks.prefix(maximumDisks).enumerated() {
            let field = "disks[\(index)]"
            found.add(field + ".name", labelProblem(disk.name, noun: "disk name", maximumLength: maximumDiskNameLength))
            if !names.insert(disk.name).inserted {
                found.add(field + ".name", "\(quoted(disk.name)) is the name of two disks. Give each disk a unique name.")
            }
            if disk.name == firmwareVariablesName {
                found.add(field + ".name", "\"\(disk.name)\" is reserved for the UEFI variables. Choose another name.")
            }
            found.add(field + ".iops", DeviceLimit.iops.problem(disk.iopsLimit))
            found.add(field + ".bandwidth", DeviceLimit.bandwidth.problem(disk.bytesPerSecondLimit))
            if disk.byteCount == 0 {
                if !mayLackSizes {
                    found.add(field + ".size", "is missing. Specify a size such as \"20 GiB\", or a source image for the disk.")
                }
            } else if disk.byteCount % (1 << 20) != 0 || !diskMiB.contains(disk.byteCount >> 20) {
                found.add(field + ".size", "\(disk.byteCount) bytes is not a valid size. Use whole MiB from 1 MiB to 64 TiB.")
            }
        }
    }

    private static func bootProblems(_ definition: VMDefinition, into found: inout Findings) {
        let drives = definition.cdroms ?? []
        if drives.count > maximumCDROMs { found.add("cdrom", "\(drives.count) CD-ROM drives exceed the limit of \(maximumCDROMs) per VM.") }
        let known = definition.bootDevices
        for (index, name) in (definition.boot ?? []).enumerated() where !known.contains(name) {
            found.add(
                "boot[\(index)]",
                """
                \(quoted(name)) is not a boot device of the VM. Available devices: \
                \(known.isEmpty ? "none" : known.joined(separator: ", ")).
                """)
        }
        if let boot = definition.boot, Set(boot).count != boot.count {
            found.add("boot", "contains a duplicate. List each device only once.")
        }
        // Only programs give places.
        for (field, ports, limit, areGiven) in [
            ("disks", definition.diskPorts, maximumDisks, definition.disks.contains { $0.port != nil }),
            ("networks", definition.interfacePorts, maximumInterfaces, definition.interfaces.contains { $0.port != nil }),
        ] where areGiven && (Set(ports).count != ports.count || ports.contains { !(0..<limit).contains($0) }) {
            found.add(field, "has a port that is out of range or used twice. Omit the port field.")
        }
    }

    private static func interfaceProblems(_ interfaces: [VMInterface], into found: inout Findings) {
        if interfaces.count > maximumInterfaces {
            found.add("networks", "\(interfaces.count) network adapters exceed the limit of \(maximumInterfaces) per VM.")
        }
        var names: Set<String> = []
        var addresses: Set<MACAddress> = []
        for (index, interface) in interfaces.prefix(maximumInterfaces).enumerated() {
            let field = "networks[\(index)]"
            found.add(field + ".name", labelProblem(interface.name, noun: "network adapter name", maximumLength: 15))
            let isNewName = names.insert(interface.name).inserted
            if !isNewName {
                found.add(field + ".name", "\(quoted(interface.name)) is the name of two network adapters. Give each a unique name.")
            }
            if interface.mac.bytes.allSatisfy({ $0 == 0 }) {
                found.add(field + ".mac", "00:00:00:00:00:00 is not a valid MAC address. Omit the field to generate one.")
            } else if !addresses.insert(interface.mac).inserted, isNewName {  // two of one name derive one address: said already
                found.add(field + ".mac", "\(interface.mac) is used twice. Each adapter needs a unique MAC address.")
            }
            found.add(field + ".addresses", interface.addresses.flatMap(addressProblem))
            found.add(field + ".rate", DeviceLimit.rate.problem(interface.bitsPerSecondLimit))
            let bridge = interface.bridge
            if interface.network != nil {
                if !bridge.isEmpty { found.add(field + ".bridge", "cannot be combined with network. Specify only one of them.") }
            } else if interface.vlans != nil {
                found.add(field + ".vlans", "requires a network, because VLANs use its uplink. Specify network instead of bridge.")
            } else if !isWord(bridge, extra: "-._", maximumLength: maximumBridgeNameLength) {
                found.add(
                    field + ".bridge",
                    """
                    \(quoted(bridge)) is not a valid bridge name. Use 1 to 15 letters, digits, hyphens, dots and underscores, \
                    starting with a letter or digit.
                    """)
            }
        }
    }

    private static func addressProblem(_ addresses: [IPNetwork]) -> String? {
        if addresses.isEmpty { return "is empty. Omit the field to allow the guest to send from any address." }
        if addresses.count > maximumAddresses {
            return "\(addresses.count) addresses exceed the limit of \(maximumAddresses). Specify fewer addresses, or use networks."
        }
        // As systems write their own address. Either could be meant, and one would let the guest send from all others.
        guard let both = addresses.first(where: { $0.bounds.first != $0.bytes }) else { return nil }
        return
            "\(both) is ambiguous. Use \(both.addressText) for the single address, or \(both.networkText) for the entire network."
    }

    /// The rules of a DNS label, as for all names an operator gives, and a length of its own.
    private static func labelProblem(_ text: String, noun: String, maximumLength: Int) -> String? {
        let isLabel = text.utf8.allSatisfy { byte in
            (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte) || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
                || byte == UInt8(ascii: "-")
        }
        if isLabel, (1...maximumLength).contains(text.utf8.count), text.first != "-", text.last != "-" { return nil }
        return """
            \(quoted(text)) is not a valid \(noun). Use 1 to \(maximumLength) lowercase letters, digits and hyphens, starting and \
            ending with a letter or digit.
            """
    }

    /// ASCII letters and digits, then also `extra`: nothing that could end a QEMU option or start a new one.
    private static func isWord(_ text: String, extra: String, maximumLength: Int) -> Bool {
        func isLetterOrDigit(_ byte: UInt8) -> Bool {
            (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte) || (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(byte)
                || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
        }
        guard (1...maximumLength).contains(text.utf8.count), let first = text.utf8.first, isLetterOrDigit(first) else { return false }
        return text.utf8.allSatisfy { isLetterOrDigit($0) || extra.utf8.contains($0) }
    }

    private static func hasControlCharacters(_ text: String) -> Bool {
        text.unicodeScalars.contains { $0.properties.generalCategory == .control }
    }
}

private struct Findings {
    var problems: [DefinitionProblem] = []
    mutating func add(_ field: String, _ message: String?) {
        if let message { problems.append(DefinitionProblem(field: field, message: message)) }
    }

    /// Applies the parsers of the settings table to values from the API. Skips a field that has a problem already.
    mutating func addUnparsable<Root>(_ settings: [Setting<Root>], of root: Root, in prefix: String) {
        var scratch = root
        for setting in settings where setting.type != .choice && !problems.contains(where: { $0.field == prefix + setting.key }) {
            guard let words = setting.storage.words(root), let invalid = setting.storage.assign(&scratch, words).first else { continue }
            add(prefix + setting.key, "\(quoted(words[invalid.index])) \(invalid.reason)")
        }
    }
}
