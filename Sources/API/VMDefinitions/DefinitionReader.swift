import ClusterModel
import Foundation
import Yams

/// Walks the nodes of one file along the documented form and notes every problem with its line.
///
/// It goes only where the form leads, three levels down, so the shape of hostile input cannot make it work.
package struct DefinitionReader {
    package let fileName: String
    package private(set) var problems: [DefinitionProblem] = []
    /// Where each field stands, by its path, so that breaches of ``DefinitionRules`` find their line.
    package private(set) var lines: [String: Int] = [:]
    /// Top-level fields that a definition may have in addition, because the caller reads them.
    package var additionalFields: [String] = []
    /// Enough for an operator to work on; hostile input must not turn into megabytes of messages.
    private static let maximumProblems = 100

    private let mayLackSizes: Bool

    init(fileName: String, mayLackSizes: Bool) {
        self.fileName = fileName
        self.mayLackSizes = mayLackSizes
    }

    var sortedProblems: [DefinitionProblem] {
        problems.enumerated().sorted { ($0.element.line ?? 0, $0.offset) < ($1.element.line ?? 0, $1.offset) }.map(\.element)
    }

    /// - Returns: nil, with at least one problem noted, unless the whole file is right.
    package mutating func definition(_ root: Node, newID: UUID) -> VMDefinition? {
        // Placeholders stand for unreadable values, so that the rules can still check the rest.
        var definition = VMDefinition(
            name: VMName(unchecked: "x"), id: newID, memoryMiB: DefinitionRules.memoryMiB.lowerBound, vcpus: 1,
            cpuModel: VMDefinitionFile.defaultCPUModel, machineType: VMDefinitionFile.defaultMachineType, firmware: .bios, disks: [],
            interfaces: [])
        guard let fields = read(VMSettings.vm, from: root, path: "", into: &definition, allowing: additionalFields) else { return nil }
        if let node = fields["firmware"] {
            if node.scalar == nil { definition.firmware = kernel(node) ?? .bios }
        } else if definition.guest == .windows || definition.secureBoot == true || definition.tpm == true {
            definition.firmware = .uefi
        }
        if fields["vnc"] == nil { definition.vnc = definition.guest == .windows }
        definition.disks = disks(fields)
        definition.interfaces = interfaces(fields, machine: definition.id)
        if let node = fields["cloudInit"] {
            var cloudInit = CloudInit()
            if read(VMSettings.cloudInit, from: node, path: "cloudInit", into: &cloudInit) != nil { definition.cloudInit = cloudInit }
        }
        // An unreadable image still has a drive, which `boot` can name.
        if definition.cdroms == nil, problems.contains(where: { $0.field.hasPrefix("cdrom") }) { definition.cdroms = [.init(image: nil)] }
        definition.boot = definition.boot?.map(definition.bootDevice)
        let unreadable = Set(problems.map(\.field))
        for problem in DefinitionRules.problems(in: definition, mayLackSizes: mayLackSizes) where !unreadable.contains(problem.field) {
            note(problem.field, problem.message, line: line(ofField: problem.field))
        }
        return problems.isEmpty ? definition : nil
    }

    static func isEmpty(_ node: Node) -> Bool {
        guard case .scalar(let scalar) = node, scalar.style == .plain || scalar.style == .any else { return false }
        return ["", "~", "null", "Null", "NULL"].contains(scalar.string)
    }

    // MARK: Settings

    /// Reads the settings of a table from a mapping, and applies the defaults of the omitted ones. The caller reads nested sections.
    ///
    /// - Returns: The fields of the mapping; nil if the node is not a mapping.
    private mutating func read<Root>(
        _ table: [Setting<Root>], from node: Node, path: String, into root: inout Root, allowing additional: [String] = []
    ) -> [String: Node]? {
        let settings = table.filter { $0.type != .state }
        guard let fields = fields(of: node, path: path, allowed: settings.map(\.info.key) + additional) else { return nil }
        for setting in settings where setting.type != .section {
            let field = path.isEmpty ? setting.info.key : "\(path).\(setting.info.key)"
            guard let node = fields[setting.key] else {
                if let advice = setting.requirement { note(field, "is missing. \(advice)", line: lines[path]) }
                if let value = setting.info.defaultValue { _ = setting.storage.assign(&root, [value]) }
                continue
            }
            guard let words = words(node, for: setting.info, path: field) else { continue }
            for (index, reason) in setting.storage.assign(&root, words) {
                let element = "\(field)[\(index)]"
                note(setting.isList && path.isEmpty ? element : field, "\(quoted(words[index])) \(reason)", line: line(ofField: element))
            }
        }
        return fields
    }

    private mutating func words(_ node: Node, for setting: SettingInfo, path: String) -> [String]? {
        switch setting.type {
        case .sshKeys: keys(node, path: path)
        case .script: userData(node, path: path).map { [$0] }
        case .yaml: network(node, path: path).map { [$0] }
        case _ where setting.key == "firmware" && node.scalar == nil: nil
        case _ where setting.key == "rules":
            node.sequence?.isEmpty == true ? nil : rules(node, path: path).map(\.description)
        case _ where setting.isList && node.scalar == nil: words(node, path: path)
        default: scalar(node, path: path).map(setting.words)
        }
    }

    private mutating func kernel(_ node: Node) -> Firmware? {
        let advice = VMSettings.firmwareAdvice
        guard let fields = fields(of: node, path: "firmware", allowed: ["kernel", "initrd", "commandLine"], otherwise: advice)
        else { return nil }
        if fields["kernel"] == nil { note("firmware.kernel", "is missing. \(advice)", line: line(node)) }
        guard let kernel = text(fields, "kernel", in: "firmware") else { return nil }
        return .kernel(
            path: kernel, initrd: text(fields, "initrd", in: "firmware"),
            commandLine: text(fields, "commandLine", in: "firmware", mayBeEmpty: true) ?? "")
    }

    private mutating func disks(_ fields: [String: Node]) -> [VMDisk] {
        list(fields, "disks", maximum: DefinitionRules.maximumDisks, noun: "disks").map { index, node in
            var disk = VMDisk(name: "unreadable-\(index)", byteCount: 0)
            if read(VMSettings.disk, from: node, path: "disks[\(index)]", into: &disk) == nil { disk.byteCount = 1 << 20 }
            return disk
        }
    }

    private mutating func interfaces(_ fields: [String: Node], machine: UUID) -> [VMInterface] {
        list(fields, "networks", maximum: DefinitionRules.maximumInterfaces, noun: "network adapters").map { index, node in
            let (path, placeholder) = ("networks[\(index)]", "unreadable-\(index)")
            var adapter = VMInterface(name: placeholder, mac: .derived(machine: machine, adapter: placeholder), bridge: "br0")
            guard let fields = read(VMSettings.adapter, from: node, path: path, into: &adapter) else { return adapter }
            if fields["mac"] == nil { adapter.mac = .derived(machine: machine, adapter: adapter.name) }
            if fields["bridge"] == nil, adapter.network != nil { adapter.bridge = "" }
            if fields["bridge"] == nil, fields["network"] == nil {
                note(path + ".bridge", "is missing. Specify the bridge or the network to connect the adapter to.", line: lines[path])
            }
            return adapter
        }
    }

    // MARK: Values

    /// A value, or a list of values.
    package mutating func words(_ node: Node, path: String) -> [String]? {
        guard case .sequence(let sequence) = node else { return scalar(node, path: path).map { [$0] } }
        refuseAnchor(node, path: path)
        guard sequence.count <= DefinitionRules.maximumFeatures else {
            note(path, "has \(sequence.count) entries, which is more than a VM supports.", line: line(node))
            return nil
        }
        for (index, element) in sequence.enumerated() { lines["\(path)[\(index)]"] = line(element) }
        let words = sequence.enumerated().compactMap { scalar($1, path: "\(path)[\($0)]") }
        return words.isEmpty ? nil : words
    }

    package mutating func boolean(_ node: Node, path: String) -> Bool? {
        guard let text = scalar(node, path: path) else { return nil }
        let format = ValueFormat.boolean
        if format.parse(text) == nil { note(path, "\(quoted(text)) \(format.reason)", line: line(node)) }
        return format.parse(text)
    }

    package mutating func text(_ fields: [String: Node], _ key: String, in path: String = "", mayBeEmpty: Bool = false) -> String? {
        fields[key].flatMap { scalar($0, path: path.isEmpty ? key : "\(path).\(key)", mayBeEmpty: mayBeEmpty) }
    }

    // MARK: Nodes

    package mutating func scalar(_ node: Node, path: String, mayBeEmpty: Bool = false) -> String? {
        refuseAnchor(node, path: path)
        guard case .scalar(let scalar) = node else {
            note(path, "must be a single value, not a list or a mapping.", line: line(node))
            return nil
        }
        if Self.isEmpty(node), !mayBeEmpty {
            note(path, "is empty. Specify a value or omit the field.", line: line(node))
            return nil
        }
        return Self.isEmpty(node) ? "" : scalar.string
    }

    package mutating func fields(of node: Node, path: String, allowed: [String], otherwise: String? = nil) -> [String: Node]? {
        lines[path] = line(node)
        refuseAnchor(node, path: path)
        guard case .mapping(let mapping) = node else {
            note(path, otherwise ?? "must be a mapping. Valid fields: \(allowed.joined(separator: ", ")).", line: line(node))
            return nil
        }
        var fields: [String: Node] = [:]
        for (key, value) in mapping {
            guard case .scalar(let scalar) = key, let name = allowed.first(where: { $0.lowercased() == scalar.string.lowercased() }) else {
                let shown = key.scalar.map { quoted($0.string) } ?? "a key that is not a string"
                // The list is long, so only the first problems repeat it.
                let list = problems.count < 10 ? " Valid fields: \(allowed.joined(separator: ", "))." : ""
                note(path, "\(shown) is not a known field.\(list)", line: line(key))
                continue
            }
            if fields[name] != nil {
                note(path, "\(quoted(scalar.string)) duplicates the field \(name). Specify it only once.", line: line(key))
            }
            fields[name] = value
            lines[path.isEmpty ? name : "\(path).\(name)"] = line(key)
        }
        return fields
    }

    private mutating func list(_ fields: [String: Node], _ key: String, maximum: Int, noun: String) -> [(Int, Node)] {
        guard let node = fields[key] else { return [] }
        refuseAnchor(node, path: key)
        guard case .sequence(let sequence) = node else {
            note(key, "must be a list. Write [] for none, or one entry per line, each starting with a hyphen.", line: line(node))
            return []
        }
        if sequence.count > maximum {
            note(key, "\(sequence.count) \(noun) exceed the limit of \(maximum) per VM.", line: lines[key])
        }
        return Array(sequence.prefix(maximum).enumerated()).map { ($0.offset, $0.element) }
    }

    /// Anchors exist only to be repeated by aliases; a definition in which lines stand for other lines is hard to review.
    mutating func refuseAnchor(_ node: Node, path: String) {
        if node.anchor != nil {
            note(path, "uses a YAML anchor or alias, which is not supported. Write the value in full.", line: line(node))
        }
    }

    package mutating func note(_ field: String, _ message: String, line: Int?) {
        guard problems.count < Self.maximumProblems else { return }
        problems.append(DefinitionProblem(fileName: fileName, line: line ?? 1, field: field, message: message))
    }

    package func line(_ node: Node) -> Int { max(1, node.mark?.line ?? 1) }

    /// The line of a field, else of the list or group it would stand in.
    private func line(ofField path: String) -> Int? {
        var path = path[...]
        while !path.isEmpty {
            if let line = lines[String(path)] { return line }
            path = path.lastIndex { $0 == "." || $0 == "[" }.map { path[..<$0] } ?? ""
        }
        return lines[""]
    }
}
