public import ClusterModel
public import Foundation

/// What the node adds to a machine's definition so that its QEMU can be started here.
public struct MachineHostSettings: Hashable, Sendable {
    public var acceleration: Acceleration
    public var folder: MachineFolder
    /// How each disk is reached, by ``VMDisk/name``, and what is in CD-ROM drives, by
    /// ``ImageName/attachmentKey``.
    public var attachments: [String: DiskAttachment]
    /// How the UEFI variables are reached; needed with ``Firmware/uefi`` only.
    public var firmwareVariables: DiskAttachment?
    /// The tap of each network adapter, by ``VMInterface/name``.
    public var taps: [String: String]
    /// What the guest is told at its first start, as a disk image; nil for nothing.
    public var seed: [UInt8]?
    /// As of ``QEMUFacts/kernelNetworkFeatures``.
    public var kernelNetworkFeatures: [String]
    /// Whether the machine waits for its memory from another node (`migrate-incoming` tells it from where).
    public var isIncoming: Bool
    /// Whether QEMU waits for the saved memory of a VM that this node owns.
    public var loadsMemory = false
    public var uefi: UEFIFirmware
    /// Sockets at which thin disks read what was never written on them, by NBD; by ``VMDisk/name``.
    public var origins: [String: String] = [:]
    /// In place of ``taps``.
    public var isolatedNetwork: IsolatedNetwork?
    /// The sockets of the checkpoint relay in place of ``taps``, by ``VMInterface/name``; nil without a relay.
    public var relayedAdapters: [String: RelayedAdapter]?
    /// What the host offers to network adapters.
    public var vhostNet = VhostNet.unavailable(reason: "not requested")
    /// The VM generation ID. ``HardwareLayout/generationID`` requires it, and earlier layouts ignore it.
    public var generationID: UUID?
    /// Whether the process gets ``SharedMemory``.
    public var hasSharedMemory = false
    /// Whether QEMU supports an ``IOThread``.
    public var supportsIOThread = false
    /// The host devices of ``VMDefinition/pciDevices``, in the same order.
    public var pciDevices: [PCIHostDevice] = []
    /// The USB host devices that the VM boots with.
    public var usbDevices: [USBHostDevice] = []

    public init(
        acceleration: Acceleration, folder: MachineFolder, attachments: [String: DiskAttachment], firmwareVariables: DiskAttachment? = nil,
        taps: [String: String], seed: [UInt8]? = nil, kernelNetworkFeatures: [String] = [], isIncoming: Bool,
        uefi: UEFIFirmware = UEFIFirmware()
    ) {
        self.kernelNetworkFeatures = kernelNetworkFeatures
        self.seed = seed
        self.acceleration = acceleration
        self.folder = folder
        self.attachments = attachments
        self.firmwareVariables = firmwareVariables
        self.taps = taps
        self.isIncoming = isIncoming
        self.uefi = uefi
    }
}

/// OVMF as Debian's package `ovmf` installs it; unless told otherwise the one without Secure Boot.
public struct UEFIFirmware: Hashable, Sendable {
    /// The firmware's code; read-only, the same for all machines.
    public var codePath: String
    /// What a new machine's variables are copied from, ``variablesByteCount`` bytes.
    public var variablesTemplatePath: String
    /// The size of the second flash chip. OVMF finds its variables only if it is exactly this.
    public var variablesByteCount: UInt64
    public init(
        codePath: String = FirmwarePath.uefi, variablesTemplatePath: String = "/usr/share/OVMF/OVMF_VARS_4M.fd",
        variablesByteCount: UInt64 = 540_672
    ) {
        self.codePath = codePath
        self.variablesTemplatePath = variablesTemplatePath
        self.variablesByteCount = variablesByteCount
    }

    /// The one with Secure Boot. New machines trust what Microsoft has signed, which is Windows and the loaders of most distributions.
    public static let trusted = UEFIFirmware(
        codePath: FirmwarePath.secureBoot, variablesTemplatePath: "/usr/share/OVMF/OVMF_VARS_4M.ms.fd")
    /// What a machine is built with.
    public init(for definition: VMDefinition) { self = definition.hasSecureBoot ? .trusted : UEFIFirmware() }
}

/// Why no command line can be built. Nothing was started.
public enum CommandLineError: Error, Hashable, Sendable, CustomStringConvertible {
    case noAttachment(VMName, disk: String)
    case noTap(VMName, interface: String)
    case noFirmwareVariables(VMName)
    case noGenerationID(VMName)
    /// unix(7): 107 bytes and a terminating zero.
    case socketPathTooLong(String)

