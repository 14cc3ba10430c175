import ClusterModel
import Validation
import ValidationReport

/// Adapters and disks of the nodes.
enum DeviceTests: TestFamily {
    static let tests = [
        NodeTest(InventoryCatalogue.adapters, .facts(adapters)),
        NodeTest(InventoryCatalogue.hostBusAdapters, .facts(hostBusAdapters)),
        NodeTest(InventoryCatalogue.iscsiInitiators, .facts(iscsiInitiators)),
        NodeTest(InventoryCatalogue.disks, .facts(disks)),
    ]

    static func adapters(_ facts: CollectedFacts) -> TestOutcome {
        let findings = facts.answers.flatMap { node -> [ValidationFinding] in
            if node.network.adapters.isEmpty { return [node.unknown("network adapters")] }
            let used = Set(node.network.roles.compactMap(\.adapter))
            let complaints = node.network.adapters.filter { used.contains($0.name) }.compactMap { complaint($0, node.node) }
            return complaints.isEmpty
                ? [ValidationFinding.pass(.node(node.node), "\(counted(node.network.adapters.count, "network adapter")).")] : complaints
        }
        let tables = facts.answers.filter { !$0.network.adapters.isEmpty }.map { node in
            FactTable(
                "Network adapters", node: node.node,
                columns: [
                    .init("Adapter"), .init("Kind"), .init("Addresses"), .init("MAC"), .init("MTU", isNumber: true),
                    .init("Mbit/s", isNumber: true), .init("Link"), .init("Driver"), .init("Errors", isNumber: true),
                ],
                rows: node.network.adapters.filter { $0.kind != "tap" }.map { adapter in
                    let errors = [adapter.receiveErrors, adapter.transmitErrors].compactMap { $0 }
                    return [
                        adapter.name, adapter.kind ?? "", adapter.addresses.joined(separator: " "), adapter.macAddress ?? "",
                        adapter.mtu.map(String.init) ?? "", adapter.speedMbitPerSecond.map(String.init) ?? "",
                        adapter.hasCarrier.map { $0 ? "yes" : "no" } ?? "", adapter.driver ?? "",
                        errors.isEmpty ? "" : String(errors.reduce(0) { $0.addingReportingOverflow($1).partialValue }),
                    ]
                })
        }
        return .judged(findings, tables: tables) { "a network adapter that the cluster needs has no link on \($0)" }
    }

    private static func complaint(_ adapter: AdapterFacts, _ node: NodeName) -> ValidationFinding? {
        if adapter.hasCarrier == false {
            return .failure(
                .node(node, item: adapter.name), "\(adapter.name) on \(node) has no link, but the cluster is configured to use it.",
                cure: "Connect the cable, or bring the adapter up with `ip link set \(adapter.name) up`.")
        }
        if let errors = adapter.receiveErrors, errors > 0 {
            return .warning(
                .node(node, item: adapter.name), "\(adapter.name) on \(node) has \(counted(errors, "receive error")).",
                cure: "Check the cable and the transceiver. `ethtool -S \(adapter.name)` shows the error types.")
        }
        return nil
    }

    static func hostBusAdapters(_ facts: CollectedFacts) -> TestOutcome {
        guard facts.answers.contains(where: { !$0.storage.hostBusAdapters.isEmpty }) else {
            return .notApplicable("No node has a Fibre Channel adapter.")
        }
        let findings = facts.answers.flatMap { node -> [ValidationFinding] in
            let adapters = node.storage.hostBusAdapters
            if adapters.isEmpty {
                return [ValidationFinding.warning(.node(node.node), "\(node.node) has no Fibre Channel adapter, but other nodes do.")]
            }
            return adapters.map { adapter in
                let state = adapter.portState ?? "unknown"
                return ValidationFinding(
                    state == "Online" ? .pass : .warning, .node(node.node, item: adapter.name),
                    reason: "\(adapter.model ?? adapter.name), port \(adapter.portName ?? "unknown"), \(state).",
                    cure: state == "Online" ? nil : "Check the cable and the zoning of port \(adapter.portName ?? adapter.name).")
            }
        }
        return TestOutcome(findings)
    }

