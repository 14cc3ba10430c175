import ClusterModel
import Foundation
import VMDefinitions

/// A machine as its source describes it. Every reader fills one; ``machine(_:newID:)`` makes of it what is allowed here.
struct MachineDraft {
    struct Disk {
        enum Image: Hashable {
            case at(String)
            /// The disk begins with zeros, as at its source.
            case blank
            /// It has one that cannot be reached from here: how to get at it, a sentence.
            case missing(String)
        }
        var name: String
        /// Exactly as its source has it; 0 when that does not say it.
        var byteCount: UInt64 = 0
        var image: Image
        /// What its source calls the place of the image; nil where it says none.
        var source: String?
        /// As of ``OriginalDisk/checksum``.
        var checksum: String?
        var controller = SourceController.unknown
    }
    struct Adapter {
        var mac: String?
        /// As the source calls it.
        var network: String
        var model = SourceAdapter.unknown
        var restrictions = Restrictions()
    }

    let path: String
    /// As the source has it, allowed or not.
    var name: String
    var id: UUID?
    var memoryMiB: UInt64?
    /// It replaces ``memoryMiB`` if it is carried over.
    var dynamicMemory: DynamicMemory?
    /// How to find out the memory where the source does not say it: a sentence.
    var memoryHint = "Specify the size: --memory 4GiB"
    var vcpus = 1
    var cpuModel = VMDefinitionFile.defaultCPUModel
    var machineType = VMDefinitionFile.defaultMachineType
    var firmware = Firmware.bios
    /// nil if the source does not specify it.
    var secureBoot: Bool?
    /// nil if the source does not specify it.
    var tpm: Bool?
    /// Empty if the source does not specify a boot order.
    var boot: [BootDevice] = []
    /// nil unless it is Windows.
    var guest: GuestSystem?
    /// Whether its source says that it is another system than Windows.
    var isOtherSystem = false
    /// Whether the guest is Windows Server 2003 or older, which has no SATA driver.
    var isLegacyWindows = false
    var clock: GuestClock?
    var onCrash = CrashPolicy.restart
    var cloudInit: CloudInit?
    /// In the order of the source.
    var disks: [Disk] = []
    var adapters: [Adapter] = []
    var hasEncryptedDisk = false
    var isSuspended = false
    var vnc = true
    var description: String?
    var tags: [MachineTag]?
    private var findings: [ImportFinding] = []
    /// The settings of the source; nil for disks without a configuration.
    var source: (settings: SourceSetting, catalog: SettingCatalog)?
    /// Whether the source is only disks: vCPUs and an adapter come from the operator then.
    var isOnlyDisks = false
    /// Why the firmware is what it is, where that is a guess: a sentence for operators who did not choose it.
    var firmwareGuess: String?

    init(path: String, name: String, source: (settings: SourceSetting, catalog: SettingCatalog)?) {
        self.path = path
        self.name = name
        self.source = source
    }

    /// Adds an entry to the preview. It accounts for the setting and for all settings below it.
    mutating func report(_ outcome: ImportOutcome, _ message: String, _ setting: SourceSetting? = nil) {
        report(outcome, message, all: [setting].compactMap(\.self))
    }

    mutating func report(_ outcome: ImportOutcome, _ message: String, all settings: [SourceSetting]) {
        for setting in settings { setting.takeAll() }
        findings.append(ImportFinding(outcome, message, settings: settings.map(\.key).uniqued()))
    }

    /// - Parameter setting: The TPM of the source; nil if it has none.
    mutating func readTPM(_ setting: SourceSetting?) {
        tpm = setting != nil
        if setting != nil { report(.dropped, Remarks.tpm, setting) }
    }

    /// Reads a QEMU machine type. Its default is i440FX.
    mutating func readMachineType(_ setting: SourceSetting?) {
        let name = setting?.take()?.lowercased() ?? "pc"
        machineType = Self.machineType(like: name)
        if !["pc", "q35", machineType].contains(name) {
            report(.changed, "The machine type \(quoted(name)) becomes \(machineType).", setting)
        }
    }

    /// Call this after ``guest`` is set, because the default depends on it.
    mutating func setClock(isLocal: Bool) { clock = isLocal == (guest == .windows) ? nil : isLocal ? .local : .utc }

