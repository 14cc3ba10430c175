/// What of a package has no place here.
extension OVFEnvelope {
    /// What is read, and what only ties the parts together.
    private static let read: Set = [
        "Address", "AddressOnParent", "AllocationUnits", "AnnotationSection", "BiosType", "Caption", "Config", "Connection",
        "DeploymentOptionSection", "Description", "DiskSection", "ElementName", "ExtraConfig", "Firmware", "Hardware", "HostResource",
        "Info",
        "InstanceID", "InstanceId", "MACAddress", "Machine", "Name", "Network", "NetworkSection", "OperatingSystemSection", "Parent", "RTC",
        "References", "ResourceSubType", "ResourceType", "TrustedPlatformModule", "VirtualHardwareSection", "VirtualQuantity",
        "VirtualSystem",
        "VirtualSystemCollection",
    ]
    /// What somebody may miss. All else describes the machine, or belongs to its product's own management.
    private static let lost: Set = [
        "BootDeviceSection", "Clipboard", "DragAndDrop", "EncryptionSection", "EnvironmentFilesSection", "EulaSection", "HostPci",
        "InstallSection", "Limit", "PlacementGroupSection", "PlacementSection", "Reservation", "ScaleOutSection", "SharedDiskSection",
        "SharedFolders", "Snapshot", "StartupSection", "Weight",
    ]

    /// - Parameter hardware: Of the machine.
    mutating func nameOthers(_ hardware: MarkupElement) {
        let (devices, box) = (hardware.children.filter { Self.items.contains($0.name) }, system.first("Machine"))
        draft.describe([
            system.first("AnnotationSection")?.text(of: "Annotation"), system.text(of: "Description"), box?.text(of: "Description"),
        ])
        let parts =
            [root, system, hardware] + root.all("VirtualSystemCollection") + devices + [box, box?.first("Hardware")].compactMap(\.self)
        let elements = parts.flatMap(\.children).filter { !Self.read.contains($0.name) && !Self.items.contains($0.name) }
        // Nothing reserved is the same as no word of it.
        let missed = Set(elements.filter { Self.lost.contains($0.name) && $0.text != "0" }.map(\.name))
        let extra = hardware.all("ExtraConfig").compactMap { $0["key"] }
        let plain = ([hardware] + devices).flatMap { $0.all("Config") }.compactMap { $0["key"] }.filter { key in
            key != "firmware" && !key.lowercased().contains("secureboot")
        }
        let names = elements.map(\.name)
        draft.leftOut += Remarks.unread(names + extra + plain, usual: Set(names + plain).subtracting(missed).subtracting(extra))
    }
}
