import ClusterModel
import Foundation
import Testing
import VMDefinitions

/// The problems found in a text, as the operator reads them.
private func problems(_ text: String) -> [String] {
    do throws(DefinitionErrors) {
        _ = try VMDefinitionFile.parse(text, fileName: "m.yaml")
        return []
    } catch {
        return error.problems.map(\.description)
    }
}

@Suite("What a wrong definition is told")
struct DefinitionProblemTests {
    @Test(
        "One wrong field, one precise sentence",
        arguments: [
            ("memory: 8 MiB", "2: memory: 8 MiB of memory is out of range. Use 16 MiB to 4 TiB."),
            ("memory: 999999999 TiB", "2: memory: 1048575998951424 MiB of memory is out of range. Use 16 MiB to 4 TiB."),
            ("memory:", "2: memory: is empty. Specify a value or omit the field."),
            ("memory: [1]", "2: memory: must be a single value, not a list or a mapping."),
            ("memory: 1 GiB\nvcpus: 241", "3: vcpus: 241 vCPUs is out of range. Use 1 to 240."),
            ("memory: 1 GiB\nvcpus: 0", "3: vcpus: 0 vCPUs is out of range. Use 1 to 240."),
            ("memory: 1 GiB\nvcpus: two", "3: vcpus: \"two\" is not a valid number of vCPUs. Use 1 to 240."),
            (
                "memory: 1 GiB\nvcpus: 99999999999999999999",
                "3: vcpus: \"99999999999999999999\" is not a valid number of vCPUs. Use 1 to 240."
            ),
            (
                "memory: 1 GiB\nmachine: q35",
                "3: machine: \"q35\" is an alias that depends on the QEMU version, so the virtual hardware could differ between nodes. "
                    + "Use a versioned type from `qemu-system-x86_64 -machine help`, such as pc-q35-7.2 or pc-i440fx-7.2."
            ),
            (
                "memory: 1 GiB\nmachine: pc-q35-7.2,accel=kvm",
                "3: machine: \"pc-q35-7.2,accel=kvm\" is not a valid machine type. "
                    + "Use a versioned type from `qemu-system-x86_64 -machine help`, such as pc-q35-7.2 or pc-i440fx-7.2."
            ),
            (
                "memory: 1 GiB\ncpu: host",
                "3: cpu: \"host\" depends on the host CPU, so the VM could not migrate to another host. "
                    + "Use a model from `qemu-system-x86_64 -cpu help` such as Nehalem, a level such as x86-64-v3, or best."
            ),
            (
                "memory: 1 GiB\ncpu: Nehalem,+vmx",
                "3: cpu: \"Nehalem,+vmx\" is not a valid CPU model. Specify CPU features in cpuFeatures. "
                    + "Use a model from `qemu-system-x86_64 -cpu help` such as Nehalem, a level such as x86-64-v3, or best."
            ),
            ("memory: 1 GiB\nclock: gmt", "3: clock: \"gmt\" is not a valid clock setting. Use utc or local."),
            ("memory: 1 GiB\nboot: a", "3: boot[0]: \"a\" is not a boot device of the VM. Available devices: none."),
            (
                "memory: 1 GiB\ncdrom: empty\nboot:\n  - cdrom\n  - a",
                "6: boot[1]: \"a\" is not a boot device of the VM. Available devices: cdrom."
            ),
            ("memory: 1 GiB\nvnc: maybe", "3: vnc: \"maybe\" is neither true nor false."),
            ("memory: 1 GiB\nMemory: 2 GiB", "3: \"Memory\" duplicates the field memory. Specify it only once."),
            ("memory: 1 GiB\nonCrash: panic", "3: onCrash: \"panic\" is not a valid policy. Use restart or stop."),
            ("memory: 1 GiB\nuuid: 12", "3: uuid: \"12\" is not a valid UUID. Use the format 2c1f7a90-0000-4000-8000-000000000001."),
            (
                "memory: 1 GiB\ncolour: red",
                "3: \"colour\" is not a known field. Valid fields: "
                    + VMSettings.table.vm.map(\.key).filter { !["displayName", "hotAdded"].contains($0) }.joined(separator: ", ") + "."
            ),
            (
                "memory: 1 GiB\nfirmware: efi",
                "3: firmware: \"efi\" is not a valid firmware type. Use bios, uefi, or { kernel: PATH, initrd: PATH, commandLine: TEXT }."
            ),
            (
                "memory: 1 GiB\nfirmware:\n  kernel: vmlinuz",
                "4: firmware.kernel: \"vmlinuz\" is not an absolute path. The path must start with / and exist on every node."
            ),
            (
                "memory: 1 GiB\nfirmware:\n  kernel: /k\n  commandLine: \"a\\nb\"",
                "5: firmware.commandLine: contains a control character. Use one line of printable text."
            ),
            (
                "memory: 1 GiB\ndisks: {}",
                "3: disks: must be a list. Write [] for none, or one entry per line, each starting with a hyphen."
            ),
            (
                "memory: 1 GiB\ndisks:\n  - name: Disk_1\n    size: 1 GiB",
                "4: disks[0].name: \"Disk_1\" is not a valid disk name. Use 1 to 20 lowercase letters, digits and hyphens, "
                    + "starting and ending with a letter or digit."
            ),
            (
                "memory: 1 GiB\ndisks:\n  - {name: a, size: 1 GiB}\n  - {name: a, size: 1 GiB}",
                "5: disks[1].name: \"a\" is the name of two disks. Give each disk a unique name."
            ),
            (
                "memory: 1 GiB\ndisks:\n  - {name: a, size: 65 TiB}",
                "4: disks[0].size: 71468255805440 bytes is not a valid size. Use whole MiB from 1 MiB to 64 TiB."
            ),
            (
                "memory: 1 GiB\ndisks:\n  - {name: a, size: 999999999 TiB}",
                "4: disks[0].size: 18446744073709551615 bytes is not a valid size. Use whole MiB from 1 MiB to 64 TiB."
            ),
            (
                "memory: 1 GiB\nnetworks:\n  - {name: lan, bridge: \"br0,script=/bin/sh\"}",
                "4: networks[0].bridge: \"br0,script=/bin/sh\" is not a valid bridge name. Use 1 to 15 letters, digits, hyphens, "
                    + "dots and underscores, starting with a letter or digit."
            ),
            (
                "memory: 1 GiB\nnetworks:\n  - name: lan\n    mac: 01:00:5e:00:00:01\n    bridge: br0",
                "5: networks[0].mac: \"01:00:5e:00:00:01\" is not a unicast MAC address. "
                    + "Use the format 52:54:00:12:34:56, or omit the field."
            ),
            (
                "memory: 1 GiB\nnetworks:\n  - {name: lan}",
                "4: networks[0].bridge: is missing. Specify the bridge or the network to connect the adapter to."
            ),
        ])
    func oneProblem(body: String, expected: String) {
        #expect(problems("name: web1\n" + body) == ["m.yaml:" + expected])
    }

