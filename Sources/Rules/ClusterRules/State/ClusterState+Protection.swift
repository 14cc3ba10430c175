import ClusterModel

extension ClusterState {
    /// Raises and clears alerts. It ignores what is already recorded, so a repeated change causes no second event.
    mutating func recordProtection(_ change: ProtectionChange, at place: CommandPlace) {
        var alerts = Set(protectionAlerts ?? [])
        let restored = change.restored.filter { alerts.remove($0) != nil }
        alerts.subtract(change.obsolete)
        let kept = (protectionAlerts ?? []).filter(alerts.contains)
        let lost = change.lost.filter { alerts.insert($0).inserted }
        protectionAlerts = alerts.isEmpty ? nil : kept + lost
        record(.protectionRestored, .information, of: restored, reason: nil, at: place)
        guard let labels = change.unreachableVolumes, !lost.isEmpty, hasLevel(Self.safeDefaultsLevel) else {
            return record(.protectionLost, .warning, of: lost, reason: change.reason, at: place)
        }
        let count = runningVMs(on: Set(volumes.filter { labels.contains($0.value) }.keys)).count
        recordEvent(
            .volumeUnreachable, .error, with: ["volumes": labels.eventField, "vmCount": count == 0 ? nil : String(count)], at: place)
        let others = lost.filter { ![.failover, .witness].contains($0.kind) && $0.item.map(labels.contains) != true }
        record(.protectionLost, .warning, of: others, reason: nil, at: place)
    }

    private mutating func record(
        _ code: EventCode, _ severity: ClusterEvent.Severity, of alerts: [ProtectionAlert], reason: String?, at place: CommandPlace
    ) {
        guard !alerts.isEmpty else { return }
        let vmNames = Dictionary(machines.values.map { ($0.machine.definition.id, $0.name) }) { min($0, $1) }
        let listed = 5
        var fields: [String: String?] = [:]
        for (kind, group) in Dictionary(grouping: alerts, by: \.kind) {
            let names = group.compactMap { alert -> String? in
                guard let node = alert.node else { return alert.vm.flatMap { vmNames[$0]?.rawValue } }
                return name(of: node) + (alert.item.map { " (\($0))" } ?? "")
            }
            if !names.isEmpty { fields["\(kind.rawValue)-names"] = Array(names.sorted().prefix(listed)).eventField }
            if names.count > listed { fields["\(kind.rawValue)-more"] = String(names.count - listed) }
        }
        guard !fields.isEmpty else { return }
        let (nodes, vms) = (Set(alerts.compactMap(\.node)), Set(alerts.compactMap(\.vm)))
        recordEvent(
            code, severity, node: nodes.count == 1 ? nodes.first : nil, vm: vms.count == 1 ? vms.first.flatMap { vmNames[$0] } : nil,
            with: fields, reason: reason, at: place)
    }
}
