import ClusterModel

/// Preserves PCI addresses across a backup and a restore.
extension VMDefinitionFile {
    /// The slots are in a comment, because older versions reject unknown fields.
    private static let slotPrefix = "# PCI slots: "

    /// The definition for a backup. It includes the slots of disks and adapters if they differ from the list order.
    package static func backupYAML(of definition: VMDefinition) -> String {
        let (disks, adapters) = (definition.disks, definition.interfaces)
        guard disks.contains(where: { $0.port != nil }) || adapters.contains(where: { $0.port != nil }) else { return yaml(of: definition) }
        var slots = zip(disks, definition.diskPorts).map { "disk.\($0.name)=\($1)" }
        slots += zip(adapters, definition.interfacePorts).map { "network.\($0.name)=\($1)" }
        return slotPrefix + slots.joined(separator: " ") + "\n" + yaml(of: definition)
    }

    /// Applies the header comments of a backup to the definition that was parsed from it.
    static func restoringAddresses(of parsed: VMDefinition, from text: String) -> VMDefinition {
        var definition = parsed
        // `apus vm create` restores a directory backup, and would otherwise select the layout of a new VM.
        // Early versions wrote the second form of the header.
        if text.starts(with: /# (?:Backup of \S+ from|\S+, as it was on) \d/), definition.pciLayout == nil {
            definition.pciLayout = .rootPorts
        }
        let header = text.split(whereSeparator: \.isNewline).prefix { $0.hasPrefix("#") }
        guard let words = header.first(where: { $0.hasPrefix(slotPrefix) })?.split(separator: " ") else { return definition }
        func slot(_ key: String) -> Int? { words.first { $0.hasPrefix(key) }.flatMap { Int($0.dropFirst(key.count)) } }
        var recorded = definition
        for (index, disk) in parsed.disks.enumerated() { recorded.disks[index].port = slot("disk.\(disk.name)=") }
        for (index, adapter) in parsed.interfaces.enumerated() { recorded.interfaces[index].port = slot("network.\(adapter.name)=") }
        // Devices that were added to the file get free slots.
        recorded.disks.removeAll { $0.port == nil }
        recorded.interfaces.removeAll { $0.port == nil }
        return definition.keepingPlaces(of: recorded)
    }
}