    @Test("An invalid size names the valid forms", arguments: ["1.1 GB", "512", "-1 GiB", "99999999999999999999 GiB"])
    func size(text: String) {
        let advice = "Use a multiple of 1 MiB with its unit, such as 512 MiB or 1.5 GiB."
        #expect(problems("name: web1\nmemory: \(text)") == ["m.yaml:2: memory: \"\(text)\" is not a valid size. \(advice)"])
    }

    /// Copied from a web page, or typed with Alt and the space bar.
    @Test(
        "An invisible character is named where it stands",
        arguments: [
            ("name: a\nmemory: 64\u{a0}MiB", 2, "no-break space (U+00A0)"),
            ("name: a\nmemory: \u{200b}64 MiB", 2, "zero width space (U+200B)"),
            ("name: a\nmemory:\u{a0}64 MiB", 2, "no-break space (U+00A0)"), ("name: a\u{ad}\nmemory: 64 MiB", 1, "soft hyphen (U+00AD)"),
            ("name: a\n\u{a0}memory: 64 MiB", 2, "no-break space (U+00A0)"),
            ("name: a\nmemory: 64 MiB\ndisks:\n  - name: d\n\u{a0}\u{a0}\u{a0}\u{a0}size: 1 GiB", 5, "no-break space (U+00A0)"),
            ("name: a\nmemory: 64 MiB\nvcpus: 2\u{202f}", 3, "narrow no-break space (U+202F)"),
        ])
    func invisible(text: String, line: Int, character: String) {
        let found = problems(text)
        #expect(found.contains { $0.contains("The line contains an invisible character: \(character).") }, "\(found)")
        // YAML itself may stumble over it only at the end of what it takes for one value.
        #expect(found.contains { $0.hasPrefix("m.yaml:\(line): ") || $0.hasPrefix("m.yaml:\(line + 1): ") }, "\(found)")
        #expect(!found.joined().unicodeScalars.contains { $0 == "\u{a0}" || $0 == "\u{200b}" })
    }

