import ClusterModel
import Foundation
import VMDefinitions

/// A machine of Hyper-V in the words of PowerShell: `Get-VM web | ConvertTo-Json -Depth 4 > web.json`. Its own file (`.vmcx`) has no published format.
///
/// The properties are those of `Microsoft.HyperV.PowerShell.VirtualMachine`.
struct HyperVDescription {
    /// With keys in lower case.
    private let fields: [String: Any]

    /// - Returns: nil for JSON of something else.
    /// - Throws: When it describes several machines.
    init?(_ text: String, _ path: String) throws(ImportProblem) {
        guard let root = try? JSONSerialization.jsonObject(with: Data(text.utf8)) else { return nil }
        let all = ((root as? [Any]) ?? [root]).compactMap(Self.object).filter { $0["memorystartup"] != nil && $0["generation"] != nil }
        guard let first = all.first else { return nil }
        guard all.count == 1 else {
            throw ImportProblem(path, "describes \(all.count) VMs: \(Remarks.list(all.map(Self.name))). Export only one: Get-VM NAME")
        }
        fields = first
    }

    var name: String { Self.name(fields) }
    private static func name(_ fields: [String: Any]) -> String { (fields["vmname"] ?? fields["name"]) as? String ?? "" }

    private static func object(_ value: Any) -> [String: Any]? {
        (value as? [String: Any]).map { Dictionary($0.map { ($0.key.lowercased(), $0.value) }) { first, _ in first } }
    }

    /// Without `-Depth` PowerShell writes a sentence in place of each.
    private func objects(_ key: String) -> [[String: Any]] {
        let value = fields[key]
        return (value as? [Any] ?? [value].compactMap(\.self)).compactMap(Self.object)
    }

    /// The names of its disks' files, in the order of the controllers.
    var disks: [String] {
        objects("harddrives").compactMap { $0["path"] as? String }.map { path in
            String(path.split { $0 == "\\" || $0 == "/" }.last ?? "")
        }
    }

    /// Whether its state is Saved, FastSaved or Hibernated. PowerShell writes `VMState` as a number unless it is asked for names.
    private var isSaved: Bool {
        if let name = fields["state"] as? String { return name.lowercased().contains("saved") || name.lowercased() == "hibernated" }
        return (fields["state"] as? NSNumber).map { [6, 32_779, 32_783].contains($0.intValue) } ?? false
    }

    /// Says of a machine what its disks do not.
    func apply(to draft: inout MachineDraft) {
        draft.name = name
        if isSaved { draft.leftOut.append(Remarks.suspended) }
        draft.memoryMiB = (fields["memorystartup"] as? NSNumber).map { $0.uint64Value >> 20 }
        draft.vcpus = (fields["processorcount"] as? NSNumber)?.intValue ?? 1
        if let generation = fields["generation"] as? NSNumber {
            draft.firmware = generation.intValue == 2 ? .uefi : .bios
            draft.firmwareGuess = nil
        }
        if fields["dynamicmemoryenabled"] as? Bool == true {
            draft.leftOut.append(
                """
                Dynamic Memory is not imported. The VM gets a fixed amount, its startup memory (MemoryStartup). To set another size: \
                --memory 8GiB
                """)
        }
        let adapters = objects("networkadapters")
        if adapters.isEmpty, fields["networkadapters"] is [Any] || fields["networkadapters"] is String {
            draft.leftOut.append("The file has no details of the network adapters. To include them: Get-VM NAME | ConvertTo-Json -Depth 4")
        } else {
            draft.isOnlyDisks = false
        }
        for adapter in adapters {
            if let setting = adapter["vlansetting"].flatMap(Self.object), let tag = (setting["accessvlanid"] as? NSNumber)?.intValue,
                tag > 0
            {
                draft.leftOut.append(Remarks.vlan("\(tag)", adapter: draft.adapters.count))
            }
            let network = adapter["switchname"] as? String ?? adapter["name"] as? String ?? ""
            draft.adapters.append(.init(mac: adapter["macaddress"] as? String, network: network, model: .hyperV))
        }
        let media = objects("dvddrives").compactMap { $0["path"] as? String }.filter { !$0.isEmpty }
        if !media.isEmpty { draft.leftOut.append("The media in the CD drives are not imported: \(Remarks.list(media)).") }
        draft.describe([fields["notes"] as? String])
        let lost = [
            ("fibrechannelhostbusadapters", "Fibre Channel adapters"), ("remotefxadapter", "a RemoteFX adapter"),
            ("groups", "VM groups"), ("replicationrelationshiptype", "replication"),
        ].filter { key, _ in
            switch fields[key] {
            case let list as [Any]: !list.isEmpty
            case let number as NSNumber: number.intValue != 0
            case is NSNull, nil: false
            default: true
            }
        }.map(\.1)
        if !lost.isEmpty { draft.leftOut.append("These features are not supported and are not imported: \(lost.joined(separator: ", ")).") }
    }
}
