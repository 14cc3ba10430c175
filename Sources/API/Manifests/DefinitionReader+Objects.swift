import ApplyRules
import ClusterAPI
import ClusterModel
import Foundation
import VMDefinitions
import Yams

/// The content of one document.
enum ManifestObject {
    case vm(DesiredVM)
    case other(DesiredObject)
}

/// Reads the documents of configuration files. The result is valid only if the reader has no problems.
extension DefinitionReader {
    mutating func object(_ root: Node, lineOffset: Int, id: (VMName) -> UUID) -> ManifestObject? {
        guard case .mapping(let mapping) = root else {
            note("", "a document must be a mapping with at least a name. Separate documents with a line that has ---.", line: line(root))
            return nil
        }
        let top = Dictionary(mapping.map { ($0.key.scalar?.string.lowercased() ?? "", $0.value) }) { first, _ in first }
        let names = ConfigurationKind.allCases.map(\.rawValue)
        let kinds = names.dropLast().joined(separator: ", ") + " or " + names.suffix(1).joined()
        let kind = value(top, "kind", kinds) { ConfigurationKind(rawValue: $0.lowercased()) }
        guard problems.isEmpty else { return nil }
        guard let type = kind?.objectType else { return vm(root, top, lineOffset, id).map(ManifestObject.vm) }
        return object(of: type, root, lineOffset).map(ManifestObject.other)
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
            // The reader reports an invalid name.
            let text = top["name"]?.scalar?.string ?? ""
            definition = self.definition(root, newID: id((try? VMName(text)) ?? VMName(unchecked: text)))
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

    // MARK: Other objects

    private mutating func object<Object: ConfigurationObject>(of type: Object.Type, _ root: Node, _ lineOffset: Int) -> DesiredObject? {
        let declared = Object.fields
        guard let fields = fields(of: root, path: "", allowed: ["kind", "name", "state"] + declared.map(\.key)),
            let name: Object.Name = requiredName(fields)
        else { return nil }
        var object: Object?
        if !isAbsent(fields) {
            var value = Object(defaultsFor: name)
            let document = DocumentFields(fields, readBy: .init(self))
            for field in declared {
                field.read(&value, document)
                // A new error belongs to the field that was read last.
                if let problem = value.problem { document.reject(field.key, problem) }
            }
            (self, object) = (document.shared.reader, value)
        }
        return DesiredObject(kind: Object.configurationKind, name: name.rawValue, value: object, source: source(lineOffset))
    }

    // MARK: Values

    private func source(_ lineOffset: Int) -> DocumentSource { DocumentSource(file: fileName, lines: lines.mapValues { $0 + lineOffset }) }

    private mutating func isAbsent(_ fields: [String: Node]) -> Bool {
        value(fields, "state", "present or absent") { ["present": false, "absent": true][$0.lowercased()] } ?? false
    }

    fileprivate mutating func value<Value>(
        _ fields: [String: Node], _ key: String, _ allowed: String, _ parse: (String) -> Value?
    ) -> Value? {
        guard let node = fields[key], let text = scalar(node, path: key) else { return nil }
        let value = parse(text)
        if value == nil { note(key, "\(quoted(text)) is not valid. Use \(allowed).", line: line(node)) }
        return value
    }

    private mutating func requiredName<Name: OperatorName>(_ fields: [String: Node]) -> Name? {
        if fields["name"] == nil { note("name", "is missing. Every document needs a name.", line: lines[""]) }
        return text(fields, "name").flatMap { parsedName($0, "name") }
    }

    fileprivate mutating func parsedName<Name: OperatorName>(_ text: String, _ field: String) -> Name? {
        do { return try Name(text) } catch {
            note(field, "\(quoted(text)) is not a valid \(error.noun): \(error.rule).", line: lines[field])
            return nil
        }
    }
}

/// Gives the field declarations of an object access to its document.
private struct DocumentFields: FieldReader {
    /// Nested mappings record their errors in the same reader.
    final class Shared {
        var reader: DefinitionReader
        init(_ reader: DefinitionReader) { self.reader = reader }
    }

    private let nodes: [String: Node]
    let shared: Shared

    init(_ nodes: [String: Node], readBy shared: Shared) { (self.nodes, self.shared) = (nodes, shared) }

    var isValid: Bool { shared.reader.problems.isEmpty }
    func has(_ key: String) -> Bool { nodes[key] != nil }
    func text(_ key: String) -> String? { shared.reader.text(nodes, key) }
    func flag(_ key: String) -> Bool? { nodes[key].flatMap { shared.reader.boolean($0, path: key) } }
    func rules(_ key: String) -> [FirewallRule] { nodes[key].map { shared.reader.rules($0, path: key) } ?? [] }
    func name<Name: OperatorName>(_ key: String) -> Name? { text(key).flatMap { shared.reader.parsedName($0, key) } }

    func names<Name: OperatorName>(_ key: String) -> [Name]? {
        guard let node = nodes[key] else { return nil }
        let words = shared.reader.words(node, path: key) ?? []
        return words.compactMap { word -> Name? in shared.reader.parsedName(word, key) }
    }

    func value<Value>(_ key: String, _ allowed: String, _ parse: (String) -> Value?) -> Value? {
        shared.reader.value(nodes, key, allowed, parse)
    }

    func values<Value>(_ key: String, _ allowed: String, _ parse: (String) -> Value?) -> [Value] {
        let elements = nodes[key].map { $0.sequence.map(Array.init) ?? [$0] } ?? []
        return elements.compactMap { shared.reader.value([key: $0], key, allowed, parse) }
    }

    func mapping(_ key: String, allowed: [String]) -> (any FieldReader)? {
        guard let node = nodes[key], let nested = shared.reader.fields(of: node, path: key, allowed: allowed) else { return nil }
        return DocumentFields(nested, readBy: shared)
    }

    func reject(_ key: String, _ message: String) {
        guard !shared.reader.problems.contains(where: { $0.message == message }) else { return }
        let line = shared.reader.lines[key] ?? shared.reader.lines[""]
        shared.reader.note(key, message, line: line)
    }
}
