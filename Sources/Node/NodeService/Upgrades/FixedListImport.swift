import ClusterAPI
import ClusterModel
import ClusterRules
import DurableFiles
import Executors
import Foundation
import Logging
import Membership
import NodeContext
import NodeStorage

/// Adds the VMs that ``FixedListConversion`` has kept to the cluster, after the cluster has taken over their volumes.
struct FixedListImport: NodeComponent {
    /// The part of a state file that a cluster needs.
    private struct StoredVM: Decodable {
        var machine: VirtualMachine
        var shouldRun: Bool
    }

    let environment: NodeEnvironment
    let storage: StorageAccess

    private var directory: String { FixedListConversion.directory(in: configuration.directories.state) }

    /// Runs until no VM waits, or until it is canceled.
    func run() async {
        var reported: Set<String> = []
        for await _ in ticks(every: .seconds(2), startsNow: true) {
            let files: [String]
            do { files = try FixedListConversion.stateFiles(in: directory) } catch {
                return logger.error("cannot list the VMs of the former fixed list of nodes", metadata: ["reason": "\(error)"])
            }
            guard !files.isEmpty else { return }
            guard gate.mayStart, let own = registry.nodeID else { continue }
            for file in files {
                do { try await add(directory + "/" + file, on: own) } catch {
                    let reason = (error as? APIError)?.message ?? "\(error)"
                    let message = "VM \(file.dropLast(".json".count)) of the former fixed list of nodes was not added. \(reason)"
                    guard !reported.contains(message) else { continue }
                    let note = EventNote(node: own, severity: .warning, cause: nil, sentence: message)
                    if await registry.order(.noteEvent(note: note)) == .applied { reported.insert(message) }
                }
            }
        }
    }

    /// Adds one VM and removes its file. After an interrupted migration, two nodes have the file, and the first one adds the VM.
    private func add(_ path: String, on own: NodeID) async throws {
        let stored = try JSONDecoder().decode(StoredVM.self, from: Data(contentsOf: URL(filePath: path)))
        let (machine, id) = (stored.machine, stored.machine.definition.id)
        guard let state = await registry.currentConfiguration() else { return }
        if state.storedVM(id) == nil {
            try await requireVolumes(of: machine, in: state)
            guard let record = try await storage.findOwnership(machine.ownershipSlot, of: id) else {
                try FileManager.default.moveItem(atPath: path, toPath: path + ".deleted")
                throw error(.notFound, "Its volume shows that it was deleted. Its definition is in \(path).deleted on \(node).")
            }
            try await requireExtents(of: machine, in: state)
            let owner = state.node(named: record.owner)?.id ?? own
            var commands = [ClusterCommand.addMachine(machine: machine, owner: owner, epoch: record.epoch + RestorePlan.epochStep)]
            if stored.shouldRun, !machine.isIncomplete { commands.append(.startMachine(machine: machine.name)) }
            try await registry.settle(commands, if: [], requestedBy: "the conversion of the fixed list of nodes") { $0.storedVM(id) != nil }
            logger.notice("added a VM of the former fixed list of nodes", metadata: ["vm": "\(machine.name)"])
        }
        try FileManager.default.removeItem(atPath: path)
        try DurableFile.synchronize(folder: directory)
    }

    private func requireVolumes(of machine: VirtualMachine, in state: ClusterState) async throws {
        guard let disk = machine.disks.first(where: { state.volumes[$0] == nil }) else { return }
        guard let owner = await storage.foreignOwner(of: disk) else {
            throw error(.notFound, "\(node) sees no volume on the disk \(disk). See: apus disk list")
        }
        throw error(.refused, "Convert all nodes of the list, and then take over its volume: \(owner.takeOverCommand(for: disk))")
    }

    /// The partition tables must list exactly the extents of the file. The cluster deletes an incomplete VM, which can lack some.
    private func requireExtents(of machine: VirtualMachine, in state: ClusterState) async throws {
        guard !state.isRoomTaken(of: machine) else { throw error(.refused, "Another VM of the cluster uses its disk space.") }
        guard !machine.isIncomplete else { return }
        let names = Set(machine.namedExtents.map(\.name))
        let listed = try await storage.inventory().filter { machine.disks.contains($0.id) }.flatMap(\.extents)
        guard Set(listed.filter { names.contains($0.name) }) == Set(machine.namedExtents) else {
            throw error(
                .refused, "Its volume has other extents under its name, or another VM has the same name. See: apus disk list --extents")
        }
    }
}
