import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

struct SnapshotCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "snapshot", abstract: "Manage the snapshots of a VM.",
        discussion: """
            All disks of the VM must be thin-provisioned. A snapshot contains the disks at one point in time, and optionally the memory. \
            Without memory, a reverted VM starts as if it had lost power at that time. A snapshot uses as much space as the guest \
            writes after it. It is stored on the same volume as the disks, so it is not a backup.

            A running VM pauses while a snapshot is created or deleted. If the predicted pause exceeds a second, the command prints it \
            first. Use --dry-run to see the pause without making a change.

            EXAMPLES
              apus vm snapshot create web before-upgrade
              apus vm snapshot revert web before-upgrade
              apus vm snapshot delete web before-upgrade
            """,
        subcommands: [List.self, Create.self, Revert.self, Delete.self])

    /// Reports the predicted pause before a snapshot is created or deleted.
    struct PauseOption: ParsableArguments {
        @Flag(help: "Only show how long the guest would pause for its disks.") var dryRun = false

        /// - Returns: Whether the command should make its change.
        func report(for name: VMName, in command: some RemoteCommand, asking client: NodeClient) async throws -> Bool {
            guard dryRun else {
                // A failed estimate must not prevent the change.
                if let warning = try? await client.call(Endpoints.snapshotEstimate, name).warning { Console.warn([warning]) }
                return true
            }
            let estimate = try await client.call(Endpoints.snapshotEstimate, name)
            try command.show(estimate) { "Predicted pause of \(name): \(Units.milliseconds(estimate.pauseSeconds * 1_000))." }
            return false
        }
    }

    struct List: RemoteCommand {
        static let configuration = CommandConfiguration(
            commandName: "list", abstract: "List the snapshots of a VM, oldest first.",
            discussion: """
                EXAMPLE
                  apus vm snapshot list web
                """)
        @Argument(help: "The name of the VM.", completion: Completions.machines, transform: VMName.parse) var name: VMName
        @OptionGroup var connection: ConnectionOptions

        func run(asking client: NodeClient) async throws {
            let snapshots = try await client.call(Endpoints.snapshots, name)
            try show(snapshots) {
                var table = Table("NAME", "TAKEN", "DISKS", ">MEMORY", "DESCRIPTION")
                for snapshot in snapshots {
                    table.add(
                        snapshot.displayName?.description ?? snapshot.name.rawValue, Units.time(snapshot.takenAt),
                        snapshot.disks?.joined(separator: ", "),
                        snapshot.memoryByteCount.map { Units.bytes($0) }, snapshot.description)
                }
                return table.text(none: "\(name) has no snapshots.")
            }
        }
    }

    struct Create: RemoteCommand {
        static let configuration = CommandConfiguration(
            commandName: "create", abstract: "Take a snapshot of a running or stopped VM.",
            discussion: """
                EXAMPLES
                  apus vm snapshot create web before-upgrade
                  apus vm snapshot create web signed-in --memory --description "Before the schema change"
                """)
        @Argument(help: "The name of the VM.", completion: Completions.machines, transform: VMName.parse) var name: VMName
        @Argument(help: "The name of the new snapshot.", transform: SpelledName<SnapshotName>.parse) var snapshot: SpelledName<SnapshotName>
        @Flag(help: "Include the memory. The guest is paused while it is written.") var memory = false
        @Option(help: ArgumentHelp("Describe the snapshot in one line.", valueName: "text")) var description: String?
        @OptionGroup var pause: PauseOption
        @OptionGroup var detach: DetachOption
        @OptionGroup var connection: ConnectionOptions

        func run(asking client: NodeClient) async throws {
            guard try await pause.report(for: name, in: self, asking: client) else { return }
            var request = SnapshotRequest(name: snapshot.name, description: description, includesMemory: memory ? true : nil)
            request.displayName = snapshot.displayName
            if detach.isSet { return try show(detached: await client.start(Endpoints.takeSnapshot, name, body: request)) }
            let taken = try await OrderProgress.showing(name, on: client) { [request] in
                try await client.call(Endpoints.takeSnapshot, name, body: request)
            }
            try show(taken) { "The snapshot \(snapshot) of \(name) was created." }
        }
    }

    struct Revert: RemoteCommand {
        static let configuration = CommandConfiguration(
            commandName: "revert", abstract: "Revert a running or stopped VM to a snapshot.",
            discussion: """
                A running VM is powered off and started again. If the snapshot includes memory, the guest continues from that memory.

                Data written after the snapshot is lost, unless another snapshot contains it. Disks that were added later, and detached \
                disks, are not changed. The command asks for confirmation in the same way as `apus vm delete`.

                EXAMPLE
                  apus vm snapshot revert web before-upgrade
                """)
        @Argument(help: "The name of the VM.", completion: Completions.machines, transform: VMName.parse) var name: VMName
        @Argument(help: "The name of the snapshot.", transform: SnapshotName.parse) var snapshot: SnapshotName
        @Flag(help: "Do not ask for confirmation.") var yes = false
        @OptionGroup var detach: DetachOption
        @OptionGroup var connection: ConnectionOptions

        func run(asking client: NodeClient) async throws {
            let kept = try await client.call(Endpoints.snapshots, name).first { $0.name == snapshot }
            if !yes {
                let remark = kept?.remark(for: try await client.machine(name).machine) ?? ""
                if !remark.isEmpty { Console.progress(remark + "\n") }
                let question = "Discard all data that \(name) wrote after the snapshot \(snapshot)?"
                try Question(text: question, refusal: "\(name) was not changed.", warning: remark).confirm()
            }
            if detach.isSet { return try show(detached: await client.start(Endpoints.revertMachine, name, snapshot, body: NoContent())) }
            let status = try await OrderProgress.showing(name, on: client) {
                try await client.call(Endpoints.revertMachine, name, snapshot)
            }
            let next = status.processID == nil ? "Start it with: apus vm start \(name)" : "It is running."
            try show(status) {
                ["\(name) was reverted to \(snapshot).", kept?.remark(for: status.machine), next]
                    .compactMap(\.self).joined(separator: " ")
            }
        }
    }

    struct Delete: RemoteCommand {
        static let configuration = CommandConfiguration(
            commandName: "delete", abstract: "Delete a snapshot. The current contents of the VM's disks do not change.",
            discussion: """
                EXAMPLE
                  apus vm snapshot delete web before-upgrade
                """)
        @Argument(help: "The name of the VM.", completion: Completions.machines, transform: VMName.parse) var name: VMName
        @Argument(help: "The name of the snapshot.", transform: SnapshotName.parse) var snapshot: SnapshotName
        @Flag(help: "Do not ask for confirmation.") var yes = false
        @OptionGroup var pause: PauseOption
        @OptionGroup var connection: ConnectionOptions

        func run(asking client: NodeClient) async throws {
            guard try await pause.report(for: name, in: self, asking: client) else { return }
            if !yes {
                try Question(text: "Delete the snapshot \(snapshot) of \(name)?", refusal: "The snapshot was not deleted.").confirm()
            }
            try await client.call(Endpoints.deleteSnapshot, name, snapshot)
            try show(["deleted": snapshot.rawValue]) { "The snapshot \(snapshot) of \(name) was deleted." }
        }
    }
}