    /// The board of a machine type of QEMU, libvirt or Proxmox, in the version that new machines get here: those of distributions
    /// (`pc-q35-rhel9.4.0`) and of a newer QEMU are not known on every node.
    static func machineType(like other: String) -> String {
        let version = VMDefinitionFile.defaultMachineType.split(separator: "-").last ?? ""
        return other.contains("q35") ? "pc-q35-\(version)" : "pc-i440fx-\(version)"
    }

    /// Takes the guest's system from what VMware, VirtualBox or oVirt call it: `windows9srv-64`, `winNetEnterprise`, `debian_9`, `other3xlinux-64`.
    mutating func readSystem(calledAnyOf names: [String?]) {
        let names = names.compactMap { $0?.lowercased() }.filter { !$0.isEmpty }
        let isWindows = names.contains { $0.contains("windows") || ["win", "longhorn", "whistler"].contains(where: $0.hasPrefix) }
        guest = isWindows ? .windows : nil
        isLegacyWindows = names.contains { $0.contains(/^whistler|win(?:dows)?[ _]?(?:server )?(?:xp|nt|net|2000|2003|95|98)/) }
        isOtherSystem = !isWindows && names.contains { $0.contains("linux") || !["other", "unknown"].contains(where: $0.hasPrefix) }
    }

