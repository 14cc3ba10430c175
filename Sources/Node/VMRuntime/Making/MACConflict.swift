import ClusterModel
import ClusterRules
import Foundation
import VMDefinitions

/// Two machines with one MAC address: switches send frames for both to the one that spoke last.
package struct MACConflict: Hashable, Sendable, CustomStringConvertible {
    package var address: MACAddress
    /// The adapter of the machine that is new.
    package var adapter: String
    /// Who has the address already.
    package var other: VMName

    package var description: String {
        "VM \(other) already has the MAC address \(address). " + "Give adapter \(adapter) another address, or omit mac to generate one."
    }
}

/// The first address of a definition that another machine has; nil when there is none.
package func macConflict(of definition: VMDefinition, among machines: [VirtualMachine]) -> MACConflict? {
    for machine in machines where machine.definition.id != definition.id {
        for interface in definition.interfaces where machine.definition.interfaces.contains(where: interface.conflicts) {
            return MACConflict(address: interface.mac, adapter: interface.name, other: machine.name)
        }
    }
    return nil
}

extension VMInterface {
    /// A test copy has the addresses of its original, which is harmless while it is in the test network.
    fileprivate func conflicts(with other: VMInterface) -> Bool {
        mac == other.mac && (network == TestCopy.network.name) == (other.network == TestCopy.network.name)
    }
}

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
