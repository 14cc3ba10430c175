import ApplyRules
import ClusterAPI
import ClusterModel
import Foundation
import VMDefinitions
import Yams

/// The content of one document.
enum ManifestObject {
    case vm(DesiredVM)
    case network(Desired<NetworkName, ClusterNetwork>)
    case ruleSet(Desired<RuleSetName, FirewallRuleSet>)
    case deviceMapping(Desired<DeviceMappingName, DeviceMapping>)
    case backupPlan(Desired<BackupPlanName, BackupPlan>)
}

/// Reads the documents of configuration files. The result is valid only if the reader has no problems.
extension DefinitionReader {
    mutating func object(_ root: Node, lineOffset: Int, id: (VMName) -> UUID) -> ManifestObject? {
        guard case .mapping(let mapping) = root else {
            note("", "a document must be a mapping with at least a name. Separate documents with a line that has ---.", line: line(root))
            return nil
        }
        let top = Dictionary(mapping.map { ($0.key.scalar?.string.lowercased() ?? "", $0.value) }) { first, _ in first }
        let kinds = "vm, network, rule-set, device-mapping or backup-plan"
        let kind = value(top, "kind", kinds) { ConfigurationKind(rawValue: $0.lowercased()) }
        guard problems.isEmpty else { return nil }
        switch kind ?? .vm {
        case .vm: return vm(root, top, lineOffset, id).map(ManifestObject.vm)
        case .network: return network(root, lineOffset).map(ManifestObject.network)
        case .backupPlan: return backupPlan(root, lineOffset).map(ManifestObject.backupPlan)
        case .ruleSet: return ruleSet(root, lineOffset).map(ManifestObject.ruleSet)
        case .deviceMapping: return deviceMapping(root, lineOffset).map(ManifestObject.deviceMapping)
        }
    }

    // MARK: VMs

    private mutating func vm(_ root: Node, _ top: [String: Node], _ lineOffset: Int, _ id: (VMName) -> UUID) -> DesiredVM? {
        let state = value(top, "state", "present, running, stopped or absent") { DesiredVM.State(rawValue: $0.lowercased()) }
        let policy = top["policy"].flatMap { self.policy($0) }
        let volume = text(top, "volume")
        let common = ["kind", "name", "state", "policy"]
        var definition: VMDefinition?
        let name: VMName?
        if top.keys.allSatisfy(common.contains) {
            name = fields(of: root, path: "", allowed: common).flatMap { requiredName($0) }
        } else {
            additionalFields = ["kind", "state", "policy", "image", "volume", "from"]
            definition = self.definition(root, newID: id(VMName(unchecked: top["name"]?.scalar?.string ?? "")))
            name = definition?.name
        }
        guard let name else { return nil }
        let images = top["image"].map { self.images($0, disks: definition?.disks.map(\.name) ?? []) } ?? [:]
        var vm = DesiredVM(name: name, source: source(lineOffset))
        (vm.state, vm.definition, vm.policy, vm.volume, vm.images) = (state ?? .present, definition, policy, volume, images)
        vm.template = text(top, "from").flatMap { parsedName($0, "from") }
        return vm
    }

    /// The keys and values are those of `apus vm set`.
    private mutating func policy(_ node: Node) -> MachinePolicy? {
        let keys = MachinePolicy().fields.map(\.key)
        guard let fields = fields(of: node, path: "policy", allowed: keys) else { return nil }
        var policy = MachinePolicy()
        for key in keys {
            guard let node = fields[key], let words = words(node, path: "policy.\(key)") else { continue }
            do { policy = try PolicyText.changing(policy, key, to: words.joined(separator: ",")) } catch {
                note("policy.\(key)", error.description, line: line(node))
            }
        }
        return policy
    }

    /// An image for the first disk, or a mapping from disk names to images.
    private mutating func images(_ node: Node, disks: [String]) -> [String: String] {
        guard let first = disks.first else {
            note("image", "needs a disk. Add one to disks.", line: line(node))
            return [:]
        }
        let nodes = node.scalar == nil ? fields(of: node, path: "image", allowed: disks) ?? [:] : [first: node]
        return nodes.compactMapValues { node in
            value(["image": node], "image", "a name from `apus image list` or an absolute path on the node") { text in
                text.hasPrefix("/") ? text : (try? ImageName(text))?.rawValue
            }
        }
    }

