extension VMInterface {
    /// What it is plugged into, as `apus vm set` takes it: `br0`, `network:office`.
    public var link: String {
        get { network.map { Self.networkPrefix + $0.rawValue } ?? bridge }
        set {
            let name = newValue.hasPrefix(Self.networkPrefix) ? try? NetworkName(String(newValue.dropFirst(Self.networkPrefix.count))) : nil
            (network, bridge) = (name, name == nil ? newValue : "")
            if name == nil { vlans = nil }
        }
    }
    /// What precedes the name of a network in a ``link``.
    public static let networkPrefix = "network:"

    /// The same with the VLANs of a trunk, for people.
    public var place: String { link + (vlans.map { " with VLANs " + $0.map(\.description).joined(separator: ",") } ?? "") }
    public var taggedVLANs: Set<Int> { Set((vlans ?? []).flatMap(\.ids)) }
}
