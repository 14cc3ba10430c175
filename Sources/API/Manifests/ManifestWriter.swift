import ApplyRules
import ClusterAPI
import ClusterModel
import VMDefinitions

/// Writes objects as configuration files, without secrets.
public enum ManifestWriter {
    /// One file for each complete VM and each other object. Applying them to the same cluster changes nothing.
    public static func files(of inventory: ClusterInventory) -> [ConfigurationFile] {
        func files(of kind: ConfigurationKind) -> [ConfigurationFile] {
            inventory.objects.filter { $0.configurationKind == kind }.map {
                ConfigurationFile(name: "\(kind.collection)/\($0.nameText).yaml", text: yaml(of: $0))
            }
        }
        let vms = inventory.vms.filter { !$0.machine.isIncomplete && !$0.isManagedByReplication }.map { vm in
            let text = yaml(of: vm.latestDefinition) + yaml(of: vm.policy ?? MachinePolicy())
            return ConfigurationFile(name: "vms/\(vm.machine.name).yaml", text: text, tags: vm.latestDefinition.tags)
        }
        return ConfigurationKind.clusterObjectTypes.flatMap { files(of: $0.configurationKind) } + vms + files(of: .backupPlan)
    }

    static func yaml(of definition: VMDefinition) -> String {
        let shown = definition.visible(to: .reader)
        let comment = "# cloudInit.passwordHash and cloudInit.userData are not exported. An existing VM keeps them.\n"
        return "kind: vm\n" + VMDefinitionFile.yaml(of: shown) + (shown.cloudInit == nil ? "" : comment)
    }

    /// Only the settings that differ from the default.
    static func yaml(of policy: MachinePolicy) -> String {
        let defaults = MachinePolicy().fields
        let fields = zip(policy.fields, defaults).filter { $0.yaml != $1.yaml }.map(\.0)
        return fields.isEmpty ? "policy: {}\n" : "policy:\n" + lines(fields, indent: "  ")
    }

    static func yaml(of object: any ConfigurationObject) -> String {
        "kind: \(object.configurationKind.rawValue)\n" + lines([ManifestField("name", .text(object.nameText))] + object.manifestFields)
    }

    private static func lines(_ fields: [ManifestField], indent: String = "") -> String {
        fields.compactMap { field -> String? in
            guard let entries = field.lines?.entries, !entries.isEmpty else { return field.yaml.map { "\(indent)\(field.key): \($0)\n" } }
            return "\(indent)\(field.key):\n" + entries.map { "\(indent)  - \(VMDefinitionFile.plain($0))\n" }.joined()
        }.joined()
    }
}

/// A setting of a policy or of an object.
struct ManifestField {
    let key: String
    private let value: FieldValue?

    init(_ key: String, _ value: FieldValue?) { (self.key, self.value) = (key, value) }

    /// The value on one line; nil if the setting has no value.
    var yaml: String? {
        switch value {
        case nil: return nil
        case .text(let text): return VMDefinitionFile.plain(text)
        case .list(let entries), .lines(let entries, _): return "[\(entries.map(VMDefinitionFile.plain).joined(separator: ", "))]"
        case .mapping(let fields):
            let entries = fields.compactMap { field in field.text.map { "\(field.key): \(VMDefinitionFile.plain($0))" } }
            return "{\(entries.joined(separator: ", "))}"
        }
    }

    /// The entries of a list that has one entry on each line.
    var lines: (entries: [String], noun: String)? {
        if case .lines(let entries, let noun) = value { (entries, noun) } else { nil }
    }
}

extension MachinePolicy {
    var fields: [ManifestField] {
        PolicyText.settings(of: self).map { setting in
            let key = setting.prefix { $0 != "=" }
            return ManifestField(String(key), .text(String(setting.dropFirst(key.count + 1))))
        }
    }
}

extension ConfigurationObject {
    var manifestFields: [ManifestField] { fieldValues.map { ManifestField($0.key, $0.value) } }
}
