import ClusterModel

extension ClusterMachine {
    /// The size up to which each disk needs its room: as it is, as it is to be, and as it was when it was taken out. A thin one needs all of it.
    private var neededByteCounts: [String: UInt64] {
        let disks = machine.definition.disks + (planned?.disks ?? []) + (machine.detached ?? [])
        var sizes: [(String, UInt64)] = disks.map { ($0.name, $0.isThin == true ? .max : $0.byteCount) }
        if machine.hasJournal || isStandby { sizes.append((VirtualMachine.journalName, .max)) }
        return Dictionary(sizes + memoryImages.map { ($0.extent, $0.byteCount) }, uniquingKeysWith: max)
    }

    /// The machine without room that nothing of it counts on: what is left when giving it a disk, or a larger one, broke off.
    public var withoutLooseRoom: VirtualMachine {
        let needed = neededByteCounts
        var tidy = machine
        tidy.moves = nil
        let unerased = machine.unerasedExtents
        tidy.erasure = unerased.isEmpty ? nil : PlaintextErasure(extents: unerased)
        for name in machine.extents.keys {
            guard let byteCount = needed[name] else {
                tidy.extents[name] = nil
                tidy.moreExtents?[name] = nil
                continue
            }
            let first = DiskLocation(extents: machine.extents[name].map { [$0] } ?? [], encryption: machine.encryption)
            var left = byteCount - min(byteCount, first.payloadByteCount)
            let more = (machine.moreExtents?[name] ?? []).prefix { extent in
                defer { left -= min(left, extent.byteCount) }
                return left > 0
            }
            tidy.moreExtents?[name] = more.isEmpty ? nil : Array(more)
        }
        if tidy.moreExtents?.isEmpty == true { tidy.moreExtents = nil }
        return tidy
    }
}

extension VirtualMachine {
    /// The disks that contain data, attached or detached.
    public var storedDisks: [VMDisk] { definition.disks + (detached ?? []) }

    /// The attached or detached disk with a name.
    public func storedDisk(_ name: String) -> VMDisk? { storedDisks.first { $0.name == name } }

    /// The VM with another definition. Disks that the definition does not list are kept as detached disks.
    public func redefined(as new: VMDefinition) -> VirtualMachine {
        let names = Set(new.disks.map(\.name))
        let rest = storedDisks.filter { !names.contains($0.name) }.map { VMDisk(name: $0.name, byteCount: $0.byteCount, isThin: $0.isThin) }
        var copy = self
        (copy.definition, copy.detached) = (new.matching(encryption), rest.isEmpty ? nil : rest)
        return copy.withPendingRemovals(pendingRemovals ?? [])
    }

    /// What each disk lacks to have the sizes of a definition, in bytes; nothing for those that have enough. Thin disks that are there grow when
    /// they are written.
    public func missingRoom(for definition: VMDefinition) -> [String: UInt64] {
        definition.disks.reduce(into: [:]) { missing, disk in
            let room = room(of: disk.name)
            let needed = disk.isThin != true ? disk.byteCount : room == 0 ? ThinRoom.first(for: disk.byteCount) : 0
            if needed > room { missing[disk.name] = needed - room }
        }
    }

    /// The same with more room at the end of its disks, by name.
    public func adding(_ room: [String: Extent]) -> VirtualMachine {
        var copy = self
        for (name, extent) in room {
            if name == Self.firmwareVariablesName {
                copy.firmwareVariables = extent
            } else if copy.extents[name] == nil {
                copy.extents[name] = extent
            } else {
                copy.moreExtents = copy.moreExtents ?? [:]
                copy.moreExtents?[name, default: []].append(extent)
            }
        }
        return copy
    }
}
