import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient

struct ReplaceQEMU: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "replace-qemu", abstract: "Move a running VM to a new process of the installed QEMU.",
        discussion: """
            Use this command after an update of QEMU. The VM stays on its node, and its guest pauses as briefly as in a live migration. \
            If the replacement fails, the guest continues in the previous process.

            A VM that runs with sharedMemory=yes hands its memory over. For other VMs, the node needs free memory for a copy.

            EXAMPLES
              apus vm replace-qemu web
              apus vm replace-qemu --outdated
            """)

    @Argument(help: "The name of the VM.", completion: Completions.machines, transform: VMName.parse) var name: VMName?
    @Flag(help: "Replace QEMU of all VMs that run an outdated version, one at a time.") var outdated = false
    @OptionGroup var detach: DetachOption
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        guard (name != nil) != outdated else { throw ValidationError("Specify either the name of a VM or --outdated.") }
        if outdated, detach.isSet { throw ValidationError("--detach needs the name of a VM.") }
    }

    func run(asking client: NodeClient) async throws {
        guard let name else { return try await replaceOutdated(client) }
        if detach.isSet { return try show(detached: await client.start(Endpoints.replaceQEMU, name, body: NoContent())) }
        let result = try await replace(name, client)
        try show(result) { result.summary }
    }

    private func replace(_ name: VMName, _ client: NodeClient) async throws -> QEMUReplacement {
        try await OrderProgress.showing(name, on: client) { try await client.call(Endpoints.replaceQEMU, name) }
    }

    /// A failure does not stop the replacement of the other VMs.
    private func replaceOutdated(_ client: NodeClient) async throws {
        let names = try await client.call(Endpoints.machines).filter { $0.qemu?.isOutdated == true }.map(\.machine.name)
        var (results, failures): ([QEMUReplacement], [String]) = ([], [])
        for name in names {
            do {
                let result = try await replace(name, client)
                results.append(result)
                if !connection.json { Console.print(result.summary) }
            } catch let error as APIError { failures.append(error.message) }
        }
        if connection.json { try Console.print(json: results) } else if names.isEmpty { Console.print("No VM runs an outdated QEMU.") }
        if !failures.isEmpty { throw CommandFailure(message: failures.joined(separator: "\n")) }
    }
}

extension QEMUReplacement {
    fileprivate var summary: String {
        let pause = pauseMilliseconds.map { " The guest was paused for \(Int($0.rounded())) ms." } ?? ""
        return "\(vm) now runs on QEMU \(version). Its memory was \(isMemoryHandedOver ? "handed over" : "copied").\(pause)"
    }
}

extension VMStatus {
    /// The setting `sharedMemory`, and whether the running process follows it; nil if neither has shared memory.
    var sharedMemoryText: String? {
        let isWanted = machine.definition.hasSharedMemory == true
        guard let qemu, qemu.hasSharedMemory != isWanted else { return isWanted ? "yes" : nil }
        return "\(isWanted ? "yes" : "no"), from the next start, migration or QEMU replacement"
    }
}
