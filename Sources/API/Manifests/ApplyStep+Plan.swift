import ApplyRules
import ClusterAPI
import ClusterModel
import VMDefinitions

extension ApplyStep {
    /// Describes a planned step for the user. The description contains no secrets.
    public init(_ step: ApplyPlan.Step) {
        switch step.action {
        case .setNetwork(let new, let old):
            self.init(old == nil ? .create : .update, .network, new.name)
            changes = Self.differences(new.fields, from: old?.fields)
            (before, after) = (old.map(ManifestWriter.yaml), ManifestWriter.yaml(of: new))
        case .setRuleSet(let new, let old):
            self.init(old == nil ? .create : .update, .ruleSet, new.name)
            changes = Self.differences(new.fields, from: old?.fields) + Self.differences(new.rules, from: old?.rules ?? [])
            (before, after) = (old.map(ManifestWriter.yaml), ManifestWriter.yaml(of: new))
        case .setDeviceMapping(let new, let old):
            self.init(old == nil ? .create : .update, .deviceMapping, new.name)
            changes = Self.differences(new.fields, from: old?.fields)
            (before, after) = (old.map(ManifestWriter.yaml), ManifestWriter.yaml(of: new))
        case .setBackupPlan(let new, let old):
            self.init(old == nil ? .create : .update, .backupPlan, new.name)
            changes = Self.differences(new.fields, from: old?.fields)
            (before, after) = (old.map(ManifestWriter.yaml), ManifestWriter.yaml(of: new))
        case .createVM(let new, _, let images, let template):
            self.init(.create, .vm, new.name)
            changes = new.summary(images: images)
            if let template { changes.append("disks from template \(template)") }
            after = ManifestWriter.yaml(of: new)
        case .changeVM(let new, let old, let immediate):
            self.init(.update, .vm, old.name)
            let pending = Set(new.differences(from: immediate).map { $0.prefix { $0 != ":" } })
            changes = new.differences(from: old).map { pending.contains($0.prefix { $0 != ":" }) ? "\($0), at the next start" : $0 }
            if changes.isEmpty { changes = ["order of disks or network adapters"] }
            (before, after) = (ManifestWriter.yaml(of: old), ManifestWriter.yaml(of: new))
        case .setPolicy(let name, let new, let old):
            self.init(.update, .vm, name)
            summary = "Update the policy of VM \(name)"
            changes = Self.differences(new.fields, from: old.fields)
            (before, after) = (ManifestWriter.yaml(of: old), ManifestWriter.yaml(of: new))
        case .startVM(let name): self.init(.start, .vm, name)
        case .resumeVM(let name):
            self.init(.start, .vm, name)
            summary = "Resume VM \(name)"
        case .stopVM(let name, _): self.init(.stop, .vm, name)
        case .restartVM(let name): self.init(.restart, .vm, name)
        case .deleteVM(let old):
            self.init(.delete, .vm, old.name)
            before = ManifestWriter.yaml(of: old)
        case .removeBackupPlan(let old):
            self.init(.delete, .backupPlan, old.name)
            before = ManifestWriter.yaml(of: old)
        case .removeRuleSet(let old):
            self.init(.delete, .ruleSet, old.name)
            before = ManifestWriter.yaml(of: old)
        case .removeDeviceMapping(let old):
            self.init(.delete, .deviceMapping, old.name)
            before = ManifestWriter.yaml(of: old)
        case .removeNetwork(let old):
            self.init(.delete, .network, old.name)
            before = ManifestWriter.yaml(of: old)
        }
        source = step.source?.location()
    }

    private init(_ action: Action, _ kind: ConfigurationKind, _ name: some OperatorName) {
        let verb = action.rawValue.prefix(1).uppercased() + action.rawValue.dropFirst()
        let noun = kind == .vm ? "VM" : kind.rawValue.replacing("-", with: " ")
        self.init(action: action, kind: kind, name: name.rawValue, summary: "\(verb) \(noun) \(name)")
    }

    /// Removals have their old position, and additions their new one.
    private static func differences(_ new: [FirewallRule], from old: [FirewallRule]) -> [String] {
        let difference = new.difference(from: old)
        return (difference.removals + difference.insertions).map {
            switch $0 {
            case .remove(let index, let rule, _): "remove rule \(index + 1): \(rule)"
            case .insert(let index, let rule, _): "add rule \(index + 1): \(rule)"
            }
        }
    }

    private static func differences(_ new: [ManifestField], from old: [ManifestField]?) -> [String] {
        guard let old else { return new.compactMap { field in field.yaml.map { "\(field.key): \($0)" } } }
        return zip(new, old).filter { $0 != $1 }.map { "\($0.key): \($0.yaml ?? "none") (was \($1.yaml ?? "none"))" }
    }
}
