import ApplyRules
import ClusterAPI
import ClusterModel
import VMDefinitions

/// Writes objects as configuration files, without secrets.
public enum ManifestWriter {
    /// One file for each network, rule set, device mapping, complete VM and backup plan. Applying them to the same cluster changes nothing.
    public static func files(of inventory: ClusterInventory) -> [ConfigurationFile] {
        let networks = inventory.networks.map { ConfigurationFile(name: "networks/\($0.name).yaml", text: yaml(of: $0)) }
        let ruleSets = inventory.ruleSets.map { ConfigurationFile(name: "rule-sets/\($0.name).yaml", text: yaml(of: $0)) }
        let mappings = inventory.deviceMappings.map { ConfigurationFile(name: "device-mappings/\($0.name).yaml", text: yaml(of: $0)) }
        let plans = inventory.backupPlans.map { ConfigurationFile(name: "backup-plans/\($0.name).yaml", text: yaml(of: $0)) }
        let vms = inventory.vms.filter { $0.machine.isIncomplete != true && !$0.isManagedByReplication }.map { vm in
            let text = yaml(of: vm.latestDefinition) + yaml(of: vm.policy ?? MachinePolicy())
            return ConfigurationFile(name: "vms/\(vm.machine.name).yaml", text: text, tags: vm.latestDefinition.tags)
        }
        return networks + ruleSets + mappings + vms + plans
    }

    static func yaml(of definition: VMDefinition) -> String {
        let shown = definition.visible(to: .reader)
        let comment = "# cloudInit.passwordHash and cloudInit.userData are not exported. An existing VM keeps them.\n"
        return "kind: vm\n" + VMDefinitionFile.yaml(of: shown) + (shown.cloudInit == nil ? "" : comment)
    }

    /// Only the settings that differ from the default.
    static func yaml(of policy: MachinePolicy) -> String {
        let defaults = MachinePolicy().fields
        let fields = policy.fields.filter { !defaults.contains($0) }
        return fields.isEmpty ? "policy: {}\n" : "policy:\n" + lines(fields, indent: "  ")
    }

    static func yaml(of network: ClusterNetwork) -> String {
        "kind: network\n" + lines([ManifestField("name", network.name.rawValue)] + network.fields)
    }

    static func yaml(of ruleSet: FirewallRuleSet) -> String {
        let rules =
            ruleSet.rules.isEmpty ? "rules: []\n" : "rules:\n" + ruleSet.rules.map { "  - \(VMDefinitionFile.plain("\($0)"))\n" }.joined()
        return "kind: rule-set\n" + lines([ManifestField("name", ruleSet.name.rawValue)] + ruleSet.fields) + rules
    }

    static func yaml(of mapping: DeviceMapping) -> String {
        "kind: device-mapping\n" + lines([ManifestField("name", mapping.name.rawValue)] + mapping.fields)
    }

    static func yaml(of plan: BackupPlan) -> String {
        "kind: backup-plan\n" + lines([ManifestField("name", plan.name.rawValue)] + plan.fields)
    }

    private static func lines(_ fields: [ManifestField], indent: String = "") -> String {
        fields.compactMap { field in field.yaml.map { "\(indent)\(field.key): \($0)\n" } }.joined()
    }
}

/// A setting of a policy, network, rule set, device mapping or backup plan.
struct ManifestField: Hashable {
    let key: String
    /// nil if the setting has no value.
    let yaml: String?

    init(_ key: String, _ text: String?) {
        self.key = key
        yaml = text.map(VMDefinitionFile.plain)
    }

    init(_ key: String, mapping: [ManifestField]?) {
        self.key = key
        let entries = mapping?.compactMap { field in field.yaml.map { "\(field.key): \($0)" } }
        yaml = entries.map { "{\($0.joined(separator: ", "))}" }
    }

    init(_ key: String, list: [String]?) {
        self.key = key
        yaml = list.map { "[\($0.map(VMDefinitionFile.plain).joined(separator: ", "))]" }
    }
}

extension MachinePolicy {
    var fields: [ManifestField] {
        PolicyText.settings(of: self).map { setting in
            let key = setting.prefix { $0 != "=" }
            return ManifestField(String(key), String(setting.dropFirst(key.count + 1)))
        }
    }
}

extension ClusterNetwork {
    var fields: [ManifestField] {
        [
            ManifestField("uplink", uplink), ManifestField("vlan", vlan?.description), ManifestField("isolated", "\(isIsolated == true)"),
            ManifestField("note", note),
        ]
    }
}

extension FirewallRuleSet {
    /// The settings other than the rules.
    var fields: [ManifestField] {
        [
            ManifestField("description", description), ManifestField("priority", "\(priority)"),
            ManifestField("tags", list: tags.map(\.rawValue)),
        ]
    }
}

extension DeviceMapping {
    var fields: [ManifestField] {
        [
            ManifestField("type", kind.rawValue), ManifestField("description", description),
            ManifestField("devices", list: entries.map(\.description)),
            ManifestField("powerFencing", needsPowerFencing == true ? "true" : nil),
            ManifestField("replicatedVMs", "\(allowsReplicatedVMs == true)"),
        ]
    }
}

extension S3Settings {
    var fields: [ManifestField] {
        [ManifestField("region", region), ManifestField("bucketLookup", bucketLookup?.rawValue), ManifestField("proxy", proxy)]
    }
}

extension BackupPlan {
    var fields: [ManifestField] {
        let interval = intervalMinutes.map { $0.isMultiple(of: 60) ? "\($0 / 60)h" : "\($0)min" } ?? "1d"
        return [
            ManifestField("repository", repository), ManifestField("vms", list: machines?.map(\.rawValue)),
            ManifestField("tag", tag?.rawValue), ManifestField("at", time), ManifestField("every", interval),
            ManifestField("timeZone", timeZone.isEmpty ? nil : timeZone), ManifestField("keep", keep.description),
            ManifestField("appendOnly", "\(isAppendOnly == true)"), ManifestField("verify", "\(isVerified != false)"),
            ManifestField("s3", mapping: s3?.fields),
        ]
    }
}
