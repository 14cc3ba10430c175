import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient
import VMDefinitions

struct SwitchToVirtio: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "virtio", abstract: "Switch the emulated disks and network adapters of a VM to virtio.",
        discussion: """
            virtio devices are faster than emulated ones, but the guest needs drivers for them. The change takes effect at the next \
            start. Disks keep their data, and adapters keep their MAC addresses. The output includes a command that undoes the change.

            Windows boots from a virtio disk only if it has used one before. Install the virtio-win drivers, and run this command with \
            --prepare. Switch when Device Manager shows the new disk.

            EXAMPLES
              apus vm virtio web
              apus vm virtio mail --prepare
              apus vm virtio mail --only network
            """)

    @Argument(help: "The name of the VM.", completion: Completions.machines, transform: VMName.parse) var name: VMName
    @Flag(help: "Switch nothing. Add a small virtio disk, so that Windows installs its driver.") var prepare = false
    @Option(help: ArgumentHelp("Switch only one kind of device.", valueName: "devices")) var only: VirtioSwitch.Devices?
    @Flag(help: "Switch the disks of a Windows VM that has no virtio disk yet.") var force = false
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if prepare, only != nil || force { throw ValidationError("--prepare cannot be combined with --only or --force.") }
    }

    func run(asking client: NodeClient) async throws {
        let before = try await client.machine(name)
        let basis = before.planned ?? before.machine.definition
        let change = VirtioSwitch(basis, only: only)
        let definition = prepare ? try addingDriverDisk(to: basis) : change.definition
        // The guest has not seen a disk that is only planned.
        let isUnprepared = basis.guest == .windows && !VirtioSwitch.hasVirtioDisk(before.machine.definition)
        if !prepare, !force, change.changesDisks, isUnprepared {
            throw CommandFailure(
                message: """
                    \(name) was not changed, because Windows boots from a virtio disk only if it has used one before. Install the \
                    virtio-win drivers, and run: apus vm virtio \(name) --prepare. To switch anyway, add --force.
                    """)
        }
        guard definition != basis else {
            return try show(before) {
                prepare
                    ? "\(name) already has a virtio disk. \(nextStep)"
                    : "\(name) was not changed, because the devices are already set to virtio."
            }
        }
        let after = try await client.changeMachine(name, ChangeMachineRequest(definition: definition, basis: basis))
        var lines = after.planned == nil ? [] : ["To apply the change, stop and start the VM."]
        lines += prepare ? [nextStep] : advice(after: change)
        let hints = lines.joined(separator: "\n")
        if connection.json { Console.progress(hints) }
        try show(after) { ChangeText.text(before: before, after: after) + "\n" + hints }
    }

    private var nextStep: String { "When the running guest shows the disk, switch with: apus vm virtio \(name)" }

    private func addingDriverDisk(to definition: VMDefinition) throws -> VMDefinition {
        guard !VirtioSwitch.hasVirtioDisk(definition) else { return definition }
        let disk = VirtioSwitch.driverDisk
        guard definition.disks.count < DefinitionRules.maximumDisks, !definition.disks.contains(where: { $0.name == disk.name }) else {
            throw CommandFailure(
                message: """
                    Cannot add the disk \(disk.name), because \(name) has a disk with that name or the maximum number of disks. Switch \
                    a data disk instead: apus vm set \(name) bus.DISK=virtio
                    """)
        }
        var prepared = definition
        prepared.disks.append(disk)
        return prepared
    }

    private func advice(after change: VirtioSwitch) -> [String] {
        var lines = ["To undo: apus vm set \(name) " + change.undoSettings.joined(separator: " ")]
        let disk = VirtioSwitch.driverDisk
        if change.changesDisks, change.definition.disks.contains(where: { $0.name == disk.name && $0.byteCount == disk.byteCount }) {
            lines.append("After the guest has booted from virtio, detach the temporary disk: apus vm set \(name) disk.\(disk.name)=none")
        }
        return lines
    }
}

extension VirtioSwitch.Devices: ExpressibleByArgument {
    public init?(argument: String) {
        switch argument.lowercased() {
        case "disks", "disk": self = .disks
        case "network", "networks", "adapters": self = .network
        default: return nil
        }
    }
}