    // MARK: Networks, rule sets, device mappings and backup plans

    private mutating func network(_ root: Node, _ lineOffset: Int) -> Desired<NetworkName, ClusterNetwork>? {
        guard let fields = fields(of: root, path: "", allowed: ["kind", "name", "state", "uplink", "vlan", "isolated", "note"]),
            let name: NetworkName = requiredName(fields)
        else { return nil }
        if isAbsent(fields) { return Desired(name: name, value: nil, source: source(lineOffset)) }
        var network = ClusterNetwork(name: name, uplink: text(fields, "uplink"))
        check(network.mistake, "uplink")
        network.vlan = value(fields, "vlan", "a VLAN ID from 2 to 4094") { Int($0) }
        check(network.mistake, "vlan")
        network.note = text(fields, "note")
        check(network.mistake, "note")
        network.isIsolated = flag(fields, "isolated") == true ? true : nil
        return Desired(name: name, value: network, source: source(lineOffset))
    }

    private mutating func ruleSet(_ root: Node, _ lineOffset: Int) -> Desired<RuleSetName, FirewallRuleSet>? {
        guard let fields = fields(of: root, path: "", allowed: ["kind", "name", "state", "description", "priority", "tags", "rules"]),
            let name: RuleSetName = requiredName(fields)
        else { return nil }
        if isAbsent(fields) { return Desired(name: name, value: nil, source: source(lineOffset)) }
        var ruleSet = FirewallRuleSet(name: name, description: text(fields, "description"))
        check(ruleSet.problem, "description")
        ruleSet.priority = value(fields, "priority", "a number such as 100") { Int($0) } ?? ruleSet.priority
        check(ruleSet.problem, "priority")
        ruleSet.tags = (fields["tags"].flatMap { words($0, path: "tags") } ?? []).compactMap { parsedName($0, "tags") }
        check(ruleSet.problem, "tags")
        ruleSet.rules = fields["rules"].map { rules($0, path: "rules") } ?? []
        return Desired(name: name, value: ruleSet, source: source(lineOffset))
    }

    private mutating func deviceMapping(_ root: Node, _ lineOffset: Int) -> Desired<DeviceMappingName, DeviceMapping>? {
        let allowed = ["kind", "name", "state", "type", "description", "devices", "powerFencing", "replicatedVMs"]
        guard let fields = fields(of: root, path: "", allowed: allowed), let name: DeviceMappingName = requiredName(fields)
        else { return nil }
        if isAbsent(fields) { return Desired(name: name, value: nil, source: source(lineOffset)) }
        let nodes = fields["devices"].map { $0.sequence.map(Array.init) ?? [$0] } ?? []
        let syntax = "NODE:ADDRESS, such as n1:0000:01:00.0, n1:1-2.3 or n1:serial:TEXT"
        let entries = nodes.compactMap { value(["devices": $0], "devices", syntax) { DeviceEntry($0) } }
        let type = value(fields, "type", "pci or usb") { DeviceKind(rawValue: $0.lowercased()) }
        guard let kind = type ?? entries.first.flatMap({ DeviceKind(address: $0.address) }) else {
            if problems.isEmpty { note("devices", "is missing. List at least one device, or set type to pci or usb.", line: lines[""]) }
            return nil
        }
        var mapping = DeviceMapping(name: name, kind: kind, entries: entries)
        check(mapping.problem, "devices")
        mapping.description = text(fields, "description")
        check(mapping.problem, "description")
        mapping.needsPowerFencing = flag(fields, "powerFencing") == true ? true : nil
        mapping.allowsReplicatedVMs = flag(fields, "replicatedVMs") == true ? true : nil
        return Desired(name: name, value: mapping, source: source(lineOffset))
    }

