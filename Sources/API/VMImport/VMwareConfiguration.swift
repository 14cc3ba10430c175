import ClusterModel
import Foundation
import VMDefinitions

/// A machine of VMware as its `.vmx` file describes it, on a datastore of ESXi or in a folder of Workstation.
///
/// VMware has no manual of all keys; what they mean is as in the table at the head of `src/vmx/vmx.c` of libvirt, and in VMware's knowledge base.
struct VMwareConfiguration {
    /// As they were written, in their order.
    let keys: [String]
    /// With keys in lower case.
    private let values: [String: String]

    /// - Returns: nil for another text.
    init?(_ text: String) {
        var (keys, values): ([String], [String: String]) = ([], [:])
        for line in text.split(whereSeparator: \.isNewline) {
            guard let match = line.wholeMatch(of: /\s*([A-Za-z0-9_.:-]+)\s*=\s*(?:"([^"]*)"|([^"#\s]*))\s*(?:#.*)?/) else { continue }
            let key = String(match.1)
            guard values[key.lowercased()] == nil else { continue }
            keys.append(key)
            values[key.lowercased()] = Self.plain(match.2 ?? match.3 ?? "")
        }
        guard values["config.version"] != nil || values["virtualhw.version"] != nil else { return nil }
        (self.keys, self.values) = (keys, values)
    }

    /// `|22` stands for a quotation mark, `|0A` for a line end.
    private static func plain(_ text: Substring) -> String {
        String(text.replacing(/\|([0-9A-Fa-f]{2})/) { String(Unicode.Scalar(UInt8($0.1, radix: 16) ?? 0x20)) })
    }

    /// nil for an empty value, too.
    subscript(key: String) -> String? { values[key.lowercased()].flatMap { $0.isEmpty ? nil : $0 } }

    func isTrue(_ key: String) -> Bool { ["true", "yes", "on", "1"].contains(self[key]?.lowercased()) }

    /// Whether a device is not there, `ethernet0`, or its controller is not: `scsi0` of `scsi0:1`.
    func isAbsent(_ device: String) -> Bool {
        let controller = device.prefix { $0 != ":" }
        return [device, String(controller)].contains { self[$0 + ".present"] != nil && !isTrue($0 + ".present") }
    }

    func draft(_ path: String, in files: some SourceFiles) throws(ImportProblem) -> MachineDraft {
        guard self["encryption.data"] == nil || self["memsize"] != nil else {
            throw ImportProblem(
                path, "is encrypted. Remove the encryption in VMware (VM settings, Access Control), then copy the VM again.")
        }
        var draft = MachineDraft(path: path, name: self["displayName"] ?? baseName(path))
        draft.id = self["uuid.bios"].flatMap(Self.uuid)
        draft.memoryMiB = self["memsize"].flatMap { UInt64($0) }
        draft.vcpus = self["numvcpus"].flatMap { Int($0) } ?? 1
        draft.firmware = self["firmware"]?.lowercased() == "efi" ? .uefi : .bios
        draft.readSystem(calledAnyOf: [self["guestOS"]])
        // Seconds between the machine's clock and UTC.
        if let offset = self["rtc.diffFromUTC"].flatMap({ Int($0) }), (offset != 0) != (draft.guest == .windows) {
            draft.clock = offset == 0 ? .utc : .local
        }
        addDisks(to: &draft, in: files)
        addAdapters(to: &draft)
        nameOthers(&draft)
        return draft
    }

    /// `56 4d 0c 5e 4c 8b 13 ce-a7 0e 2f 1d 3c 4b 5a 69`.
    private static func uuid(_ text: String) -> UUID? {
        let digits = text.filter(\.isHexDigit)
        guard digits.count == 32 else { return nil }
        var parts: [Substring] = []
        var rest = digits[...]
        for count in [8, 4, 4, 4, 12] {
            parts.append(rest.prefix(count))
            rest = rest.dropFirst(count)
        }
        return UUID(uuidString: parts.joined(separator: "-"))
    }

    // MARK: Disks and adapters

