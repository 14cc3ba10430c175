import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient

struct CancelRemoval: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "cancel-removal", abstract: "Keep the disks and network adapters whose removal is pending.",
        discussion: """
            A removal is pending if the guest has not released the device in time. QEMU cannot withdraw the request, so the guest can \
            still eject the device, at the latest when it reboots. Apus then attaches the device again. `apus vm restart` ends the request.

            EXAMPLE
              apus vm cancel-removal web
            """)

    @Argument(help: "The name of the VM.", completion: Completions.machines, transform: VMName.parse) var name: VMName
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let pending = try await client.machine(name).machine.pendingRemovals ?? []
        let after = try await client.call(Endpoints.cancelRemovals, name)
        try show(after) {
            let lines = pending.map { device in
                after.machine.definition.devices.contains(device)
                    ? "\(name) keeps \(device)."
                    : "The removal of \(device) has already completed. Add it again with "
                        + "`apus vm set \(name) KEY=VALUE`."
            }
            return lines.isEmpty ? "\(name) has no pending removal." : lines.joined(separator: "\n")
        }
    }
}

extension VMStatus {
    /// One line for each request that waits for the guest.
    var pendingRequestLines: [String] {
        var lines = (machine.pendingRemovals ?? []).map { "removal of \($0)" }
        if let reason = guestRequests?.shutdown { lines.append(reason == .restart ? "restart" : "shutdown") }
        if guestRequests?.isThawPending == true { lines.append("thaw of the file systems") }
        return lines
    }

    /// The same in one line; nil if no request waits for the guest.
    var pendingRequestSummary: String? {
        pendingRequestLines.isEmpty ? nil : "Waiting for the guest: " + pendingRequestLines.joined(separator: ", ")
    }
}
