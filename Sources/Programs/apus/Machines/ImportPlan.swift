import ClusterModel
import VMDefinitions
import VMImport
import ValidationReport

/// What an import would make, for people who decide about it.
struct ImportPlan {
    let machine: ImportedMachine
    /// Where it comes from.
    let path: String

    /// - Parameter width: Of the terminal, in columns.
    func text(width: Int) -> String {
        let definition = machine.definition
        let firmware =
            switch definition.firmware {
            case .bios: "BIOS"
            case .uefi: "UEFI" + definition.securitySuffix
            case .kernel(let path, _, _): "kernel \(path)"
            }
        var pairs: [(String, String?)] = [
            ("VM", definition.name.rawValue), ("From", path), ("Memory", DynamicMemoryText.range(of: definition)),
            ("vCPUs", "\(definition.vcpus), \(definition.cpuModel)"), ("Firmware", firmware),
            ("Encryption", definition.isEncrypted == true ? "LUKS" : nil),
        ]
        for disk in definition.disks {
            let size = disk.byteCount > 0 ? Units.bytes(disk.byteCount) + ", " : ""
            let image = machine.images[disk.name] ?? (machine.missingImages[disk.name] == nil ? "empty" : "image missing")
            pairs.append(("Disk \(disk.name)", size + (disk.isThin == true ? "thin, " : "") + image))
        }
        for interface in definition.interfaces { pairs.append(("Interface \(interface.name)", "\(interface.mac) on \(interface.link)")) }
        let order = definition.boot ?? definition.disks.map(\.name)
        if order.count > 1 { pairs.append(("Boot order", order.joined(separator: ", "))) }
        func section(_ title: String, _ messages: [String]) -> String {
            let list = messages.map { "\n- " + Self.visible($0) }.joined()
            return list.isEmpty ? "" : "\n\n\(title):" + Paragraphs.wrapped(list, to: width)
        }
        let titles: [(ImportOutcome, String)] = [
            (.guessed, "Guessed"), (.changed, "Changed"), (.dropped, "Dropped"), (.ignored, "No effect on the guest"),
        ]
        let findings = titles.map { outcome, title in section(title, machine.findings.filter { $0.outcome == outcome }.map(\.message)) }
        return Table.list(pairs) + section("Hardware", machine.hardware) + findings.joined()
    }

    /// The definition, with what else there is to know in comments: a file for `apus vm create`.
    var definition: String {
        let images = machine.definition.disks.compactMap { disk in
            machine.images[disk.name].map { " --image " + shellWord("\(disk.name)=\($0)") }
        }
        let missing = machine.missingImages.sorted { $0.key < $1.key }.map { "Disk \($0): \($1)" }
        let notes = machine.hardware + machine.leftOut
        let comments = ["From \(path). Create it with: apus vm create FILE\(images.joined())"] + missing + notes
        return comments.map { "# " + Self.visible($0) + "\n" }.joined() + VMDefinitionFile.yaml(of: machine.definition)
    }

    /// Why nothing is created yet.
    var missing: String {
        let lines = machine.missingImages.sorted { $0.key < $1.key }.map { "\n  \($0): " + Self.visible($1) }
        return "Nothing was created, because disk images are missing." + lines.joined()
    }

    /// One line, in which what comes from a file can neither move the cursor nor begin another line.
    static func visible(_ text: String) -> String { visibleText(text.split(whereSeparator: \.isNewline).joined(separator: " ")) }
}
