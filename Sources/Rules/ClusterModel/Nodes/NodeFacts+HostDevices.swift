extension NodeFacts {
    /// Why the free devices of this node do not suffice for a VM, as a predicate whose subject is the node; nil if they do.
    public func deviceShortage(for definition: VMDefinition) -> String? {
        definition.missingDevice(among: freeDevices ?? [:]).map {
            "has \(freeDevices?[$0] ?? 0 > 0 ? "too few free devices" : "no free device") of mapping \($0)"
        }
    }
}
