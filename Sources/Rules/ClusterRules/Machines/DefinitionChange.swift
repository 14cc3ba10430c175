import ClusterModel

/// What becomes of a machine whose definition is changed: a part at once, the rest when it is started the next time.
public struct DefinitionChange: Hashable, Sendable {
    /// What it is from now on.
    public let now: VMDefinition
    /// What it is to be after its next start; nil when nothing waits for that.
    public let later: VMDefinition?

    /// - Parameters:
    ///   - current: What it is, and what its QEMU was built from if it runs.
    ///   - wanted: Has the places of its devices already (``VMDefinition/keepingPlaces(of:)``).
    ///   - plugs: What can be plugged in and out while it runs, by its place; nil while it does not run.
    ///   - isSaved: Whether the guest is saved, and thus cannot receive vCPUs or memory.
    ///   - guestMemoryMiB: The memory that a running guest reports.
    public init(
        from current: VMDefinition, to wanted: VMDefinition, plugs: PluggablePlaces?, isSaved: Bool = false, guestMemoryMiB: Int? = nil
    ) {
        let wanted = wanted.withHotAdded(nil)
        guard let plugs else {
            (now, later) = (wanted, nil)
            return
        }
        var now = current
        if !isSaved { now.hotAdd(memoryMiB: wanted.memoryMiB, vcpus: wanted.vcpus, guestMemoryMiB: guestMemoryMiB) }
        for setting in VMSettings.vm where setting.applies == .immediately { setting.storage.copy(&now, wanted) }
        // QEMU is started differently for dynamic memory, so only the value of the minimum can change.
        if current.hasDynamicMemory {
            now.hasSharedMemory = current.hasSharedMemory
            if let minimum = wanted.minMemoryMiB, minimum <= now.memoryMiB { now.minMemoryMiB = minimum }
        }
        // The relay of a fault-tolerant VM stays until the next start, and so do its restrictions.
        if current.isFaultTolerant == true { now.hasSharedMemory = current.hasSharedMemory }
        if now.cdroms?.count == wanted.cdroms?.count { now.cdroms = wanted.cdroms }
        // USB devices can be plugged in and out, but their controller cannot.
        var replugged = now
        (replugged.usb, replugged.usbDevices) = (wanted.usb, wanted.usbDevices)
        if !isSaved, current.isFaultTolerant != true, replugged.hasUSBController == current.hasUSBController { now = replugged }
        now.disks = Self.merge(
            zip(current.disks, current.diskPorts).map { ($0.name, $0, $1) }, zip(wanted.disks, wanted.diskPorts).map { ($0.name, $0, $1) },
            canPlug: { plugs.disks.contains($1) && $0.effectiveBus.isVirtio }
        ).map { disk in Self.deferring(VMSettings.disk, of: disk, plugged: current.disks.first { $0.name == disk.name }) }
        now.interfaces = Self.merge(
            zip(current.interfaces, current.interfacePorts).map { ($0.name, $0, $1) },
            zip(wanted.interfaces, wanted.interfacePorts).map { ($0.name, $0, $1) }, canPlug: { plugs.interfaces.contains($1) }
        ).map { new in Self.deferring(VMSettings.adapter, of: new, plugged: current.interfaces.first { $0.name == new.name }) }
        now.pruneBootOrder()
        now = now.keepingPlaces(of: current, wanted)
        self.now = now
        later = now.withHotAdded(nil) == wanted ? nil : wanted
    }

    /// Returns a device with the current values of the settings that wait for the next start.
    private static func deferring<Device>(_ settings: [Setting<Device>], of device: Device, plugged: Device?) -> Device {
        guard let plugged else { return device }
        return settings.filter { $0.applies == .nextStart }.reduce(into: device) { $1.storage.copy(&$0, plugged) }
    }

    /// What is wanted where that can be had at once, and what is there where it cannot.
    private static func merge<Device>(
        _ current: [(name: String, device: Device, port: Int)], _ wanted: [(name: String, device: Device, port: Int)],
        canPlug: (Device, Int) -> Bool
    ) -> [Device] {
        let known = Set(current.map(\.name))
        let names = Set(wanted.map(\.name))
        let stay = current.filter { !names.contains($0.name) && !canPlug($0.device, $0.port) }
        let occupied = Set(stay.map(\.port))
        let present = wanted.filter { known.contains($0.name) || canPlug($0.device, $0.port) && !occupied.contains($0.port) }
        return present.map(\.device) + stay.map(\.device)
    }
}

/// Where devices can be plugged in and out of a machine that runs.
public struct PluggablePlaces: Hashable, Sendable {
    public var disks: Range<Int>
    public var interfaces: Range<Int>
    public init(disks: Range<Int>, interfaces: Range<Int>) {
        self.disks = disks
        self.interfaces = interfaces
    }
}