    public var description: String {
        switch self {
        case .noAttachment(let vm, let disk):
            "Disk \(disk) of \(vm) has no extent that this node can reach. Check `apus disk list`."
        case .noTap(let vm, let interface): "Network adapter \(interface) of \(vm) has no tap device on this node."
        case .noFirmwareVariables(let vm): "\(vm) uses UEFI but has no extent for its UEFI variables. Delete the VM and create it again."
        case .noGenerationID(let vm): "This node cannot read the generation ID of \(vm). Check `apus cluster status`, and try again."
        case .socketPathTooLong(let path):
            "\(path) exceeds the limit of 107 bytes for a Unix socket path. Use a shorter runtime directory."
        }
    }
}

/// The arguments that make QEMU build exactly the machine of a definition, and the secrets it reads from files.
///
/// Pure: the same machine and settings give the same text. Everything the guest can observe comes from the definition and the layout; settings
/// choose only what lies behind it. Secrets are never among the arguments, which any user of the node can read (proc(5), `cmdline`).
public struct QEMUCommandLine: Hashable, Sendable {
    /// The character device that leads to the guest's agent, with ``HardwareLayout/watched``.
    public static let agentChannel = "agent"

    /// Without the program itself.
    public var arguments: [String]
    /// Files in the machine's folder that must exist when QEMU starts, by name, with their contents.
    public var secrets: [String: String]
    /// The same for what QEMU reads as long as it runs.
    public var files: [String: [UInt8]]
    /// What has to run beside it.
    public var tpm: MachineTPM?
    /// Whether the process runs without transparent huge pages, which would fill the holes that a balloon leaves.
    public var avoidsHugePages = false
    /// The memory that the process may lock; nil for the limit of the node service.
    public var lockedMemoryBytes: UInt64?

    public init(
        _ machine: VirtualMachine, layout: HardwareLayout = .basic, on host: MachineHostSettings
    ) throws(CommandLineError) {
        try self.init(machine.definition, layout: layout, on: host)
    }

    /// The same of what has no room on a volume.
    public init(_ definition: VMDefinition, layout: HardwareLayout, on host: MachineHostSettings) throws(CommandLineError) {
        let builder = try Builder(definition, layout, host)
        arguments = builder.arguments
        secrets = builder.secrets
        files = host.seed.map { [Builder.seedFile: $0] } ?? [:]
        tpm = builder.tpm
        avoidsHugePages = definition.hasDynamicMemory
        // VFIO pins all memory of the guest, including hot-added modules, video memory and ROMs.
        if !host.pciDevices.isEmpty { lockedMemoryBytes = UInt64(max(definition.memoryMiB, definition.maxMemoryMiB ?? 0) + 1_024) << 20 }
    }
}

/// Collects arguments in a fixed order: the machine, what it stands on, then its devices.
private struct Builder {
    private let definition: VMDefinition
    private let host: MachineHostSettings
    private let places: PCILayout
    private let adapters: AdapterSettings
    private let layout: HardwareLayout
    private(set) var arguments: [String] = []
    private(set) var secrets: [String: String] = [:]
    private(set) var tpm: MachineTPM?
    private var ports: Set<OptionValue> = []
    private var controllers: Set<String> = []
    /// QEMU 10.0 can deadlock when the copy job of a live restore ends in an I/O thread. Fault tolerance is untested with one.
    private var hasIOThread: Bool { host.supportsIOThread && host.origins.isEmpty && host.relayedAdapters == nil }

    init(_ definition: VMDefinition, _ layout: HardwareLayout, _ host: MachineHostSettings) throws(CommandLineError) {
        self.definition = definition
        self.host = host
        self.layout = layout
        adapters = AdapterSettings(
            layout: layout, acceleration: host.acceleration, vhostNet: host.vhostNet, disabledFeatures: host.kernelNetworkFeatures)
        places = PCILayout(definition)
        try addMonitors()
        try addFirmware()
        addMachine()
        addConsole()
        if places == .q35Bridge { addBridge() }
        add(device: ["driver": "virtio-rng-pci", "id": "rng0", "rng": "entropy"], at: places.randomNumbers)
        for index in definition.interfaces.indices { try addInterface(index) }
        if hasIOThread { add(object: IOThread.object) }
        for index in definition.disks.indices { try addDisk(index) }
        for (index, drive) in (definition.cdroms ?? []).enumerated() { try add(drive, index) }
        if host.seed != nil { addSeed() }
        if definition.hasUSBController { addUSB() }
        addPCIHostDevices()
        if definition.hasTPM { try addTPM() }
        if layout != .basic { try addWatchers() }
        if layout >= .pluggable { for port in places.pluggablePorts where !ports.contains(port) { add(port: port) } }
        if layout >= .wakeful { for state in ["s3", "s4"] { add("-global", HardwareLayout.disabling(state, places)) } }
        if layout >= .paravirtual { addBalloon() }
        if layout >= .generationID { try addGenerationID() }
        // Nothing runs before the node service says `cont`, also not when a migration has come in: ownership is settled first.
        add("-S")
        if host.isIncoming || host.loadsMemory { add("-incoming", "defer") }
    }

