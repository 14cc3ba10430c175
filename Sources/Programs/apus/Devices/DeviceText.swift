import ClusterAPI
import ClusterModel

/// The text output of the device commands.
enum DeviceText {
    static func scan(_ nodes: [NodeDevices]) -> String {
        var table = Table("DEVICE", "TYPE", "ID", ">GROUP", "DRIVER", "NAME", "PASSTHROUGH")
        for node in nodes {
            for device in node.passthrough ?? [] {
                let entry = device.entryAddress.flatMap { $0 == device.address ? nil : ", as \(node.node):\($0)" } ?? ""
                let name = [device.name, device.serial.map { "serial:\($0)" }].compactMap(\.self).joined(separator: ", ")
                table.add(
                    "\(node.node):\(device.address)", device.kind.rawValue, device.identity.description, device.iommuGroup?.description,
                    device.driver, name, device.refusal.map { "no. \($0)" } ?? "yes\(entry)")
            }
        }
        return table.text(none: "No PCI or USB devices were found.")
    }

    static func mappings(_ all: [DeviceMappingStatus]) -> String {
        var table = Table("NAME", "TYPE", ">DEVICES", ">FREE", ">UNUSABLE", "NODES", "VMS", "DESCRIPTION")
        for status in all {
            let (mapping, entries) = (status.mapping, status.entries)
            table.add(
                mapping.name.rawValue, mapping.kind.rawValue, "\(entries.count)", "\(entries.count { $0.vm == nil && $0.fault == nil })",
                "\(entries.count { $0.fault != nil })", abbreviatedList(Set(mapping.entries.map(\.node.rawValue)).sorted()),
                abbreviatedList(status.vms.map(\.rawValue)), mapping.description)
        }
        return table.text(none: "The cluster has no device mappings. To add one, see: apus device add --help")
    }

    static func mapping(_ status: DeviceMappingStatus) -> String {
        let mapping = status.mapping
        let facts = Table.list([
            ("Device mapping", mapping.name.rawValue), ("Description", mapping.description), ("Type", mapping.kind.rawValue),
            ("Power fencing", mapping.needsPowerFencing == true ? "required" : "not required"),
            ("Replicated VMs", mapping.allowsReplicatedVMs == true ? "allowed" : "not allowed"),
            ("VMs", status.vms.isEmpty ? "none" : abbreviatedList(status.vms.map(\.rawValue), showing: 20)),
        ])
        var table = Table("DEVICE", "ID", "USED BY", "STATE")
        for device in status.entries {
            let fault = device.fault.map { "\(device.entry.node) \($0.problem). \($0.remedy)" }
            let state = ([fault ?? "OK."] + device.warnings).joined(separator: " ")
            table.add(device.entry.description, device.entry.identity?.description, device.vm?.rawValue, state)
        }
        return facts + "\n\n" + table.text(none: "The mapping has no devices.")
    }

    /// The rows of `apus vm show`.
    static func rows(of status: VMStatus, notes: [String]) -> [(String, String?)] {
        var assigned = status.devices ?? []
        let devices = status.machine.definition.hostDevices.map { name -> (String, String?) in
            let device = assigned.firstIndex { $0.mapping == name }.map { assigned.remove(at: $0) }
            return ("Host device", "\(name), " + (device.map { $0.address + ($0.isPresent ? "" : ", missing") } ?? "not assigned"))
        }
        return devices + notes.map { ("Passthrough", $0) }
    }
}
