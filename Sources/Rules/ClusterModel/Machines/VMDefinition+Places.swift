extension VMDefinition {
    /// The place of each disk: ``VMDisk/port``, or its position.
    public var diskPorts: [Int] { disks.enumerated().map { $1.port ?? $0 } }
    /// The same for network adapters.
    public var interfacePorts: [Int] { interfaces.enumerated().map { $1.port ?? $0 } }

    /// A device in the boot order.
    public enum BootPlace: Hashable, Sendable {
        /// By its position in the list.
        case disk(Int)
        case cdrom(Int)
        case adapter(Int)
    }
    public var bootOrder: [BootPlace] {
        let drives = (cdroms ?? []).indices.map { BootPlace.cdrom($0) }
        let named = (boot ?? []).flatMap { name -> [BootPlace] in
            if let index = interfaces.firstIndex(where: { $0.bootName == name }) { return [.adapter(index)] }
            return disks.firstIndex { $0.name == name }.map { [BootPlace.disk($0)] } ?? (name == CDROMDrive.bootName ? drives : [])
        }
        return named + (disks.indices.map { .disk($0) } + drives).filter { !named.contains($0) }
    }

    /// The same definition with each disk and adapter where it is in another one, and new ones in the lowest places that are free.
    public func keepingPlaces(of others: VMDefinition...) -> VMDefinition {
        var copy = self
        let disks = others.flatMap { Array(zip($0.disks.map(\.name), $0.diskPorts)) }
        for (index, port) in Self.places(of: self.disks.map(\.name), earlier: Dictionary(disks) { first, _ in first }).enumerated() {
            copy.disks[index].port = port == index ? nil : port
        }
        let interfaces = others.flatMap { Array(zip($0.interfaces.map(\.name), $0.interfacePorts)) }
        for (index, port) in Self.places(of: self.interfaces.map(\.name), earlier: Dictionary(interfaces) { first, _ in first })
            .enumerated()
        {
            copy.interfaces[index].port = port == index ? nil : port
        }
        return copy
    }

    private static func places(of names: [String], earlier: [String: Int]) -> [Int] {
        var taken = Set(names.compactMap { earlier[$0] })
        return names.map { name in
            if let place = earlier[name] { return place }
            let free = (0...names.count + earlier.count).first { !taken.contains($0) } ?? 0
            taken.insert(free)
            return free
        }
    }
}

extension VMDefinition {
    /// Whether any disk has an IOPS or bandwidth limit.
    public var hasDiskLimits: Bool { disks.contains { $0.iopsLimit != nil || $0.bytesPerSecondLimit != nil } }

    private var hasShortenedExtentNames: Bool {
        let names = disks.map(\.name) + (firmware == .uefi ? [VirtualMachine.firmwareVariablesName] : [])
        return names.contains { name.rawValue.utf8.count + $0.utf8.count >= NamedExtent.maximumNameLength }
    }

    /// The lowest configuration level at which every node keeps all settings.
    public var level: Int {
        func level<Root>(_ settings: [Setting<Root>], _ roots: [Root]) -> Int {
            settings.reduce(ClusterCoding.oldestSupportedLevel) { level, setting in
                setting.info.level > level && roots.contains { setting.storage.words($0) != nil } ? setting.info.level : level
            }
        }
        if hasShortenedExtentNames || interfaces.contains(where: { $0.rules?.hasComments == true }) {
            return ClusterState.safeDefaultsLevel
        }
        return max(
            level(VMSettings.vm, [self]), level(VMSettings.disk, disks), level(VMSettings.adapter, interfaces),
            level(VMSettings.cloudInit, cloudInit.map { [$0] } ?? []))
    }
}