    // MARK: The process

    /// Two monitors: a second client on one socket waits for ever, and events must be heard while a command runs.
    private mutating func addMonitors() throws(CommandLineError) {
        // Nothing but what is asked for, neither devices nor configuration files of the host.
        add("-nodefaults", "-no-user-config")
        add("-name", keyvalText(definition.name.rawValue) + ",debug-threads=on", "-uuid", definition.id.uuidString.lowercased())
        add("-sandbox", "on,obsolete=deny,elevateprivileges=deny,spawn=deny,resourcecontrol=deny")
        add("-msg", "timestamp=on")
        // A guest that switches itself off leaves a QEMU that says so. Without this, nobody could tell it from a crash afterwards.
        add("-no-shutdown")
        for (name, path) in [("control", host.folder.controlSocket), ("events", host.folder.eventSocket)] {
            add(
                "-chardev", "socket,id=\(name),path=\(keyvalText(try socket(path))),server=on,wait=off", "-mon",
                "chardev=\(name),mode=control")
        }
    }

    private func socket(_ path: String) throws(CommandLineError) -> String {
        guard path.utf8.count <= 107 else { throw .socketPathTooLong(path) }
        return path
    }

    // MARK: Board, processors, memory

    private mutating func addMachine() {
        let (isWindows, hasSecureBoot, hasKVM) = (definition.guest == .windows, definition.hasSecureBoot, host.acceleration == .kvm)
        // Secure Boot needs a mode of the processor in which only firmware may write the variables.
        var board = keyvalText(definition.machineType) + ",memory-backend=pc.ram,dump-guest-core=off,usb=off,vmport=off"
        board += hasSecureBoot ? ",smm=on" : ",smm=off"
        if hasSecureBoot { add("-global", "driver=cfi.pflash01,property=secure,value=on") }
        if hasSecureBoot, layout < .wakeful { add("-global", "ICH9-LPC.disable_s3=1") }
        // Windows reads such a timer all the time, which costs a virtual machine more than it gives.
        if isWindows { board += ",hpet=off" }
        if definition.firmware == .uefi { board += ",pflash0=firmware-code,pflash1=firmware-variables" }
        if host.relayedAdapters != nil { board += RelayedAdapter.machineOption }
        add("-machine", board)
        // 256 MiB of translated code is plenty for one guest; QEMU would take up to 1 GiB.
        add("-accel", hasKVM ? "kvm" : "tcg,thread=multi,tb-size=256")
        add("-cpu", cpu)
        let maxCPUs = definition.maxVCPUs.map { ",maxcpus=\($0)" } ?? ""
        add("-smp", "cpus=\(definition.vcpus),sockets=1,cores=\(definition.possibleVCPUs),threads=1" + maxCPUs)
        let memory = GuestMemory(mebibytes: definition.bootMemoryMiB, acceleration: host.acceleration)
        add("-m", "size=\(memory.text)" + memorySlots)
        // Private anonymous memory gets huge pages, and reading what was never written costs none: a pass over empty memory takes
        // no memory. With memfd the same pass would allocate every page. The name is the one QEMU itself gives, so that streams of
        // machines that were started without a backend fit too.
        if host.hasSharedMemory {
            add(object: SharedMemory.backend(id: "pc.ram", byteCount: memory.byteCount))
        } else {
            add(object: ["qom-type": "memory-backend-ram", "id": "pc.ram", "size": .number(memory.byteCount)])
        }
        for module in MemoryModule.all(of: definition) {
            add(object: ["qom-type": "memory-backend-ram", "id": .text(module.backendID), "size": .number(module.byteCount)])
            add("-device", module.deviceOptions)
        }
        // Ticks that a busy host lost are made up for; Windows counts them.
        let isLocal = (definition.clock ?? (isWindows ? .local : .utc)) == .local
        add("-rtc", (isLocal ? "base=localtime" : "base=utc") + (isWindows ? ",driftfix=slew" : ""), "-boot", "strict=on,menu=off")
        if isWindows, hasKVM { add("-global", "kvm-pit.lost_tick_policy=delay") }
    }

