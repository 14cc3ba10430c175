import ClusterModel
import QMP

extension QMPClient {
    /// Whether a device of the VM has enlarged ``VirtioQueues``. QEMU enlarges all queues of a device, so one of each is enough.
    package func hasEnlargedQueues() async throws -> Bool {
        let version = greeting.version
        if VirtioQueues.areRejected(byQEMU: "\(version.major).\(version.minor)") { return false }
        for device in try await execute(.queryVirtioDevices) {
            // Apus itself gives the receive queue of an adapter that size.
            let queue = try await execute(.queryQueue(device.name == "virtio-net" ? 1 : 0, of: device))
            if queue.size >= VirtioQueues.enlargedSize { return true }
        }
        return false
    }
}
