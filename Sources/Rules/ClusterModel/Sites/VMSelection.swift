/// The VMs that a request applies to: by name, by tag, or all.
public struct VMSelection: Hashable, Sendable, Codable, CustomStringConvertible {
    public var names: [VMName]?
    public var tag: MachineTag?
    /// Selects all eligible VMs. Specify exactly one of names, tag and all.
    public var all: Bool?

    /// Creates a selection. Exactly one of the arguments must be set.
    public init(names: [VMName] = [], tag: MachineTag? = nil, all: Bool = false) {
        (self.names, self.tag, self.all) = (names.isEmpty ? nil : names, tag, all ? true : nil)
    }

    /// Whether exactly one way of selecting is used.
    public var isValid: Bool { [names?.isEmpty == false, tag != nil, all == true].count { $0 } == 1 }

    public var description: String {
        if let tag { return "VMs with the tag \(tag)" }
        guard let names, !names.isEmpty else { return "all VMs" }
        return names.count > 3 ? "\(names.count) VMs" : names.map(\.rawValue).joined(separator: ", ")
    }
}