    /// The options of `-m` for hot-add. QEMU rejects slots if the VM already boots with its maximum.
    private var memorySlots: String {
        guard let maximum = definition.maxMemoryMiB, maximum > definition.bootMemoryMiB else { return "" }
        return ",slots=\(HotAddedResources.memorySlots),maxmem=\(maximum)M"
    }

    /// The argument of `-cpu`.
    private var cpu: String {
        let model = ProcessorLevel(cpuModel: definition.cpuModel) == nil ? definition.cpuModel : "qemu64"
        var options = [keyvalText(model)] + definition.requiredCPUFeatures.map(Self.cpuOption)
        if host.acceleration == .kvm {
            if layout >= .paravirtual { options += Self.paravirtualFeatures.map { "+" + $0 } }
            if definition.guest == .windows { options += Self.hyperVFeatures(layout) }
        }
        if let bits = definition.addressBits { options.append("phys-bits=\(bits)") }
        // `enforce`: a host that lacks a feature of the model refuses, instead of quietly building another processor.
        return (options + ["enforce"]).joined(separator: ",")
    }

    /// The option of `-cpu` that enables a feature. AMX needs the leaves 0x1D and 0x1E, and 0x20 is the highest leaf of Sapphire Rapids.
    private static func cpuOption(for feature: String) -> String {
        feature == CPUFeatureCatalog.amxLeaves ? "min-level=0x20" : "+" + feature
    }

    /// The features of KVM that QEMU does not enable by default. They do not depend on the host's CPU, and Linux has all of them since 5.10.
    private static let paravirtualFeatures = [
        "kvm-pv-unhalt", "kvm-pv-tlb-flush", "kvm-pv-ipi", "kvm-pv-sched-yield", "kvm-poll-control", "kvm-asyncpf-int",
    ]

    /// What Windows uses where it finds itself on Hyper-V, and KVM offers as well (docs/system/i386/hyperv.rst).
    private static func hyperVFeatures(_ layout: HardwareLayout) -> [String] {
        [
            "hv-relaxed", "hv-vapic", "hv-spinlocks=0x1fff", "hv-vpindex", "hv-runtime", "hv-synic", "hv-stimer", "hv-reset", "hv-time",
            "hv-ipi",
        ] + (layout >= .wakeful ? ["hv-tlbflush", "hv-frequencies"] : [])
    }

    private mutating func addFirmware() throws(CommandLineError) {
        switch definition.firmware {
        case .bios: break
        case .uefi:
            guard let variables = host.firmwareVariables else { throw .noFirmwareVariables(definition.name) }
            let code = definition.hasSecureBoot ? UEFIFirmware.trusted.codePath : host.uefi.codePath
            add(blockNode: ["driver": "file", "node-name": "firmware-code-file", "filename": .text(code), "read-only": true])
            add(blockNode: ["driver": "raw", "node-name": "firmware-code", "file": "firmware-code-file", "read-only": true])
            // The extent is rounded up to whole MiB; the flash chip is not.
            add(variables, node: DiskAttachment.firmwareVariablesNode, byteCount: host.uefi.variablesByteCount)
        case .kernel(let path, let initrd, let commandLine):
            // Each of these takes its argument as it stands, commas and all.
            add("-kernel", path)
            if let initrd { add("-initrd", initrd) }
            if !commandLine.isEmpty { add("-append", commandLine) }
        }
    }

    // MARK: Devices

    private mutating func addConsole() {
        let folder = host.folder
        add("-object", OptionValue(dictionaryLiteral: ("qom-type", "rng-builtin"), ("id", "entropy")).json)
        // What the guest prints is kept in the log whether or not somebody is connected.
        add(
            "-chardev",
            "socket,id=serial0,path=\(keyvalText(folder.serialSocket)),server=on,wait=off,"
                + "logfile=\(keyvalText(folder.serialLog)),logappend=on")
        add("-device", OptionValue(dictionaryLiteral: ("driver", "isa-serial"), ("id", "com1"), ("chardev", "serial0"), ("index", 0)).json)
        if definition.vnc {
            // Many viewers do not ask to share, which else would end the connections of all others.
            add("-vnc", "unix:" + keyvalText(folder.vncSocket) + ",share=ignore")
            add(device: ["driver": "VGA", "id": "vga"], at: places.display)
        } else {
            add("-display", "none")
        }
    }