    /// - Parameter texts: What somebody wrote about the machine.
    mutating func describe(_ texts: [String?]) {
        let lines = texts.compactMap(\.self).flatMap { $0.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline) }
        let text = lines.map { line in String(line.filter { !$0.unicodeScalars.contains { $0.properties.generalCategory == .control } }) }
            .joined(separator: "\n").trimmingCharacters(in: .whitespacesAndNewlines)
        let most = DefinitionRules.maximumDescriptionLength
        description = text.isEmpty ? nil : String(String.UnicodeScalarView(text.unicodeScalars.prefix(most)))
        if text.unicodeScalars.count > most { report(.changed, "The description is shortened to \(most) characters.") }
    }

    /// - Throws: When something is missing that only the operator knows, or a choice fits nothing in the source.
    func machine(
        _ choices: ImportChoices, newID: UUID, in files: any SourceFiles
    ) throws(ImportProblem) -> ImportedMachine {
        var notes = findings
        if choices.firmware == nil, let firmwareGuess { notes.add(.guessed, firmwareGuess) }
        guard let memory = choices.memoryMiB ?? memoryMiB.map({ Int(clamping: $0) }) else {
            throw ImportProblem(path, "does not specify the memory size of the VM. \(memoryHint)")
        }
        let firmware = choices.firmware ?? firmware
        let wantedVCPUs = choices.vcpus ?? vcpus
        let allowedVCPUs = choices.vcpus ?? min(max(vcpus, DefinitionRules.vcpus.lowerBound), DefinitionRules.vcpus.upperBound)
        if allowedVCPUs != wantedVCPUs {
            notes.add(.changed, "The source has \(wantedVCPUs) vCPUs. The VM gets \(allowedVCPUs), because the valid range is 1 to 240.")
        }
        let disks = allowedDisks(&notes)
        let name = try allowedName(choices, &notes)
        let images = try images(of: disks, choices, in: files, &notes)
        let id = id ?? newID
        var definition = VMDefinition(
            name: name.name, id: id, memoryMiB: memory, vcpus: allowedVCPUs, cpuModel: cpuModel, machineType: machineType,
            firmware: firmware,
            disks: disks.map { VMDisk(name: $0.name, byteCount: Self.wholeMebibytes(images.larger[$0.name] ?? $0.byteCount)) },
            interfaces: try interfaces(of: id, choices, &notes), vnc: vnc, onCrash: onCrash, guest: guest, clock: clock,
            description: description, tags: tags)
        definition.displayName = name.displayName
        for index in definition.disks.indices where choices.isThin { definition.disks[index].isThin = true }
        definition.isEncrypted = choices.isEncrypted ? true : nil
        definition.cloudInit = allowedCloudInit(definition, &notes)
        selectDynamicMemory(for: &definition, choices, &notes)
        selectSecurity(for: &definition, choices, &notes)
        selectBootOrder(for: &definition, &notes)
        if DefinitionRules.problems(in: definition, mayLackSizes: true).contains(where: { $0.field == "cpu" }) {
            notes.add(.changed, "CPU model \(quoted(cpuModel)) is not supported. The VM gets the best model that all nodes support.")
            definition.cpuModel = VMDefinitionFile.defaultCPUModel
        }
        let hardware = selectHardware(for: &definition, choices)
        do { try DefinitionRules.check(definition, mayLackSizes: true) } catch {
            throw ImportProblem(path, "cannot be imported. " + error.problems.map(\.description).joined(separator: " "))
        }
        if firmware == .uefi {
            notes.add(
                .dropped,
                """
                The UEFI variables are not imported, so the VM boots \\EFI\\BOOT\\BOOTX64.EFI from its first disk. In a Debian \
                guest, create that file first: grub-install --force-extra-removable
                """)
        }
        if let source { notes += source.catalog.findings(for: source.settings) }
        let losses = losses(becoming: definition, choices)
        if !losses.isEmpty {
            notes.add(.dropped, "The import requires \(losses.acceptanceOption). " + losses.summary.joined(separator: " "))
        }
        var machine = ImportedMachine(
            definition: definition, images: images.found, missingImages: images.missing, originals: images.originals, findings: notes,
            hardware: hardware, networks: adapters.prefix(definition.interfaces.count).map(\.network))
        (machine.losses, machine.obstacles) = (losses, obstacles)
        return machine
    }

    // MARK: Parts

    private func allowedName(_ choices: ImportChoices, _ notes: inout [ImportFinding]) throws(ImportProblem) -> SpelledName<VMName> {
        if let name = choices.name { return SpelledName(name, as: choices.displayName) }
        if let allowed = try? SpelledName<VMName>(name) { return allowed }
        guard let label = AllowedNames.label(name, maximumLength: 63), let allowed = try? SpelledName<VMName>(label) else {
            throw ImportProblem(path, "has the VM name \(quoted(name)), which contains no valid characters. Specify a name: --name web")
        }
        notes.add(.changed, "\(quoted(name)) is renamed to \(label). For a VM name, \(DisplayName.rule).")
        return allowed
    }

    /// What cloud-init would not understand is left out: a machine must not fail for a key that nobody could use before either.
    private func allowedCloudInit(_ definition: VMDefinition, _ notes: inout [ImportFinding]) -> CloudInit? {
        guard let all = cloudInit else { return nil }
        func problem(_ seed: CloudInit) -> String? {
            var definition = definition
            definition.cloudInit = seed
            if definition.windowsAccountProblem(replacing: nil) != nil { return "has no effect on a Windows guest." }
            return DefinitionRules.problems(in: definition, mayLackSizes: true).first { $0.field.hasPrefix("cloudInit") }?.message
        }
        var allowed = CloudInit(user: all.user)
        if let why = problem(allowed) {
            notes.add(.dropped, "The cloud-init user is not imported: \(why)")
            allowed.user = nil
        }
        func add(_ what: String, _ change: (inout CloudInit) -> Void) {
            var more = allowed
            change(&more)
            if let why = problem(more) {
                notes.add(.dropped, "\(what) is not imported: \(why.hasPrefix("\"") ? "" : "it ")\(why)")
            } else {
                allowed = more
            }
        }
        add("The cloud-init instance ID") { $0.instanceID = all.instanceID }
        add("The cloud-init password") { $0.passwordHash = all.passwordHash }
        for key in all.sshKeys { add("A cloud-init SSH key") { $0.sshKeys.append(key) } }
        add("The cloud-init user data") { $0.userData = all.userData }
        add("The cloud-init network configuration") { $0.network = all.network }
        return allowed
    }

    private func allowedDisks(_ notes: inout [ImportFinding]) -> [Disk] {
        let disks = disksInBootOrder(&notes)
        let left = disks.dropFirst(DefinitionRules.maximumDisks).map(\.name)
        if !left.isEmpty {
            notes.add(
                .dropped, "A VM can have at most \(DefinitionRules.maximumDisks) disks. Not imported: \(left.joined(separator: ", ")).")
        }
        return Array(disks.prefix(DefinitionRules.maximumDisks))
    }

    private func interfaces(
        of id: UUID, _ choices: ImportChoices, _ notes: inout [ImportFinding]
    ) throws(ImportProblem) -> [VMInterface] {
        // With one bridge for all, a machine that is only disks gets an adapter there.
        let wanted = isOnlyDisks && choices.otherBridge != nil ? [Adapter(network: "")] : adapters
        let adapters = wanted.prefix(DefinitionRules.maximumInterfaces)
        if adapters.count < wanted.count {
            notes.add(
                .dropped,
                "A VM can have at most \(adapters.count) network adapters. Adapters not imported: \(wanted.count - adapters.count).")
        }
        if isOnlyDisks, choices.vcpus == nil || choices.otherBridge == nil {
            notes.add(
                .guessed,
                """
                Disk images do not specify vCPUs or network adapters. Without --vcpus, the VM gets 1 vCPU. Without --bridge BRIDGE, \
                it gets no network adapter.
                """)
        }
        let networks = adapters.map(\.network)
        if let stranger = choices.bridges.keys.sorted().first(where: { !networks.contains($0) }) {
            let names = networks.isEmpty ? "none" : Set(networks).sorted().map(quoted).joined(separator: ", ")
            throw ImportProblem(path, "has no network \(quoted(stranger)) for --bridge. Available networks: \(names)")
        }
        var result: [VMInterface] = []
        var renewed: [String] = []
        var ownBridges: [String: String] = [:]
        for (index, adapter) in adapters.enumerated() {
            let name = "net\(index)"
            var mac = adapter.mac.flatMap { MACAddress(anyForm: $0) }
            if mac?.bytes.allSatisfy({ $0 == 0 }) == true || result.contains(where: { $0.mac == mac }) { mac = nil }
            if mac == nil { renewed.append(name) }
            var bridge = choices.bridges[adapter.network] ?? choices.otherBridge ?? ownBridges[adapter.network]
            if bridge == nil {
                bridge = Self.bridge(like: adapter.network, besides: Array(ownBridges.values))
                ownBridges[adapter.network] = bridge
                notes.add(
                    .guessed,
                    """
                    Network \(quoted(adapter.network)) is mapped to the bridge \(bridge ?? "") on the nodes. To use another bridge: \
                    --bridge \(shellWord(adapter.network + "=BRIDGE"))
                    """
                )
            }
            var interface = VMInterface(name: name, mac: mac ?? .derived(machine: id, adapter: name), bridge: "", hasMACFilter: true)
            interface.link = bridge ?? ""
            result.append(interface)
        }
        if !renewed.isEmpty {
            notes.add(
                .changed,
                "These adapters get new MAC addresses, because the source has no usable address: \(renewed.joined(separator: ", ")).")
        }
        if !result.isEmpty {
            notes.add(
                .changed,
                "The guest can send only from its own MAC addresses. For nested VMs or VRRP: apus vm set NAME macFilter.ADAPTER=no. "
                    + "For a router, a DHCP server or VLAN tags: apus vm set NAME router.ADAPTER=yes")
        }
        return result
    }

    /// The name of the network as far as a bridge can have it. Two networks never become one, which would join what was apart.
    private static func bridge(like network: String, besides others: [String]) -> String {
        let longest = DefinitionRules.maximumBridgeNameLength
        let name = AllowedNames.bridge(network, maximumLength: longest) ?? "br0"
        guard others.contains(name) else { return name }
        let stem = AllowedNames.bridge(name, maximumLength: longest - 3) ?? "br"
        // There are fewer adapters than numbers.
        return (2...99).lazy.map { "\(stem)-\($0)" }.first { !others.contains($0) } ?? name
    }

    /// Rounded up; what is too large stays so, for the rules to refuse.
    private static func wholeMebibytes(_ byteCount: UInt64) -> UInt64 {
        let rounded = byteCount.addingReportingOverflow((1 << 20) - 1)
        return (rounded.overflow ? .max : rounded.partialValue) & ~((1 << 20) - 1)
    }
}

extension [ImportFinding] {
    mutating func add(_ outcome: ImportOutcome, _ message: String) { append(ImportFinding(outcome, message)) }
}
