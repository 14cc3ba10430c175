import ClusterModel
import Logging
import NodeHost
import QEMU
import QMP
import SwitchoverFrames

extension LocalMachine {
    /// Sends frames with the guest's MAC addresses, so that bridges and switches learn its new port.
    package func announce() async throws {
        announceTrunks()
        try await monitor.execute(.announceSelf())
    }

    /// Announces each trunk adapter on its VLANs. The guest may be paused. A failure is only logged.
    ///
    /// - Parameter vlanLimit: The maximum number of tagged VLANs per adapter.
    package func announceTrunks(vlanLimit: Int = .max) {
        // The checkpoint relay has the taps of a fault-tolerant VM, and decides when they may send.
        guard checkpointRelay == nil else { return }
        let definition = machine.definition
        for (index, adapter) in definition.interfaces.enumerated() where adapter.vlans != nil {
            let announcement = TrunkAnnouncement(
                mac: adapter.mac.bytes, vlans: adapter.taggedVLANs.sorted().prefix(vlanLimit).map(UInt16.init))
            do { try announcement.send(from: definition.tap(index).name, openIn: process.processID) } catch {
                logger.warning("failed to announce a trunk adapter", metadata: ["vm": "\(machine.name)", "error": "\(error)"])
            }
        }
    }
}