    private mutating func addBridge() {
        // Machine types before 6.1 disable ACPI hot-plug by default.
        add("-global", "ICH9-LPC.acpi-pci-hotplug-with-bridge-support=on")
        add("-device", PCILayout.bridge.json)
    }

    /// The controller and the host devices. Windows also gets a tablet, which keeps its pointer at the position of the viewer's.
    private mutating func addUSB() {
        add(device: ["driver": "qemu-xhci", "id": "usb"], at: places.usb)
        if definition.guest == .windows { add("-device", (["driver": "usb-tablet", "id": "tablet", "bus": "usb.0"] as OptionValue).json) }
        for device in host.usbDevices { add("-device", device.deviceOptions) }
    }

    private mutating func addPCIHostDevices() {
        for (index, device) in host.pciDevices.enumerated() {
            let place = PCILayout.hostDevice(index)
            if let port = place.rootPort { add(port: port) }
            for function in device.options(index: index, on: place.bus) { add("-device", function.json) }
        }
        // QEMU's default is 40 address bits.
        let window = PCIHostDevice.firmwareWindowMiB(for: host.pciDevices, addressBits: definition.addressBits ?? 40)
        if definition.firmware == .uefi, let window { add("-fw_cfg", "name=opt/ovmf/X-PciMmio64Mb,string=\(window)") }
    }

    /// Only dynamic memory inflates the balloon. Every guest reports free pages through it, which the host neither holds nor migrates.
    private mutating func addBalloon() {
        add(device: ["driver": .text(HardwareLayout.balloonDriver), "id": "balloon", "free-page-reporting": true], at: places.balloon)
    }

    private mutating func addGenerationID() throws(CommandLineError) {
        guard let id = host.generationID else { throw .noGenerationID(definition.name) }
        add("-device", GenerationIDDevice(id: id).options)
    }

    private mutating func addTPM() throws(CommandLineError) {
        guard let variables = host.firmwareVariables else { throw .noFirmwareVariables(definition.name) }
        tpm = MachineTPM(beside: variables, isIncoming: host.isIncoming)
        add("-chardev", "socket,id=tpm-process,path=\(keyvalText(try socket(host.folder.tpmSocket)))")
        add("-tpmdev", "emulator,id=tpm,chardev=tpm-process")
        add("-device", (["driver": "tpm-crb", "id": "tpm0", "tpmdev": "tpm"] as OptionValue).json)
    }

    /// What tells that a guest hangs, and asks it to shut down.
    private mutating func addWatchers() throws(CommandLineError) {
        // A guest that hangs stands still from then on, and QEMU says why whenever it is asked. What becomes of it the node decides.
        add("-action", "panic=pause,watchdog=pause")
        let (channel, path) = (QEMUCommandLine.agentChannel, keyvalText(try socket(host.folder.agentSocket)))
        add("-chardev", "socket,id=\(channel),path=\(path),server=on,wait=off")
        // The guest makes two queues for each port that there may be; the default is 31.
        add(device: ["driver": "virtio-serial-pci", "id": "channels", "max_ports": 4], at: places.channels)
        add(
            "-device",
            ([
                "driver": "virtserialport", "id": "agent", "bus": "channels.0", "nr": 1, "chardev": .text(channel),
                "name": "org.qemu.guest_agent.0",
            ] as OptionValue).json)
        add("-device", (["driver": "pvpanic", "id": "panic"] as OptionValue).json)
        add(device: ["driver": .text(HardwareLayout.watchdogDriver), "id": "watchdog"], at: places.watchdog)
    }

    private mutating func addInterface(_ index: Int) throws(CommandLineError) {
        let interface = definition.interfaces[index]
        if let network = host.isolatedNetwork {
            return add(MachineDevice(interface: index, of: definition, on: network.options(isFirst: index == 0), adapters))
        }
        if let relayed = host.relayedAdapters?[interface.name] {
            return add(MachineDevice(interface: index, of: definition, on: relayed.options, adapters))
        }
        guard let tap = host.taps[interface.name] else { throw .noTap(definition.name, interface: interface.name) }
        add(MachineDevice(interface: index, of: definition, tap: tap, adapters))
    }

