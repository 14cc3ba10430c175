import ClusterModel
import Foundation
import VMDefinitions

/// An Open Virtualization Format package (DMTF DSP0243), as VMware, VirtualBox and others export machines.
struct OVFEnvelope {
    /// `ResourceType` of CIM_ResourceAllocationSettingData (DMTF DSP1041).
    private enum Resource {
        static let (processor, memory, network, floppy, cd, dvd, disk) = ("3", "4", "10", "14", "15", "16", "17")
        static let ideController = "5"
        /// Controllers, and what every machine has anyway: IDE, SCSI, ports, storage, graphics, USB, and VirtualBox's number for sound.
        static let usual: Set = ["5", "6", "7", "8", "12", "13", "20", "21", "22", "23", "24", "35"]
    }

    let root: MarkupElement
    let system: MarkupElement
    /// What devices are called in a VirtualHardwareSection.
    static let items: Set = ["Item", "StorageItem", "EthernetPortItem"]
    /// Where a file of the package lies, nil when it does not.
    private let find: (String) -> String?
    var draft: MachineDraft

    static func draft(of root: MarkupElement, _ path: String, find: @escaping (String) -> String?) throws(ImportProblem) -> MachineDraft {
        let root = standard(root)
        let systems = root.all("VirtualSystem") + root.all("VirtualSystemCollection").flatMap { $0.all("VirtualSystem") }
        guard let system = systems.first else {
            throw ImportProblem(path, "is an OVF that contains no VM. Export the VM again, as OVF 1.0 or newer.")
        }
        guard systems.count == 1 else {
            let names = Remarks.list(systems.map { $0.text(of: "Name") ?? $0["id"] ?? "" })
            throw ImportProblem(path, "describes \(systems.count) VMs: \(names). Export each VM separately.")
        }
        guard let hardware = system.first("VirtualHardwareSection") else {
            throw ImportProblem(path, "does not describe the VM's hardware. Export the VM again.")
        }
        let name = system.text(of: "Name") ?? system["id"] ?? baseName(path)
        var envelope = OVFEnvelope(root: root, system: system, find: find, draft: MachineDraft(path: path, name: name))
        try envelope.read(hardware)
        envelope.readSettings(hardware)
        envelope.nameOthers(hardware)
        return envelope.draft
    }

    /// oVirt calls every part `Section`, or `Content`, and says by `xsi:type` what it is.
    private static func standard(_ element: MarkupElement) -> MarkupElement {
        var element = element
        if ["Section", "Content"].contains(element.name), let type = element["type"]?.split(separator: ":").last, type.hasSuffix("_Type") {
            element.name = String(type.dropLast("_Type".count))
        }
        element.children = element.children.map(standard)
        return element
    }

    private mutating func read(_ hardware: MarkupElement) throws(ImportProblem) {
        // Items of a configuration that is not the default one, and limits of ranges, do not say what the machine has.
        let options = root.first("DeploymentOptionSection")?.all("Configuration") ?? []
        let usual = (options.first { $0["default"] == "true" } ?? options.first)?["id"]
        var others: [String] = []
        for item in hardware.children where Self.items.contains(item.name) {
            let configurations = item["configuration"]?.split(separator: " ").map(String.init)
            guard item["bound"] == nil, configurations?.contains(usual ?? "") != false else { continue }
            let quantity = item.text(of: "VirtualQuantity").flatMap { UInt64($0) }
            switch item.text(of: "ResourceType") {
            case Resource.processor: draft.vcpus = quantity.map { Int(clamping: $0) } ?? draft.vcpus
            case Resource.memory: draft.memoryMiB = try memory(quantity, unit: item.text(of: "AllocationUnits"))
            case Resource.network: addAdapter(item)
            case Resource.disk: addDisk(item, in: hardware)
            case Resource.cd, Resource.dvd, Resource.floppy, "1":
                others.append(item.text(of: "ElementName") ?? item.text(of: "Caption") ?? "drive")
            case let type? where !Resource.usual.contains(type): others.append(item.text(of: "ElementName") ?? "resource \(type)")
            default: break
            }
        }
        if !others.isEmpty { draft.leftOut.append("These devices are not imported: \(Remarks.list(others)).") }
    }