    private func addDisks(to draft: inout MachineDraft, in files: some SourceFiles) {
        var devices: [(device: String, controller: String, place: [Int])] = []
        for key in keys {
            guard let match = key.lowercased().wholeMatch(of: /((scsi|sata|nvme|ide)([0-9]{1,2}):([0-9]{1,3}))\.filename/) else { continue }
            devices.append((String(match.1), String(match.2), [Int(match.3) ?? 0, Int(match.4) ?? 0]))
        }
        let order = (self["bios.hddOrder"] ?? "").lowercased().split { $0 == "," || $0 == " " }.map(String.init)
        let controllers = ["scsi", "sata", "nvme", "ide"]
        func rank(_ device: (device: String, controller: String, place: [Int])) -> [Int] {
            [order.firstIndex(of: device.device) ?? order.count, controllers.firstIndex(of: device.controller) ?? 0] + device.place
        }
        devices.sort { rank($0).lexicographicallyPrecedes(rank($1)) }
        for (device, _, _) in devices {
            let file = self[device + ".fileName"] ?? ""
            let kind = self[device + ".deviceType"]?.lowercased() ?? ""
            if kind.contains("cdrom") || file.lowercased().hasSuffix(".iso") {
                if !isAbsent(device) { draft.leftOut.append(Remarks.cdDrive(device, kind == "cdrom-image" ? file : nil)) }
            } else if isAbsent(device) || !isTrue(device + ".present") {
                if !file.isEmpty { draft.leftOut.append("The disk \(device), \(quoted(file)), was disabled and is not imported.") }
            } else {
                add(device, file, to: &draft, in: files)
            }
        }
        let kinds = Set(devices.filter { device in draft.disks.contains { $0.name == Self.name(device.device) } }.map(\.controller))
        if order.isEmpty, kinds.count > 1, let first = draft.disks.first {
            draft.leftOut.append(Remarks.guessedOrder(first.name))
        }
    }

    private static func name(_ device: String) -> String { device.replacing(":", with: "-") }

    /// - Parameter device: The address of a disk, such as `scsi0:1`.
    private func controller(of device: String) -> SourceController {
        let bus = String(device.prefix { $0.isLetter })
        let controller = String(device.prefix { $0 != ":" })
        return SourceController(named: bus == "scsi" ? self[controller + ".virtualDev"] : bus)
    }

    private func add(_ device: String, _ file: String, to draft: inout MachineDraft, in files: some SourceFiles) {
        let name = Self.name(device)
        // Windows has backslashes.
        let place = file.replacing("\\", with: "/")
        // Who copies from a datastore may take only the file with the data.
        let flat = baseName(place) + "-flat.vmdk"
        let hint = "\(quoted(file)) was not found. \(files.cure(for: name, at: place, beside: draft.path))"
        let found = files.find(place, beside: draft.path) ?? files.find(flat, beside: draft.path)
        draft.disks.append(
            .init(name: name, image: found.map { .at($0) } ?? .missing(hint), source: file, controller: controller(of: device)))
        if self[device + ".mode"]?.lowercased().hasSuffix("nonpersistent") == true {
            draft.leftOut.append(
                """
                Disk \(name) was nonpersistent (\(quoted(self[device + ".mode"] ?? ""))). In the imported VM, changes to it are \
                permanent.
                """)
        }
    }

    private func addAdapters(to draft: inout MachineDraft) {
        for number in 0..<10 where isTrue("ethernet\(number).present") {
            let device = "ethernet\(number)"
            let kind = self[device + ".connectionType"]?.lowercased()
            let network =
                self[device + ".networkName"] ?? (kind == "custom" ? self[device + ".vnet"] : nil) ?? self[device + ".dvs.portgroupId"]
                ?? kind
                ?? "bridged"
            let own = self[device + ".address"]
            let given = self[device + ".generatedAddress"]
            if self[device + ".startConnected"] != nil, !isTrue(device + ".startConnected") {
                draft.leftOut.append(Remarks.unplugged(adapter: draft.adapters.count))
            }
            let mac = self[device + ".addressType"]?.lowercased() == "static" ? own ?? given : given ?? own
            // VMware's default is the AMD PCnet adapter.
            let model = SourceAdapter(named: self[device + ".virtualDev"] ?? "vlance")
            draft.adapters.append(.init(mac: mac, network: network, model: model))
        }
    }
}