    @Test("A tab that indents is told") func tab() {
        #expect(
            problems("name: a\nmemory: 64 MiB\ndisks:\n\t- name: d") == [
                "m.yaml:4: invalid YAML: found character that cannot start any token. "
                    + "The line is indented with a tab. Indent with spaces."
            ])
    }

    @Test("All problems come at once, in the order of the file")
    func allProblems() {
        let found = problems(
            """
            name: Web/1
            memory: lots
            vcpus: 1000
            disks:
              - size: 3 cups
            networks:
              - {name: lan, mac: nonsense, bridge: br0}
              - {name: lan, bridge: /dev}
            """)
        #expect(
            found.map { $0.split(separator: ": ").prefix(2).joined(separator: ": ") } == [
                "m.yaml:1: name", "m.yaml:2: memory", "m.yaml:3: vcpus", "m.yaml:5: disks[0].name", "m.yaml:5: disks[0].size",
                "m.yaml:7: networks[0].mac", "m.yaml:8: networks[1].name", "m.yaml:8: networks[1].bridge",
            ])
    }

    @Test("A VM name does not limit the names of its disks, and the name of the UEFI variables is reserved")
    func extentNames() {
        let name = String(repeating: "n", count: 63)
        #expect(problems("name: \(name)\nmemory: 1 GiB\nfirmware: uefi\ndisks: [{name: data, size: 1 GiB}]").isEmpty)
        #expect(problems("name: n\nmemory: 1 GiB\nfirmware: uefi\ndisks: [{name: uefi-variables, size: 1 GiB}]").count == 1)
    }

    @Test("Too many disks or adapters are refused by number")
    func tooMany() {
        let disks = (0..<17).map { "{name: d\($0), size: 1 MiB}" }.joined(separator: ", ")
        #expect(problems("name: n\nmemory: 1 GiB\ndisks: [\(disks)]") == ["m.yaml:3: disks: 17 disks exceed the limit of 16 per VM."])
        let adapters = (0..<9).map { "{name: n\($0), bridge: br0}" }.joined(separator: ", ")
        #expect(
            problems("name: n\nmemory: 1 GiB\nnetworks: [\(adapters)]")
                == ["m.yaml:3: networks: 9 network adapters exceed the limit of 8 per VM."])
    }

    @Test("A definition that did not come from a file is held to the same rules")
    func withoutFile() throws {
        var definition = try VMDefinitionFile.parse("name: a\nmemory: 1 GiB\ndisks: [{name: d, size: 1 MiB}]", fileName: "a")
        definition.memoryMiB = .min
        definition.disks[0].byteCount = 1_000
        definition.cpuModel = "max"
        #expect(DefinitionRules.problems(in: definition).map(\.field) == ["memory", "cpu", "disks[0].size"])
        #expect(throws: DefinitionErrors.self) { try DefinitionRules.check(definition) }
    }
}