    private func memory(_ quantity: UInt64?, unit: String?) throws(ImportProblem) -> UInt64? {
        guard let quantity else { return nil }
        guard let factor = Self.factor(unit ?? "byte * 2^20") else {
            throw ImportProblem(draft.path, "has an unknown memory unit, \(quoted(unit ?? "")). Specify the size: --memory 4GiB")
        }
        let bytes = quantity.multipliedReportingOverflow(by: factor)
        return bytes.overflow ? .max : bytes.partialValue >> 20 + (bytes.partialValue.isMultiple(of: 1 << 20) ? 0 : 1)
    }

    /// A programmatic unit of DMTF DSP0004 annex C, `byte * 2^20`, or a word as VirtualBox writes it, `MegaBytes`.
    static func factor(_ unit: String) -> UInt64? {
        let plain = unit.lowercased().filter { !$0.isWhitespace }
        let words: [String: UInt64] = [
            "byte": 1, "bytes": 1, "kilobytes": 1 << 10, "kb": 1 << 10, "megabytes": 1 << 20, "mb": 1 << 20, "gigabytes": 1 << 30,
            "gb": 1 << 30,
        ]
        if let factor = words[plain] { return factor }
        guard let match = plain.wholeMatch(of: /bytes?\*(2|10)\^([0-9]{1,2})/), let power = Int(match.2) else { return nil }
        guard match.1 == "10" else { return power < 64 ? 1 << power : nil }
        return power < 19 ? (0..<power).reduce(1 as UInt64) { factor, _ in factor * 10 } : nil
    }

    private mutating func addAdapter(_ item: MarkupElement) {
        // VirtualBox has it in a part of its own, where adapters that are switched off stand, too.
        let box = system.first("Machine")?.first("Hardware")?.first("Network")?.all("Adapter").filter { $0["enabled"] == "true" } ?? []
        let own = box.indices.contains(draft.adapters.count) ? box[draft.adapters.count] : nil
        let address = item.text(of: "Address").flatMap { $0.contains(":") ? $0 : nil } ?? item.text(of: "MACAddress") ?? own?["MACAddress"]
        let kind = item.text(of: "ResourceSubType")?.lowercased()
        let oVirtModels = ["0": "virtio", "1": "rtl8139", "2": "e1000", "3": "virtio"]
        // VirtualBox writes the exact model only in its own section.
        let model = SourceAdapter(named: own?["type"] ?? oVirtModels[kind ?? ""] ?? kind)
        if item.text(of: "AutomaticAllocation")?.lowercased() == "false" || own?["cable"] == "false" {
            draft.leftOut.append(Remarks.unplugged(adapter: draft.adapters.count))
        }
        draft.adapters.append(.init(mac: address, network: item.text(of: "Connection") ?? "br0", model: model))
    }

    private static func controller(of disk: MarkupElement, in hardware: MarkupElement) -> SourceController {
        guard let parent = disk.text(of: "Parent"),
            let item = hardware.children.first(where: { ($0.text(of: "InstanceID") ?? $0.text(of: "InstanceId")) == parent })
        else { return .unknown }
        if item.text(of: "ResourceType") == Resource.ideController { return .supported(.ide) }
        return SourceController(named: item.text(of: "ResourceSubType"))
    }

