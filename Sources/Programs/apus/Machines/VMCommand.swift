import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient
import VMDefinitions

struct VMCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "vm", abstract: "Create, run, migrate and manage virtual machines (VMs).",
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
            RestartMachine.self, ResetMachine.self, PauseMachine.self, ResumeMachine.self, SaveMachine.self, ReplaceQEMU.self,
            SetMachine.self, EditMachine.self, SwitchToVirtio.self,
            RenameMachine.self, CloneMachine.self, DeployTemplate.self, BackUpMachine.self, MoveDisks.self, ConvertDisks.self,
            EncryptVM.self, DecryptVM.self, DeleteDisk.self, CancelRemoval.self,
            SnapshotCommand.self, VMFirewallCommand.self,
            MigrateMachine.self, MoveMachine.self,
            Delete.self,
            RestoreMachine.self, PurgeMachines.self,
        ])

    struct List: RemoteCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "List the VMs of the cluster.",
            discussion: """
                EXAMPLES
                  apus vm list
                  apus vm list --tag shop
                  apus vm list --secure-boot-keys old
                  apus vm list --deleted       VMs that `apus vm restore` can undelete
                  apus vm list --json | jq -r '.[] | select(.owner == "n1") | .machine.definition.name'
                """)
        @Flag(help: "List the deleted VMs that can still be restored.") var deleted = false
        @Flag(help: "List only templates.") var templates = false
        @Option(help: "List only VMs with this tag. If repeated, a VM must have all the tags.", transform: MachineTag.parse)
        var tag: [MachineTag] = []
        /// What the firmware of a machine with Secure Boot trusts.
        enum KeyAge: String, ExpressibleByArgument, CaseIterable { case old, new }
        @Option(help: "List only Secure Boot VMs that reject (old) or accept (new) boot loaders that Microsoft has signed since 2026.")
        var secureBootKeys: KeyAge?
        @OptionGroup var connection: ConnectionOptions

        func validate() throws {
            if deleted, templates || !tag.isEmpty || secureBootKeys != nil {
                throw ValidationError("--deleted cannot be combined with --templates, --tag or --secure-boot-keys.")
            }
        }

        func run(asking client: NodeClient) async throws {
            if deleted {
                let machines = try await client.call(Endpoints.deletedMachines)
                return try show(machines) { RestoreMachine.text(machines) }
            }
            let machines = try await client.machines().filter { status in
                let definition = status.machine.definition
                if templates, definition.isTemplate != true { return false }
                return Set(definition.tags ?? []).isSuperset(of: tag)
                    && (secureBootKeys.map { definition.hasSecureBoot && definition.hasOldKeys == ($0 == .old) } ?? true)
            }
            try show(machines) {
                machines.isEmpty && (templates || !tag.isEmpty || secureBootKeys != nil) ? "No VM matches the filter." : Self.text(machines)
            }
        }

        static func text(_ machines: [VMStatus]) -> String {
            var table = Table("NAME", "STATE", "NODE", ">MEMORY", ">VCPUS", ">DISKS", ">ALLOCATED", "TAGS", "ADDRESS", "NOTE")
            for status in machines {
                let definition = status.machine.definition
                table.add(
                    definition.spelledName.description, status.displayState, status.owner?.rawValue,
                    Units.mebibytes(definition.memoryMiB), String(definition.vcpus),
                    Units.bytes(definition.disks.reduce(0) { $0.addingReportingOverflow($1.byteCount).partialValue }),
                    status.space.map { Units.bytes($0.allocatedByteCount) }, tags(of: definition),
                    status.guest?.addresses(of: definition).first?.addressText,
                    note(of: status) ?? status.pendingRequestSummary ?? status.replication.map(ReplicaText.role)
                        ?? (status.qemu?.isOutdated == true ? "QEMU is outdated." : nil))
            }
            return table.text(none: "There are no VMs. Create one with: apus vm create FILE")
        }

        static func note(of status: VMStatus) -> String? {
            status.note.map { note in note + (status.ageSeconds.map { " Its state has been unknown for at least \($0) s." } ?? "") }
        }

        static func tags(of definition: VMDefinition) -> String? { definition.tags?.map(\.rawValue).joined(separator: ",") }
    }

    struct Show: RemoteCommand {
        static let configuration = CommandConfiguration(
            commandName: "show", abstract: "Show the status and settings of a VM.",
            discussion: """
                EXAMPLE
                  apus vm show web
                """)
        @Argument(help: "The name of the VM.", completion: Completions.machines, transform: VMName.parse) var name: VMName
        @OptionGroup var connection: ConnectionOptions

        func run(asking client: NodeClient) async throws {
            let status = try await client.machine(name)
            let hasCheck = status.state == .running && status.policy?.readiness != nil && !connection.json
            let readiness = hasCheck ? try await client.call(Endpoints.readiness, name) : nil
            let protection = connection.json ? [] : await protectionRows(from: client)
            let definition = status.planned ?? status.machine.definition
            let needsNotes = definition.hasHostDevices && !connection.json
            let notes = needsNotes ? try await client.call(Endpoints.startOutlook, body: definition).notes : nil
            try show(status) { Self.text(status, readiness: readiness, protection: protection, notes: notes ?? []) }
        }

        private func protectionRows(from client: NodeClient) async -> [(String, String?)] {
            do {
                let vm = try await client.clusterStatus().protection?.machines.first { $0.name == name }
                return vm.map { ProtectionText.rows($0, now: Date()) } ?? []
            } catch {
                // A node that is not active in a cluster refuses the request.
                return error.code == .refused ? [] : [("Protection", "unknown. \(error.message)")]
            }
        }

        static func text(
            _ status: VMStatus, readiness: ReadinessStatus? = nil, protection: [(String, String?)] = [], notes: [String] = []
        ) -> String {
            let definition = status.machine.definition
            var pairs: [(String, String?)] = [
                ("Name", definition.spelledName.description),
                ("Identifier", definition.displayName.map { _ in definition.name.rawValue }),
                ("Description", definition.description?.trimmingCharacters(in: .whitespacesAndNewlines)),
                ("Tags", List.tags(of: definition)),
                ("State", status.displayState),
                ("Saved", status.savedAt.map { Units.time($0) }),
                ("Started", status.startedAt.map { Units.time($0) }),
                ("Note", List.note(of: status)),
                ("Replication", status.replication.map(ReplicaText.role)),
                ("Site failover", status.uncommittedFailover.map(ReplicaText.state)),
                ("Node", status.owner?.rawValue ?? "none"),
                ("Process", status.processID.map(String.init)),
                ("Ownership", status.epoch == 1 ? "changed once" : "changed \(status.epoch) times"),
                ("UUID", definition.id.uuidString.lowercased()),
                ("Generation ID", status.generationID?.uuidString.lowercased()),
                (
                    "QEMU",
                    status.qemu.map { $0.version + ($0.isOutdated ? ", outdated; run: apus vm replace-qemu \(definition.name)" : "") }
                ),
                ("Shared memory", status.sharedMemoryText),
                ("Virtio queues", status.hasEnlargedQueues == true ? "enlarged; QEMU 11.1 or later requires a stop and a start" : nil),
            ]
            pairs += FaultToleranceText.rows(of: status)
            pairs += DynamicMemoryText.rows(of: status)
            pairs += [
                (
                    "vCPUs",
                    "\(definition.vcpus), \(definition.cpuModel)" + (definition.cpuFeatures.map { " with " + abbreviatedList($0) } ?? "")
                ),
                ("Hot-add", hotAddLimits(definition)),
                ("Machine type", definition.machineType),
                (
                    "Firmware",
                    firmware(definition.firmware) + status.securityText
                ),
                ("Encryption", status.machine.encryptionText),
                ("Guest OS", definition.guest.map { _ in "Windows" }),
                ("Clock", definition.clock.map { $0 == .local ? "the node's local time" : "UTC" }),
                ("Cloud-init", definition.cloudInit.map(firstStart)),
                ("Display", definition.vnc ? "VNC" : "none"),
                ("After a crash", definition.onCrash == .restart ? "restart" : "stay stopped"),
                ("Backup freeze", definition.freezesForBackup == false ? "off" : nil),
                ("Needs backup", definition.needsBackup == false ? "no" : nil),
                ("Ready", readiness.map { "\($0.state == .ready ? "yes" : "no"). \($0.detail)" }),
                ("Policy", status.policy.map { PolicyText.settings(of: $0).joined(separator: " ") }),
            ]
            pairs += protection
            if let space = status.space, space.provisionedByteCount > 0 {
                pairs.append(
                    ("Space", "\(Units.bytes(space.provisionedByteCount)) provisioned, \(Units.bytes(space.allocatedByteCount)) allocated"))
            }
            for disk in definition.disks {
                let place = status.machine.extents[disk.name].map { " on \($0.disk) at \(Units.bytes($0.byteOffset))" } ?? ""
                let room = status.machine.room(of: disk.name)
                pairs.append(
                    (
                        "Disk \(disk.name)",
                        Units.bytes(disk.byteCount) + (disk.isThin == true ? ", thin, \(Units.bytes(room)) allocated" : "") + place
                    ))
                pairs.append(("  Bus", disk.bus?.rawValue))
                pairs.append(("  Limit", disk.limitText))
            }
            for disk in status.machine.detached ?? [] { pairs.append(("Disk \(disk.name)", Units.bytes(disk.byteCount) + ", detached")) }
            pairs.append(("Boot order", definition.boot?.joined(separator: ", ")))
            for drive in definition.cdroms ?? [] { pairs.append(("CD-ROM", drive.image?.rawValue ?? "empty")) }
            for interface in definition.interfaces {
                pairs.append(
                    (
                        "Interface \(interface.name)",
                        "\(interface.mac) on \(interface.place)\(interface.deviceSuffix), sends from \(interface.senders)"
                    ))
                pairs.append(("  Limit", interface.limitText))
            }
            pairs += DeviceText.rows(of: status, notes: notes)
            if let guest = status.guest { pairs += GuestText.rows(guest, now: Date()) }
            for line in status.pendingRequestLines { pairs.append(("Waiting for the guest", line)) }
            for difference in status.planned?.differences(from: definition) ?? [] { pairs.append(("At the next start", difference)) }
            return Table.list(pairs)
        }

        /// What it is told; the texts themselves are in `--json` and `apus vm edit`.
        private static func firstStart(_ seed: CloudInit) -> String {
            let parts = [
                seed.user.map { "user \($0)" }, seed.passwordHash.map { _ in "a password" },
                seed.sshKeys.isEmpty ? nil : counted(seed.sshKeys.count, "SSH key"),
                seed.userData.map { _ in "userData" }, seed.network.map { _ in "the network configuration" },
            ].compactMap(\.self)
            return "sets " + (parts.isEmpty ? "the host name" : parts.joined(separator: ", "))
                + (seed.instanceID.map { "; instance ID \($0)" } ?? "")
        }

        private static func hotAddLimits(_ definition: VMDefinition) -> String? {
            var limits: [String] = []
            if let count = definition.maxVCPUs { limits.append(counted(count, "vCPU")) }
            if let size = definition.maxMemoryMiB { limits.append(Units.mebibytes(size)) }
            return limits.isEmpty ? nil : "up to " + limits.joined(separator: " and ")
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
            commandName: "start", abstract: "Start a VM, or continue a paused or saved VM.",
            discussion: """
                A VM starts on the node that owns it. At its first start, a new VM moves to another node if that node is clearly better. \
                If its owner is paused or drained, the VM moves to another node first.

                EXAMPLES
                  apus vm start web
                  apus vm start web --on n2
                """)
        @Argument(help: "The name of the VM.", completion: Completions.machines, transform: VMName.parse) var name: VMName
        @Option(
            name: .customLong("on"), help: ArgumentHelp("Move the VM to this node before it starts.", valueName: "node"),
            completion: Completions.nodes, transform: NodeName.parse)
        var destination: NodeName?
        @OptionGroup var connection: ConnectionOptions

        func run(asking client: NodeClient) async throws {
            if let destination { _ = try await client.call(Endpoints.moveMachine, name, body: MoveMachineRequest(node: destination)) }
            let status = try await OrderProgress.showing(name, on: client) { try await client.startMachine(name) }
            try show(status) { "\(name) is \(status.state.rawValue)\(status.owner.map { " on \($0)" } ?? "")." }
        }
    }

    struct Stop: RemoteCommand {
        static let configuration = CommandConfiguration(
            commandName: "stop", abstract: "Shut down or power off a VM.",
            discussion: """
                Asks the guest to shut down and waits until the VM has stopped. If the guest does not respond, use --force to power off \
                the VM.

                EXAMPLES
                  apus vm stop web
                  apus vm stop web --force
                """)
        @Argument(help: "The name of the VM.", completion: Completions.machines, transform: VMName.parse) var name: VMName
        @Flag(help: "Power off the VM immediately. Data that the guest has not written to disk is lost.") var force = false
        @OptionGroup var connection: ConnectionOptions

        func run(asking client: NodeClient) async throws {
            let status = try await client.stopMachine(name, force: force)
            try show(status) { "\(name) is \(status.state.rawValue)." }
        }
    }

    struct Delete: RemoteCommand {
        static let configuration = CommandConfiguration(
            commandName: "delete", abstract: "Delete a stopped VM.",
            discussion: """
                The disks are kept for the retention period, which is seven days by default. Until then, they use volume space, and you \
                can undelete the VM with `apus vm restore`. With --purge, the disks are deleted immediately.

                The command asks for confirmation. If standard input is not a terminal, its first line is the answer. Without an answer, \
                the VM is not deleted. Use --yes in scripts.

                EXAMPLES
                  apus vm delete web
                  apus vm delete web --yes
                  apus vm delete web --purge
                """)
        @Argument(help: "The name of the VM.", completion: Completions.machines, transform: VMName.parse) var name: VMName
        @Flag(help: "Do not ask for confirmation.") var yes = false
        @Flag(help: "Free the space of the disks immediately. The VM cannot be restored.") var purge = false
        @OptionGroup var connection: ConnectionOptions

        func run(asking client: NodeClient) async throws {
            await client.warn(aboutDeleting: name)
            if !yes { try Question(text: "Delete \(name) and all data on its disks?", refusal: "\(name) was not deleted.").confirm() }
            try await client.call(purge ? Endpoints.purgeMachine : Endpoints.deleteMachine, name)
            try show(["deleted": name.rawValue]) { "\(name) was deleted." }
        }
    }
}

extension VMStatus {
    /// The text that follows the name of the firmware.
    fileprivate var securityText: String {
        let definition = machine.definition
        guard !isSecureBootInactive else {
            return definition.withoutSecureBoot.securitySuffix + " (Secure Boot is off in the firmware)"
        }
        return definition.securitySuffix + (definition.hasOldKeys ? " (trusts only Microsoft's 2011 keys)" : "")
    }
}
