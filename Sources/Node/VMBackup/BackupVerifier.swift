import CloudInitSeed
import ClusterAPI
import ClusterModel
import ClusterRules
import DiskImages
import Executors
import Foundation
import Logging
import NodeContext
import NodeHost
import NodeStorage
import QEMU
import QMP
import Restic
import VMProcess

/// Starts backups to see that they work, one at a time.
///
/// Such a guest is no machine of the cluster: it has no disk on a volume, its network leads nowhere, and what it writes is thrown away.
actor BackupVerifier: NodeComponent {
    nonisolated let environment: NodeEnvironment
    private nonisolated let host: HostCapabilities
    private nonisolated let storage: StorageAccess
    private let availableMemoryMiB: @Sendable () async throws -> Int
    private let scopes = MachineScopes()
    private var inHand: VMName?

    init(
        environment: NodeEnvironment, host: HostCapabilities, storage: StorageAccess,
        availableMemoryMiB: @escaping @Sendable () async throws -> Int
    ) {
        self.environment = environment
        self.host = host
        self.storage = storage
        self.availableMemoryMiB = availableMemoryMiB
    }

    /// Beside those of the machines, so that it gets a user of its own as they do. No machine is called so.
    private nonisolated var folder: MachineFolder { MachineFolder(path: configuration.directories.runtime + "/machines/.verified") }
    private nonisolated var place: String { configuration.directories.runtime + "/verifying" }

    /// Verifies a backup, and notes what came of it in its repository and, of the newest one, in the configuration.
    ///
    /// - Throws: When it could not be tried; ``APIError/Code/busy`` while another one is.
    func verify(_ found: FoundBackup, _ request: VerifyBackupRequest) async throws(APIError) -> BackupVerification {
        try requireIdle()
        Job.current?.report(JobProgress(step: "Opening the backup"))
        inHand = request.machine
        defer { inHand = nil }
        let (repository, backup) = (found.repository, found.backup)
        do {
            let verification = try await repository.reading(backup, at: place) { try await self.boot($0, found.kept, request) }
            try await repository.add(
                .verification, APICoding.encoder.encode(verification), of: backup.machineID, by: backup.plan, at: place)
            let machine = await registry.state?.machines[request.machine]
            if request.at == nil, request.id == nil, machine?.machine.definition.id == backup.machineID,
                machine?.backups?[backup.plan] != nil
            {
                let change = BackupChange.recordVerification(plan: backup.plan, machine: request.machine, problem: verification.problem)
                try await registry.settle(.changeBackups(change: change), requestedBy: Requester.name) { _ in true }
            }
            Job.current?.update { $0.problem = verification.problem }
            return verification
        } catch { throw translate(error, while: "Verifying the backup of \(request.machine)") }
    }

    func requireIdle() throws(APIError) {
        if let inHand { throw error(.busy, "\(node) is already verifying a backup of \(inHand). Try again later, or use another node.") }
    }

    /// Ends the guest, also one that a service before this one has left.
    func clearAway() async {
        do {
            try await MachineProcess.adopt(folder: folder)?.kill()
            await MachineProcess.endCompanions(in: folder)
            try folder.remove()
        } catch { logger.error("failed to clean up a verification VM", metadata: ["error": "\(error)"]) }
    }

    private func boot(
        _ open: ResticRepository.OpenBackup, _ backup: KeptBackup, _ request: VerifyBackupRequest
    ) async throws -> BackupVerification {
        let definition = try open.machine()
        let available = try await availableMemoryMiB()
        guard available >= definition.memoryMiB else {
            throw error(.refused, "\(node) has \(available) MiB of memory free, and the backup needs \(definition.memoryMiB) MiB to start.")
        }
        let space = await spoolSpace(for: request.machine, definition)
        let spool = BlockSpool { try await space.allocate(upTo: $0) }
        var disks: [String: any ImageBytes] = [:]
        for (name, disk) in try await open.disks(of: definition) {
            disks[name] = ScratchDisk(over: disk, name: name, spool: spool)
        }
        if let variables = try await open.variables() {
            let file = try await space.file(byteCount: UInt64(variables.count))
            try await file.write(variables, at: 0)
            disks[VirtualMachine.firmwareVariablesName] = file
        }
        await clearAway()
        let outcome = await Result { () async throws in
            let user = try await host.users.claim(folder, for: UUID())
            return try await ImageSocket.serve(disks, at: configuration.socketPrefix("verified"), for: user.userID) { sockets in
                try await self.run(definition, sockets.mapValues { .nbd(socket: $0, export: "") }, as: user, backup, request)
            }
        }
        await toItsEnd { await self.clearAway() }
        return try outcome.get()
    }

    /// Returns the storage for the guest's writes. It overflows to the volumes of the VM, or to any volume if the VM was deleted.
    private func spoolSpace(for name: VMName, _ definition: VMDefinition) async -> SpoolSpace {
        let state = await registry.state
        let volumes = state?.machines[name]?.machine.disks ?? state?.volumes.keys.sorted() ?? []
        // A backup can be older than the encryption of its VM, and a volume can require encryption.
        let isEncrypted =
            definition.isEncrypted == true || state?.machines[name]?.machine.encryption != nil
            || volumes.contains { state?.disks[$0]?.requiresEncryption == true }
        return SpoolSpace(
            environment: environment, storage: storage, volumes: volumes, isEncrypted: isEncrypted,
            content: "the blocks that the guest writes during the verification")
    }

    private func run(
        _ original: VMDefinition, _ disks: [String: DiskAttachment], as user: MachineUser, _ backup: KeptBackup,
        _ request: VerifyBackupRequest
    ) async throws -> BackupVerification {
        if let obstacle = host.obstacle(toStarting: original, on: node) { throw error(.refused, obstacle) }
        var definition = original
        (definition.name, definition.vnc) = (VMName(unchecked: "backup-of-\(original.name)"), true)
        for index in definition.disks.indices { definition.disks[index].isThin = nil }
        let address = request.address ?? definition.interfaces.first?.addresses?.first { !$0.isSix }
        let network = IsolatedNetwork(guest: address)
        var settings = MachineHostSettings(
            acceleration: host.acceleration, folder: folder, attachments: disks,
            firmwareVariables: disks[VirtualMachine.firmwareVariablesName],
            taps: [:], seed: CloudInitSeed(of: original)?.image, isIncoming: false)
        settings.isolatedNetwork = network
        var commandLine = try QEMUCommandLine(definition, layout: .watched, on: settings)
        try await commandLine.lendKernel(of: host.machineUser, to: user, in: folder)
        let process = try await MachineProcess.start(commandLine, folder: folder, user: user, deadline: .seconds(120))
        await scopes.apply(to: process, of: definition, priority: .low, logger: logger)
        defer { scopes.remove(definition.name) }
        let monitor = try await QMPClient.connect(to: folder.controlSocket, within: .seconds(5), logger: logger)
        let outcome = await Result { () async throws in
            var doors: [Int: Int] = [:]
            if let adapter = definition.interfacePorts.first.map(MachineDevice.interfaceID) {
                for port in request.port.map({ [$0] }) ?? VerifyBackupRequest.usualPorts {
                    let door = try await LinkTest.freePort(on: "127.0.0.1")
                    try await network.lead(door, to: port, of: adapter, monitor)
                    doors[port] = door
                }
            }
            let began = ContinuousClock.now
            try await monitor.execute(.cont)
            let (answeredBy, problem) = try await awaitGuest(request, network, doors, monitor)
            let seconds = ((ContinuousClock.now - began) / .milliseconds(100)).rounded() / 10
            let picture = folder.file("screen.png")
            try await monitor.execute(.screendump(to: picture))
            return BackupVerification(
                backup: backup, verifiedAt: Date(), node: node, seconds: seconds, answeredBy: answeredBy, problem: problem,
                screen: MachineFolder.lastBytes(of: picture, byteCount: 8 << 20).map { Data($0) })
        }
        await monitor.close()
        return try outcome.get()
    }

    /// - Parameter doors: As of ``IsolatedNetwork/knock(at:_:)``.
    private func awaitGuest(
        _ request: VerifyBackupRequest, _ network: IsolatedNetwork, _ doors: [Int: Int], _ monitor: QMPClient
    ) async throws -> (answeredBy: String?, problem: String?) {
        let seconds = request.seconds ?? VerifyBackupRequest.usualSeconds
        let end = ContinuousClock.now + .seconds(seconds)
        Job.current?.report(JobProgress(step: "Waiting for the guest"))
        repeat {
            try Task.checkCancellation()
            if let port = try await network.knock(at: doors, monitor) { return ("port \(port)", nil) }
            if request.port == nil, try await monitor.isAgentThere, await GuestAgent.answers(at: folder.agentSocket, within: .seconds(2)) {
                return ("the guest agent", nil)
            }
            let status = try await monitor.execute(.queryStatus).status
            guard status == .running else { return (nil, "The guest stopped before it responded (\(status.name)).") }
        } while ContinuousClock.now < end
        let ports = doors.keys.sorted().map(String.init).joined(separator: ", ")
        let asked =
            if ports.isEmpty {
                "The guest agent did not respond"
            } else if request.port == nil {
                "Neither the guest agent nor any of the ports \(ports) responded"
            } else {
                "Port \(ports) did not respond"
            }
        return (
            nil,
            "\(asked) within \(seconds) s. Check the screenshot: apus backup verify \(request.machine) --last --screen "
                + "screen.png. A guest with a static IP address needs qemu-guest-agent, or that address in its VM definition."
        )
    }
}