    private mutating func addDisk(_ index: Int) throws(CommandLineError) {
        let disk = definition.disks[index]
        guard let attachment = host.attachments[disk.name] else { throw .noAttachment(definition.name, disk: disk.name) }
        addSecrets(of: attachment)
        add(
            MachineDevice(
                disk: index, of: definition, attachment, layout: layout, origin: host.origins[disk.name], hasIOThread: hasIOThread))
    }

    private mutating func add(_ drive: CDROMDrive, _ index: Int) throws(CommandLineError) {
        let medium = drive.image.flatMap { host.attachments[$0.attachmentKey] }
        if let image = drive.image, medium == nil { throw .noAttachment(definition.name, disk: image.rawValue) }
        add(MachineDevice(cdrom: index, of: definition, medium))
    }

    static let seedFile = "seed.iso"

    /// A disk, because the kernels of many cloud images have no driver for CD-ROM drives. A guest that may lack virtio gets a CD-ROM.
    private mutating func addSeed() {
        let path = host.folder.file(Self.seedFile)
        add(blockNode: ["driver": "file", "node-name": "seed-file", "filename": .text(path), "read-only": true])
        add(blockNode: ["driver": "raw", "node-name": "seed", "file": "seed-file", "read-only": true])
        if definition.hasEmulatedDisks {
            let (bus, unit) = places.cdrom(definition.ports(on: .ide).count + (definition.cdroms ?? []).count)
            let drive: OptionValue = ["driver": "ide-cd", "id": "seed", "drive": "seed", "bus": .text(bus), "unit": .number(unit)]
            return add("-device", drive.json)
        }
        add(device: ["driver": "virtio-blk-pci", "id": "seed", "drive": "seed", "serial": "seed"], at: places.seed)
    }

    private mutating func add(_ device: MachineDevice) {
        for options in device.blockNodes { add(blockNode: options) }
        if let network = device.network { add("-netdev", network.json) }
        if let port = device.place?.rootPort { add(port: port) }
        if let controller = device.controller, controllers.insert(controller.id).inserted {
            add(device: controller.device, at: controller.place)
        }
        add("-device", device.startOptions)
    }

    private mutating func add(_ attachment: DiskAttachment, node: String, byteCount: UInt64? = nil) {
        addSecrets(of: attachment)
        for options in attachment.blockNodes(node: node, byteCount: byteCount) { add(blockNode: options) }
    }

    private mutating func addSecrets(of attachment: DiskAttachment) {
        for secret in attachment.luksSecrets where secrets.updateValue(secret.passphrase.exposed, forKey: secret.id) == nil {
            add(object: secret.object(in: host.folder))
        }
    }

    // MARK: Arguments

    private mutating func add(_ arguments: String...) { self.arguments += arguments }
    private mutating func add(port: OptionValue) {
        ports.insert(port)
        add("-device", port.json)
    }
    private mutating func add(object: OptionValue) { add("-object", object.json) }
    private mutating func add(blockNode: OptionValue) { add("-blockdev", blockNode.json) }
    private mutating func add(device: OptionValue, at place: PCILayout.Place) {
        if let port = place.rootPort { add(port: port) }
        add("-device", place.attaching(device).json)
    }
}

extension HardwareLayout {
    fileprivate static let watchdogDriver = "i6300esb"
    fileprivate static let balloonDriver = "virtio-balloon-pci"

    /// A state of sleep that the board does not offer (ACPI: s3 is memory, s4 disk).
    fileprivate static func disabling(_ state: String, _ board: PCILayout) -> String {
        "\(board == .i440FX ? "PIIX4_PM" : "ICH9-LPC").disable_\(state)=1"
    }

    /// What a QEMU was built with, by its arguments. On i440FX ``watched`` and ``pluggable`` are one.
    init(arguments: [String]) {
        if arguments.contains(where: { $0.hasPrefix("{\"driver\":\"\(Self.balloonDriver)\"") }) {
            self = GenerationIDDevice.id(in: arguments) == nil ? .paravirtual : .generationID
            return
        }
        let isWakeful = [PCILayout.q35, .i440FX].contains { arguments.contains(Self.disabling("s4", $0)) }
        let isWatched = arguments.contains { $0.contains("\"driver\":\"\(Self.watchdogDriver)\"") }
        let ports = PCILayout.q35.pluggablePorts.map(\.json)
        self = isWakeful ? .wakeful : !isWatched ? .basic : ports.allSatisfy(arguments.contains) ? .pluggable : .watched
    }
}
