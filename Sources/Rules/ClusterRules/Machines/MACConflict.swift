import ClusterModel

/// Two machines with one MAC address: switches send frames for both to the one that spoke last.
public struct MACConflict: Hashable, Sendable, CustomStringConvertible {
    public var address: MACAddress
    /// The adapter of the machine that is new.
    public var adapter: String
    /// Who has the address already.
    public var other: VMName

    public var description: String {
        "VM \(other) already has the MAC address \(address). " + "Give adapter \(adapter) another address, or omit mac to generate one."
    }
}

/// The first address of a definition that another machine has; nil when there is none.
public func macConflict(of definition: VMDefinition, among machines: [VirtualMachine]) -> MACConflict? {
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
