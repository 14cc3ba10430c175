import ClusterModel
import Foundation
import SeededRandom
import TestSupport
import Testing
import VMDefinitions

@Suite("The table of VM settings")
struct SettingsTableTests {
    private static let table = VMSettings.table
    /// The form in which exports and backups have a definition.
    private static let text = """
        name: web
        uuid: 2c1f7a90-0000-4000-8000-000000000001
        description: "Shop"
        tags: [shop, web]
        memory: 1536 MiB
        vcpus: 2
        cpu: Nehalem
        machine: pc-q35-7.2
        guest: windows
        firmware: uefi
        disks:
          - name: root
            size: 1 GiB
            thin: true
            bandwidth: 50 MiB/s
        cdrom: [empty]
        networks:
          - name: lan
            mac: "52:54:00:00:00:01"
            network: office
            vlans: [20, 30-39]
            macFilter: false
            addresses: ["192.0.2.10"]
        vnc: false
        onCrash: restart
        backupFreeze: false
        cloudInit:
          user: ops
          userData: |
            #cloud-config

        """
    /// Each setting that is not a choice must accept one of these values.
    private static let values = "yes no 4 500 512MiB 4GiB 50MiB/s 2Gbit/s aes,pcid root,pxe 192.0.2.0/24 pc-q35-8.0 null a:#\"b".split(
        separator: " ")

    @Test("Every stored property has an entry")
    func coverage() throws {
        let vm = try VMDefinitionFile.parse(Self.text, fileName: "a")
        let sections: [(Any, [SettingInfo])] = [
            (vm, Self.table.vm), (vm.disks[0], Self.table.disk), (vm.interfaces[0], Self.table.adapter),
            (CloudInit(), Self.table.cloudInit),
        ]
        for (value, settings) in sections {
            #expect(Mirror(reflecting: value).children.compactMap(\.label).sorted() == settings.map(\.property).sorted())
        }
        #expect(VMDefinitionFile.yaml(of: vm) == Self.text)
    }

    @Test("Each setting changes its property, and any sequence of settings survives a file", arguments: UInt64(0)..<8)
    func sequences(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let sample = try VMDefinitionFile.parse(Self.text, fileName: "a")
        // Fault tolerance excludes a thin disk, and the TPM of a Windows guest.
        let plainText = Self.text.replacing("thin: true", with: "thin: false").replacing("guest: windows\n", with: "")
        let plain = try VMDefinitionFile.parse(plainText, fileName: "a")
        let all = Self.table.vm.map { ($0, "") } + Self.table.disk.map { ($0, ".root") } + Self.table.adapter.map { ($0, ".lan") }
        var combined = seed.isMultiple(of: 2) ? sample : plain
        for (setting, suffix) in all.filter(\.0.isSettable).shuffled(using: &random) {
            let base = setting.key == "faultTolerance" ? plain : sample
            func change(_ definition: VMDefinition, _ value: String) -> VMDefinition? {
                let changed = try? VMDefinitionFile.change(definition, setting.key + suffix, to: value)
                return changed.flatMap { DefinitionRules.problems(in: $0).isEmpty ? $0 : nil }
            }
            func property(of vm: VMDefinition) -> String {
                let owner: Any = suffix.isEmpty ? vm : suffix == ".root" ? vm.disks[0] as Any : vm.interfaces[0]
                return Mirror(reflecting: owner).children.filter { $0.label == setting.property }.map { "\($0.value)" }.joined()
            }
            let words = setting.type == .choice ? setting.syntax.split(separator: "|") : Self.values
            let candidates = (words.map(String.init) + [setting.removalWord ?? ""]).shuffled(using: &random)
            let value = try #require(candidates.first { change(base, $0) ?? base != base }, "no value changes \(setting.key)")
            let changed = try #require(change(base, value))
            let comment = Comment(rawValue: "\(setting.key)=\(value)")
            #expect(property(of: changed) != property(of: base) && change(changed, value) == changed, comment)
            #expect(property(of: changed) == "nil" || changed.level >= setting.level, comment)
            // An explicit value can equal a default that depends on other settings.
            #expect(!changed.differences(from: base).isEmpty || setting.defaultNote != nil, comment)
            combined = change(combined, value) ?? combined
            #expect(try VMDefinitionFile.parse(VMDefinitionFile.yaml(of: combined), fileName: "b") == combined, comment)
        }
    }

    @Test("The tables in the manual match the settings")
    func manual() throws {
        let sections = [("VM", Self.table.vm), ("Disk", Self.table.disk), ("Network adapter", Self.table.adapter)]
        let tables = (sections + [("cloud-init", Self.table.cloudInit)]).map { title, settings in
            "### \(title) fields\n| Field | Value | Default | Change applies | Description |\n|---|---|---|---|---|\n"
                + settings.filter { $0.type != .state }.map(row).joined()
        }
        let page = Checkout.url("Docs/vm-definitions.md")
        try expectGenerated(
            tables.joined(separator: "\n"), in: page, between: "<!-- begin: VM settings -->\n", and: "<!-- end: VM settings -->")
    }

    private func row(_ setting: SettingInfo) -> String {
        let words = setting.syntax.split(separator: "|").map { "`\($0)`" }.joined(separator: ", ")
        let value = setting.type == .section ? setting.syntax : (setting.isList ? "list of " : "") + words
        let defaults = [setting.defaultValue.map { "`\($0)`" }, setting.defaultNote].compactMap(\.self).joined(separator: "; ")
        let applies = "\(setting.applies)".replacing(/[A-Z]/) { " " + $0.output.lowercased() }
        let cells = [
            "`\(setting.key)`", value, defaults.isEmpty ? (setting.removalWord == nil ? "required" : "none") : defaults,
            applies, setting.description,
        ]
        return "| \(cells.joined(separator: " | ")) |\n"
    }
}
