import ClusterModel

/// The sender filters and the firewall of one network adapter.
struct AdapterProtection {
    let adapter: VMInterface
    /// The rule sets that select the VM by a tag.
    let selecting: Set<RuleSetName>

    private var isFiltered: Bool { adapter.hasFirewallSettings || !selecting.isEmpty }
    private var ruleSets: Set<RuleSetName> { selecting.union(adapter.ruleSets ?? []) }

    /// What the adapter loses when it is changed or replaced.
    func losses(of vm: VMName, becoming after: AdapterProtection) -> [ProtectionLoss] {
        let (old, new) = (adapter, after.adapter)
        var losses: [ProtectionLoss] = []
        func add(_ protection: Protection, _ key: String?, _ predicate: String) {
            let setting = key.map { "\($0).\(new.name)" }
            losses.append(ProtectionLoss(vm, protection, setting: setting, "Adapter \(new.name) of \(vm) would \(predicate)."))
        }
        if old.hasMACFilter == true, new.hasMACFilter != true { add(.filters, "macFilter", "lose its MAC filter") }
        if old.isGuarded, !new.isGuarded { add(.filters, "router", "be allowed to act as a router or a DHCP server") }
        if let allowed = old.addresses, new.addresses?.allSatisfy({ address in allowed.contains { $0.contains(address) } }) != true {
            add(.filters, "addresses", new.addresses == nil ? "lose its IP filter" : "be allowed to send from other IP addresses")
        }

        guard isFiltered else { return losses }
        if !after.isFiltered {
            add(.firewall, "inbound", "lose its firewall, and accept all traffic")
        } else {
            if old.inboundPolicy != .accept, new.inboundPolicy == .accept {
                add(.firewall, "inbound", "accept inbound connections by default")
            }
            if old.outboundPolicy == .drop, new.outboundPolicy != .drop {
                add(.firewall, "outbound", "accept outbound connections by default")
            }
        }
        let kept = Set((new.rules ?? []).map(\.uncommented))
        if let rule = old.rules?.first(where: { $0.action == .drop && !kept.contains($0.uncommented) }) {
            add(.firewall, "rules", "lose the firewall rule \"\(rule)\"")
        }
        let isClosed = after.ruleSets.isEmpty && new.rules == nil && new.inboundPolicy == .drop
        for name in ruleSets.subtracting(after.ruleSets).sorted() {
            let effect = isClosed ? ", and drop all inbound connections" : ""
            add(.firewall, selecting.contains(name) ? nil : "ruleSets", "lose the firewall rule set \(name)\(effect)")
        }
        return losses
    }
}
