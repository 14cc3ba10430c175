import ClusterModel

/// The controller of a disk in the source VM.
enum SourceController: Hashable {
    /// Apus has the same controller.
    case supported(DiskBus)
    /// A controller that Apus does not emulate, with its name in the source.
    case unsupported(String)
    /// Generation 1 boots from IDE, and generation 2 from a synthetic SCSI controller.
    case hyperV
    /// A qcow2 image without a VM configuration.
    case qcow2Image
    case unknown

    /// Parses the name of a bus or controller model in libvirt, Proxmox VE, VMware, VirtualBox or oVirt.
    init(named name: String?) {
        let key = deviceKey(name)
        switch key {
        case "": self = .unknown
        case "virtio": self = .supported(.virtio)
        case "sata", "ahci", "vmwaresataahci": self = .supported(.sata)
        case "ide": self = .supported(.ide)
        case "pvscsi", "vmpvscsi", "virtualscsi": self = .supported(.pvscsi)
        // The other names with this prefix are SCSI controllers, such as virtio-scsi-single and virtio-transitional.
        default: self = key.hasPrefix("virtio") ? .supported(.virtioSCSI) : .unsupported(name ?? key)
        }
    }
}

/// The model of a network adapter in the source VM.
enum SourceAdapter: Hashable {
    /// Apus has the same adapter, or one that uses the same driver.
    case supported(AdapterModel)
    /// An adapter that Apus does not emulate, with its name in the source.
    case unsupported(String)
    case hyperV
    case unknown

    /// Parses the name of an adapter model in libvirt, Proxmox VE, VMware or VirtualBox.
    init(named name: String?) {
        let key = deviceKey(name)
        if let model = AdapterModel(rawValue: key) {
            self = .supported(model)
        } else if key.hasPrefix("virtio") {
            self = .supported(.virtio)
        } else if key.contains("8254") {
            // All Intel 8254x adapters use the e1000 driver.
            self = .supported(.e1000)
        } else {
            self = key.isEmpty ? .unknown : .unsupported(name ?? key)
        }
    }
}

private func deviceKey(_ name: String?) -> String { (name ?? "").lowercased().filter { $0.isLetter || $0.isNumber } }