    private mutating func addDisk(_ item: MarkupElement, in hardware: MarkupElement) {
        let name = "disk\(draft.disks.count + 1)"
        // `ovf:/disk/ID` or `ovf:/file/ID`; VirtualBox leaves the scheme out.
        let parts = (item.text(of: "HostResource") ?? "").split(separator: "/").map(String.init)
        let place = parts.joined(separator: "/")
        let disk = root.first("DiskSection")?.all("Disk").first { $0["diskId"] == parts.last || $0["fileRef"] == place }
        let size = disk?["capacity"].flatMap { UInt64($0) }.flatMap { capacity in
            Self.factor(disk?["capacityAllocationUnits"] ?? "byte").map { capacity.multipliedReportingOverflow(by: $0) }
        }
        let byteCount = size.flatMap { $0.overflow ? nil : $0.partialValue } ?? 0
        let reference = parts.dropLast().last == "file" ? parts.last : disk?["fileRef"]
        // oVirt specifies the bus in the disk section.
        let controller = disk?["disk-interface"].map { SourceController(named: $0) } ?? Self.controller(of: item, in: hardware)
        draft.disks.append(
            .init(name: name, byteCount: byteCount, image: image(reference, of: name, byteCount), source: reference, controller: controller)
        )
    }

    private func image(_ reference: String?, of name: String, _ byteCount: UInt64) -> MachineDraft.Disk.Image {
        guard let reference else {
            return byteCount > 0 ? .blank : .missing("The OVF descriptor has no file for this disk. Specify its path: --disk \(name)=PATH")
        }
        guard let file = root.first("References")?.all("File").first(where: { $0["id"] == reference || $0["href"] == reference }),
            let address = file["href"]
        else {
            return .missing("The OVF descriptor has no file for this disk. Specify its path: --disk \(name)=PATH")
        }
        let plain = address.removingPercentEncoding ?? address
        if file["chunkSize"] != nil {
            return .missing(
                """
                \(quoted(plain)) is split into chunks. Join them with `cat \(shellWord(plain)).* > disk.vmdk`, then specify the \
                path: --disk \(name)=PATH
                """)
        }
        // The files of a package lie beside its description (DSP0243 section 7.1); a path to elsewhere is a mistake, or worse.
        let isInside = !plain.hasPrefix("/") && !plain.contains("://") && !plain.split(separator: "/").contains("..")
        if isInside, let found = find(plain) ?? find(address) { return .at(found) }
        return .missing(
            "\(quoted(plain)) is not in the directory of the OVF descriptor. Copy it there, or specify its path: --disk \(name)=PATH")
    }

    /// What VMware and VirtualBox write beside the standard's items.
    private mutating func readSettings(_ hardware: MarkupElement) {
        let settings = (hardware.all("Config") + hardware.all("ExtraConfig")).map { (key: $0["key"], value: $0["value"]?.lowercased()) }
        let box = system.first("Machine")?.first("Hardware")
        let isUEFI =
            settings.contains { $0.key == "firmware" && $0.value == "efi" } || box?.first("Firmware")?["type"]?.hasPrefix("EFI") == true
        // oVirt's numbers: Q35 with UEFI, and the same with Secure Boot.
        draft.firmware = isUEFI || ["3", "4"].contains(system.text(of: "BiosType")) ? .uefi : .bios
        if settings.contains(where: { $0.key?.lowercased().contains("secureboot") == true && $0.value == "true" }) {
            draft.leftOut.append(Remarks.secureBoot)
        }
        let hasTPM =
            (box?.first("TrustedPlatformModule")?["type"] ?? "None") != "None"
            || hardware.all("Item").contains {
                $0.text(of: "ResourceSubType")?.lowercased().contains("vtpm") == true
            }
        if hasTPM { draft.leftOut.append(Remarks.tpm) }
        let guest = system.first("OperatingSystemSection")
        draft.readSystem(calledAnyOf: [guest?["osType"], guest?.text(of: "Description")])
        let clock = (box?.first("RTC") ?? system.first("Machine")?.first("Platform")?.first("RTC"))?["localOrUTC"]?.lowercased()
        if let clock, (clock == "local") != (draft.guest == .windows) { draft.clock = clock == "local" ? .local : .utc }
        if system.all("ProductSection").contains(where: { $0.first("Property") != nil }) {
            draft.leftOut.append(
                "The OVF properties (first-boot settings) are not passed to the VM. Configure these settings in the guest.")
        }
    }
}
