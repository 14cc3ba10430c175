import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient
import VMDefinitions

struct VMCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "vm", abstract: "Virtual machines: create, run and move them.",
        discussion: """
            EXAMPLES
              apus vm create web.yaml --image debian-12.raw
              apus vm start web
              apus vm list
              apus vm console web
              apus vm migrate web --to n2
            """,
        subcommands: [
            List.self, Show.self, CreateMachine.self, ImportMachine.self, Start.self, Stop.self, MachineConsole.self, MachineScreen.self,
            SetMachine.self, EditMachine.self,
            RenameMachine.self, CloneMachine.self, BackUpMachine.self, MoveDisks.self, SnapshotCommand.self, MigrateMachine.self,
            Delete.self,
            RestoreMachine.self,
        ])

    struct List: RemoteCommand {
        static let configuration = CommandConfiguration(
            abstract: "Every machine of the cluster.",
            discussion: """
                EXAMPLES
                  apus vm list
                  apus vm list --tag shop
                  apus vm list --secure-boot-keys old
                  apus vm list --deleted       machines that can be had back with `apus vm restore`
                  apus vm list --json | jq -r '.[] | select(.owner == "n1") | .machine.definition.name'
                """)
        @Flag(help: "Show deleted machines whose disks are still there.") var deleted = false
        @Option(help: "Only machines with this tag; given several times, with each of them.", transform: MachineTag.parse)
        var tag: [MachineTag] = []
        /// What the firmware of a machine with Secure Boot trusts.
        enum KeyAge: String, ExpressibleByArgument, CaseIterable { case old, new }
        @Option(help: "Only machines with Secure Boot whose firmware refuses (old) or starts (new) what Microsoft signs since 2026.")
        var secureBootKeys: KeyAge?
        @OptionGroup var connection: ConnectionOptions

        func validate() throws {
            if deleted, !tag.isEmpty || secureBootKeys != nil {
                throw ValidationError("--deleted shows all deleted machines; leave --tag and --secure-boot-keys out.")
            }
        }

        func run(asking client: NodeClient) async throws {
            if deleted {
                let machines = try await client.deletedMachines()
                return try show(machines) { RestoreMachine.text(machines) }
            }
            let machines = try await client.machines().filter { status in
                let definition = status.machine.definition
                return Set(definition.tags ?? []).isSuperset(of: tag)
                    && (secureBootKeys.map { definition.isTrusted && definition.hasOldKeys == ($0 == .old) } ?? true)
            }
            try show(machines) {
                machines.isEmpty && (!tag.isEmpty || secureBootKeys != nil) ? "No machine has this." : Self.text(machines)
            }
        }

        static func text(_ machines: [VMStatus]) -> String {
            var table = Table("NAME", "STATE", "NODE", ">MEMORY", ">VCPUS", ">DISKS", "TAGS", "NOTE")
            for status in machines {
                let definition = status.machine.definition
                table.add(
                    status.machine.name.rawValue, status.state.rawValue, status.owner?.rawValue,
                    Units.mebibytes(definition.memoryMiB), String(definition.vcpus),
                    Units.bytes(definition.disks.reduce(0) { $0.addingReportingOverflow($1.byteCount).partialValue }), tags(of: definition),
                    status.note)
            }
            return table.text(none: "There are no machines. Make one with: apus vm create FILE")
        }

        static func tags(of definition: VMDefinition) -> String? { definition.tags?.map(\.rawValue).joined(separator: ",") }
    }

    struct Show: RemoteCommand {
        static let configuration = CommandConfiguration(
            abstract: "All about one machine.",
            discussion: """
                EXAMPLE
                  apus vm show web
                """)
        @Argument(help: "The machine.", completion: Completions.machines, transform: VMName.parse) var name: VMName
        @OptionGroup var connection: ConnectionOptions

        func run(asking client: NodeClient) async throws {
            let status = try await client.machine(name)
            try show(status) { Self.text(status) }
        }

        static func text(_ status: VMStatus) -> String {
            let definition = status.machine.definition
            var pairs: [(String, String?)] = [
                ("Name", definition.name.rawValue),
                ("Description", definition.description?.trimmingCharacters(in: .whitespacesAndNewlines)),
                ("Tags", List.tags(of: definition)),
                ("State", status.state.rawValue),
                ("Note", status.note),
                ("Node", status.owner?.rawValue ?? "none"),
                ("Process", status.processID.map(String.init)),
                ("Ownership", status.epoch == 1 ? "changed once" : "changed \(status.epoch) times"),
                ("UUID", definition.id.uuidString.lowercased()),
                ("Memory", Units.mebibytes(definition.memoryMiB)),
                (
                    "VCPUs",
                    "\(definition.vcpus), \(definition.cpuModel)" + (definition.cpuFeatures.map { " with " + abbreviatedList($0) } ?? "")
                ),
                ("Machine type", definition.machineType),
                (
                    "Firmware",
                    firmware(definition.firmware) + (definition.isTrusted ? ", with Secure Boot and a TPM" : "")
                        + (definition.hasOldKeys ? "; trusts Microsoft's keys of 2011 alone" : "")
                ),
                ("Made for", definition.guest.map { _ in "Windows" }),
                ("Clock", definition.clock.map { $0 == .local ? "the node's local time" : "UTC" }),
                ("First start", definition.cloudInit.map(firstStart)),
                ("Display", definition.vnc ? "VNC" : "none"),
                ("After a crash", definition.onCrash == .restart ? "started again" : "left stopped"),
                ("Backup freeze", definition.freezesForBackup == false ? "off" : nil),
                ("Policy", status.policy.map { PolicyText.settings(of: $0).joined(separator: " ") }),
            ]
            for disk in definition.disks {
                let place = status.machine.extents[disk.name].map { " on \($0.disk) at \(Units.bytes($0.byteOffset))" } ?? ""
                let room = status.machine.room(of: disk.name)
                pairs.append(
                    (
                        "Disk \(disk.name)",
                        Units.bytes(disk.byteCount) + (disk.isThin == true ? ", thin, has \(Units.bytes(room))" : "") + place
                    ))
            }
            for disk in status.machine.detached ?? [] { pairs.append(("Disk \(disk.name)", Units.bytes(disk.byteCount) + ", taken out")) }
            for drive in definition.cdroms ?? [] { pairs.append(("CD-ROM", drive.image?.rawValue ?? "empty")) }
            for interface in definition.interfaces {
                pairs.append(
                    (
                        "Interface \(interface.name)",
                        "\(interface.mac) on \(interface.place)\(interface.queuesSuffix), sends from \(interface.senders)"
                    ))
            }
            for difference in status.planned?.differences(from: definition) ?? [] { pairs.append(("At the next start", difference)) }
            return Table.list(pairs)
        }

        /// What it is told; the texts themselves are in `--json` and `apus vm edit`.
        private static func firstStart(_ seed: CloudInit) -> String {
            let parts = [
                seed.user.map { "user \($0)" }, seed.passwordHash.map { _ in "a password" },
                seed.sshKeys.isEmpty ? nil : seed.sshKeys.count == 1 ? "1 SSH key" : "\(seed.sshKeys.count) SSH keys",
                seed.userData.map { _ in "userData" }, seed.network.map { _ in "its network" },
            ].compactMap(\.self)
            return "cloud-init is told " + (parts.isEmpty ? "the host name" : parts.joined(separator: ", "))
        }

        private static func firmware(_ firmware: Firmware) -> String {
            switch firmware {
            case .bios: "BIOS"
            case .uefi: "UEFI"
            case .kernel(let path, _, _): "kernel \(path)"
            }
        }
    }

    struct Start: RemoteCommand {
        static let configuration = CommandConfiguration(
            abstract: "Start a machine on the node that owns it.",
            discussion: """
                EXAMPLE
                  apus vm start web
                """)
        @Argument(help: "The machine.", completion: Completions.machines, transform: VMName.parse) var name: VMName
        @OptionGroup var connection: ConnectionOptions

        func run(asking client: NodeClient) async throws {
            let status = try await client.startMachine(name)
            try show(status) { "\(name) is \(status.state.rawValue)\(status.owner.map { " on \($0)" } ?? "")." }
        }
    }

    struct Stop: RemoteCommand {
        static let configuration = CommandConfiguration(
            abstract: "Shut a machine down.",
            discussion: """
                Asks the guest to shut down and waits until it has. A guest that does not listen can be ended with --force, as if \
                its power cord were pulled.

                EXAMPLES
                  apus vm stop web
                  apus vm stop web --force
                """)
        @Argument(help: "The machine.", completion: Completions.machines, transform: VMName.parse) var name: VMName
        @Flag(help: "End it at once; what the guest has not written is lost.") var force = false
        @OptionGroup var connection: ConnectionOptions

        func run(asking client: NodeClient) async throws {
            let status = try await client.stopMachine(name, force: force)
            try show(status) { "\(name) is \(status.state.rawValue)." }
        }
    }

    struct Delete: RemoteCommand {
        static let configuration = CommandConfiguration(
            abstract: "Delete a stopped machine.",
            discussion: """
                Its disks are kept until somebody needs their room, and until then `apus vm restore` brings it back. With --purge they go at once.

                Asks first. Where standard input is no terminal, its first line is the answer; a script that gives no input (closed, \
                /dev/null, or an empty pipe) is not asked. An answer that does not come within 30 s is a no.

                EXAMPLES
                  apus vm delete web
                  apus vm delete web --yes
                  apus vm delete web --purge
                """)
        @Argument(help: "The machine.", completion: Completions.machines, transform: VMName.parse) var name: VMName
        @Flag(help: "Do not ask.") var yes = false
        @Flag(help: "Give the room of its disks back at once: it cannot be restored.") var purge = false
        @OptionGroup var connection: ConnectionOptions

        func run(asking client: NodeClient) async throws {
            if !yes { try Question(text: "Delete \(name) with everything on its disks?", refusal: "\(name) was kept.").confirm() }
            let id = purge ? try await client.machine(name).machine.definition.id : nil
            try await client.deleteMachine(name)
            // Older nodes, and those with a fixed list, have given it back already.
            if let id, try await client.deletedMachines().contains(where: { $0.definition.id == id }) {
                try await client.discardMachine(id)
            }
            try show(["deleted": name.rawValue]) { "\(name) was deleted." }
        }
    }
}