    static func iscsiInitiators(_ facts: CollectedFacts) -> TestOutcome {
        guard facts.answers.contains(where: { !$0.storage.initiators.isEmpty }) else {
            return .notApplicable("No node has an iSCSI initiator.")
        }
        let isUnused = facts.networkDisks.isEmpty && facts.answers.allSatisfy { $0.storage.usesKernelDisks == true }
        var owners: [String: [NodeName]] = [:]
        for node in facts.answers {
            for name in Set(node.storage.initiators.map(\.name)) { owners[name, default: []].append(node.node) }
        }
        let findings = facts.eachNode { node in
            guard !node.storage.initiators.isEmpty else {
                return .warning(.node(node.node), "\(node.node) has no iSCSI initiator name, but other nodes do.")
            }
            for initiator in node.storage.initiators {
                let others = (owners[initiator.name] ?? []).filter { $0 != node.node }
                guard others.isEmpty else {
                    return ValidationFinding(
                        isUnused ? .warning : .failure, .node(node.node, item: initiator.name),
                        reason: """
                            \(node.node) has the same initiator name as \(NodeList.text(others)): \(initiator.name) (\(initiator.source)). \
                            The target treats them as one host, so reservations cannot tell them apart.
                            """
                    )
                }
            }
            return .pass(.node(node.node), node.storage.initiators.map { "\($0.name) (\($0.source))" }.joined(separator: ", ") + ".")
        }
        return .judged(findings) { "\($0) have the same iSCSI initiator name" }
    }

    static func disks(_ facts: CollectedFacts) -> TestOutcome {
        let shared = facts.sharedDisks
        let findings = facts.answers.flatMap { node -> [ValidationFinding] in
            if let problem = node.unreadable.first(where: { $0.what == "disks of the SAN" }) {
                return [
                    ValidationFinding.failure(
                        .node(node.node), "\(node.node) cannot list the disks of the SAN. \(problem.reason)",
                        cure: """
                            Check the portal, target, user and secret in node.yaml, and make sure that the portal is reachable over \
                            the storage network.
                            """
                    )
                ]
            }
            let missing = shared.filter { disk in !node.storage.disks.contains { $0.id == disk.id } }
            guard missing.isEmpty else {
                return missing.map { disk in
                    ValidationFinding.warning(
                        .disk(disk.id, node: node.node),
                        """
                        \(node.node) does not see \(disk.lun.map { "LUN \($0)" } ?? "disk") (\(disk.id), \
                        \(FigureText.bytes(disk.byteCount))), which other nodes see.
                        """
                    )
                }
            }
            return [ValidationFinding.pass(.node(node.node), "\(counted(node.storage.disks.count, "disk")), \(shared.count) shared.")]
        }
        let tables = facts.answers.map { node in
            FactTable(
                "Disks", node: node.node,
                columns: [
                    .init("Path"), .init("LUN", isNumber: true), .init("Identity"), .init("Model"), .init("Serial"),
                    .init("Size", isNumber: true), .init("Transport"), .init("Content"), .init("Used by"),
                ],
                rows: node.storage.disks.map { disk in
                    [
                        disk.path, disk.lun.map(String.init) ?? "", disk.id?.rawValue ?? "",
                        [disk.vendor, disk.product].compactMap { $0 }.joined(separator: " "), disk.serial ?? "",
                        disk.byteCount.map(FigureText.bytes) ?? "", disk.transport ?? "", disk.content?.sentence ?? "", disk.usedBy ?? "",
                    ]
                })
        }
        return .judged(findings, tables: tables) { "\($0) cannot list the disks of the SAN" }
    }
}
