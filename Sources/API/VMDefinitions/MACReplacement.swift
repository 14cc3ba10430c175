package import ClusterModel
import Foundation

/// New MAC addresses for the adapters of a definition whose address another VM has, by adapter name; nil if there is no conflict.
package func replacementMACAddresses(for definition: VMDefinition, among machines: [VirtualMachine]) -> [String: MACAddress]? {
    let others = Set(machines.filter { $0.definition.id != definition.id }.flatMap { $0.definition.interfaces.map(\.mac) })
    var used = others.union(definition.interfaces.map(\.mac))
    var replacements: [String: MACAddress] = [:]
    for interface in definition.interfaces where others.contains(interface.mac) {
        var mac = interface.mac
        // The VM's own UUID would derive the address that is in use.
        while used.contains(mac) { mac = MACAddress.derived(machine: UUID(), adapter: interface.name) }
        used.insert(mac)
        replacements[interface.name] = mac
    }
    return replacements.isEmpty ? nil : replacements
}
