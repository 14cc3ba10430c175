import ClusterModel

/// What an operator should know before a machine moves, though it may: sentences.
public func planNotes(for definition: VMDefinition, movingTo destination: NodeFacts) -> [String] {
    let delays = destination.bridgeDelays ?? [:]
    let bridges = definition.interfaces.map { adapter in
        adapter.network.flatMap { destination.networks?[$0.rawValue]?.bridge } ?? adapter.bridge
    }
    return Set(bridges).sorted().compactMap { bridge in
        delays[bridge].map {
            "\(bridge) on \(destination.node) has spanning tree enabled, so the VM may lose network connectivity for up to \($0) s "
                + "after the migration. For a remediation, run `apus validate --tests network/bridges`."
        }
    }
}