    private mutating func backupPlan(_ root: Node, _ lineOffset: Int) -> Desired<BackupPlanName, BackupPlan>? {
        let allowed = [
            "kind", "name", "state", "repository", "vms", "tag", "at", "every", "timeZone", "keep", "appendOnly", "verify", "s3",
        ]
        guard let fields = fields(of: root, path: "", allowed: allowed), let name: BackupPlanName = requiredName(fields) else { return nil }
        if isAbsent(fields) { return Desired(name: name, value: nil, source: source(lineOffset)) }
        var plan = BackupPlan(name: name, repository: text(fields, "repository") ?? "")
        // The checks need a valid time zone. The actual one is read last.
        plan.timeZone = "UTC"
        check(plan.mistake, "repository")
        plan.s3 = fields["s3"].flatMap { s3Settings($0) }
        check(plan.mistake, "s3")
        plan.machines = fields["vms"].map { node in (words(node, path: "vms") ?? []).compactMap { parsedName($0, "vms") } }
        check(plan.mistake, "vms")
        let interval = value(fields, "every", "an interval such as 30min, 1h or 1d") { Quantity.duration($0, in: .minutes) }
        plan.intervalMinutes = interval == BackupPlan.minutesOfDay ? nil : interval
        check(plan.mistake, "every")
        plan.tag = text(fields, "tag").flatMap { parsedName($0, "tag") }
        plan.minute = value(fields, "at", "a time of day such as 01:30") { BackupPlan.minute(ofTime: $0) } ?? plan.minute
        plan.keep = value(fields, "keep", "a retention such as 7d,4w,12m") { BackupRetention($0.filter { $0 != " " }) } ?? plan.keep
        plan.isAppendOnly = flag(fields, "appendOnly") == true ? true : nil
        plan.isVerified = flag(fields, "verify") == false ? false : nil
        plan.timeZone = value(fields, "timeZone", "a name such as Europe/Berlin") { TimeZone(identifier: $0) == nil ? nil : $0 } ?? ""
        return Desired(name: name, value: plan, source: source(lineOffset))
    }

    private mutating func s3Settings(_ node: Node) -> S3Settings? {
        guard let fields = fields(of: node, path: "s3", allowed: ["region", "bucketLookup", "proxy"]) else { return nil }
        let lookup = value(fields, "bucketLookup", "auto, dns or path") { S3Settings.BucketLookup(rawValue: $0.lowercased()) }
        return S3Settings(region: text(fields, "region"), bucketLookup: lookup, proxy: text(fields, "proxy")).normalized ?? S3Settings()
    }

    // MARK: Values

    private func source(_ lineOffset: Int) -> DocumentSource { DocumentSource(file: fileName, lines: lines.mapValues { $0 + lineOffset }) }

    private mutating func isAbsent(_ fields: [String: Node]) -> Bool {
        value(fields, "state", "present or absent") { ["present": false, "absent": true][$0.lowercased()] } ?? false
    }

    private mutating func flag(_ fields: [String: Node], _ key: String) -> Bool? { fields[key].flatMap { boolean($0, path: key) } }

    private mutating func value<Value>(_ fields: [String: Node], _ key: String, _ allowed: String, _ parse: (String) -> Value?) -> Value? {
        guard let node = fields[key], let text = scalar(node, path: key) else { return nil }
        let value = parse(text)
        if value == nil { note(key, "\(quoted(text)) is not valid. Use \(allowed).", line: line(node)) }
        return value
    }

    private mutating func requiredName<Name: OperatorName>(_ fields: [String: Node]) -> Name? {
        if fields["name"] == nil { note("name", "is missing. Every document needs a name.", line: lines[""]) }
        return text(fields, "name").flatMap { parsedName($0, "name") }
    }

    private mutating func parsedName<Name: OperatorName>(_ text: String, _ field: String) -> Name? {
        do { return try Name(text) } catch {
            note(field, "\(quoted(text)) is not a valid \(error.noun): \(error.rule).", line: lines[field])
            return nil
        }
    }

    /// Attributes a new validation error of the object to the field that was read last.
    private mutating func check(_ mistake: String?, _ field: String) {
        if let mistake, !problems.contains(where: { $0.message == mistake }) { note(field, mistake, line: lines[field] ?? lines[""]) }
    }
}
