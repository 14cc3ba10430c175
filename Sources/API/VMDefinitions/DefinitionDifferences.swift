public import ClusterModel
public import Foundation

extension VMDefinition {
    /// What is different in another definition of the machine, field by field, as it stands in a definition file: `memory: 4 GiB (was 2 GiB)`.
    public func differences(from earlier: VMDefinition) -> [String] {
        let (new, old) = (Self.fields(of: self), Self.fields(of: earlier))
        let names = new.map(\.name) + old.map(\.name).filter { name in !new.contains { $0.name == name } }
        return names.compactMap { name -> String? in
            let (now, before) = (new.first { $0.name == name }?.text, old.first { $0.name == name }?.text)
            guard now != before else { return nil }
            guard let now else { return "\(name): none (was \(before ?? "none"))" }
            return before.map { "\(name): \(now) (was \($0))" } ?? "\(name): \(now)"
        } + [Self.difference("description", description, earlier.description)].compactMap(\.self) + cloudInitDifferences(from: earlier)
    }

    /// Of a text that is too long to be repeated.
    private static func difference(_ name: String, _ now: String?, _ before: String?) -> String? {
        now == before ? nil : "\(name): " + (now == nil ? "removed" : before == nil ? "new" : "changed")
    }

    private func cloudInitDifferences(from earlier: VMDefinition) -> [String] {
        func texts(_ seed: CloudInit?) -> [String?] {
            [
                seed?.user, seed?.passwordHash, seed.flatMap { $0.sshKeys.isEmpty ? nil : $0.sshKeys.joined(separator: "\n") },
                seed?.userData, seed?.network, seed?.instanceID,
            ]
        }
        let fields = zip(
            ["user", "passwordHash", "keys", "userData", "network", "instanceID"], zip(texts(cloudInit), texts(earlier.cloudInit)))
        let changed = fields.compactMap { name, texts -> String? in
            Self.difference("cloudInit.\(name)", texts.0, texts.1)
        }
        guard changed.isEmpty, (cloudInit == nil) != (earlier.cloudInit == nil) else { return changed }
        return [cloudInit == nil ? "cloudInit: removed" : "cloudInit: new"]
    }

    /// The adapter's name, which stands for its address, in place of that.
    private static func naming(_ interface: VMInterface, in network: String) -> String {
        network.replacingOccurrences(of: interface.mac.description, with: interface.name, options: .caseInsensitive)
    }

    private static func fields(of definition: VMDefinition) -> [(name: String, text: String)] {
        // Lists are told by their elements' names, because an element that goes changes the place of those behind it.
        var bare = definition
        (bare.disks, bare.interfaces, bare.cloudInit, bare.description) = ([], [], nil, nil)
        bare.freezesForBackup = nil
        bare.isTemplate = nil
        (bare.secureBoot, bare.tpm) = (nil, nil)
        bare.pciLayout = definition.machineType.hasPrefix("pc-q35-") ? definition.pciLayout ?? .rootPorts : nil
        var scalars = VMDefinitionFile.yaml(of: bare).split(separator: "\n").compactMap { line -> (name: String, text: String)? in
            let parts = line.trimmingCharacters(in: .whitespaces).split(separator: ":", maxSplits: 1)
            guard parts.count == 2, !["disks", "networks"].contains(parts[0]) else { return nil }
            return (String(parts[0]), parts[1].trimmingCharacters(in: .whitespaces))
        }
        // A definition file omits the default, which would be reported as "none".
        scalars.append((name: "backupFreeze", text: definition.freezesForBackup == false ? "false" : "true"))
        scalars.append((name: "template", text: definition.isTemplate == true ? "true" : "false"))
        scalars += [("secureBoot", "\(definition.hasSecureBoot)"), ("tpm", "\(definition.hasTPM)")]
        for disk in definition.disks { if let limit = disk.limitText { scalars.append(("limit of disk \(disk.name)", limit)) } }
        for adapter in definition.interfaces {
            if let limit = adapter.limitText { scalars.append(("limit of network \(adapter.name)", limit)) }
        }
        return scalars
            + definition.disks.map { disk in
                (
                    "disk \(disk.name)",
                    Quantity.text(mebibytes: disk.byteCount >> 20) + (disk.isThin == true ? ", thin" : "") + disk.busSuffix
                )
            }
            + definition.interfaces.map { ("network \($0.name)", "\($0.place), \($0.mac)\($0.deviceSuffix), sends from \($0.senders)") }
    }

    /// A definition for a copy of the machine: another one to its guest, too, with addresses of its own.
    ///
    /// What cloud-init is told of the network names the copy's adapters then. With a fixed IP address in it it is left out, and the copy asks for one by DHCP: two
    /// guests with one address are worse than none. For the same reason it may send from any IP address.
    public func copy(named name: VMName, id: UUID = UUID()) -> VMDefinition {
        var copy = self
        copy.name = name
        copy.id = id
        copy.isTemplate = nil
        copy.cloudInit?.instanceID = nil
        var network = cloudInit?.network
        for (index, interface) in interfaces.enumerated() {
            copy.interfaces[index].mac = .derived(machine: id, adapter: interface.name)
            copy.interfaces[index].addresses = nil
            network = network.map { Self.naming(interface, in: $0) }
        }
        copy.cloudInit?.network = network.flatMap { EmbeddedYAML.fixedAddresses(in: $0).isEmpty ? $0 : nil }
        return copy
    }
}

extension VMDisk {
    /// `, sata` for a description of the disk; empty for virtio.
    public var busSuffix: String { bus.map { ", " + $0.rawValue } ?? "" }
}

extension VMInterface {
    /// `, e1000e` or `, 4 queues` for a description of the adapter; empty for virtio with one queue.
    public var deviceSuffix: String {
        if let model { return ", " + model.rawValue }
        return queues.map { ", \($0) queues" } ?? ""
    }

    /// What its guest may send from, in words.
    public var senders: String {
        let mac = hasMACFilter == true ? "its own MAC address" : "any MAC address"
        return addresses.map { "\(mac) and only \($0.map(\.description).joined(separator: ", "))" } ?? mac
    }
}
