import ClusterAPI
import ClusterModel
import Executors
import MachineRules
import NodeContext
import QEMU
import VMProcess

/// The machine's screen and serial port.
extension VMController {
    func openChannel(_ kind: MachineChannelKind) async throws(APIError) -> any MachineChannel {
        // A service that has just begun may not have found it yet.
        if local == nil { await reconcile() }
        let notRunning = error(.refused, "\(name) is not running. Start it with: apus vm start \(name)")
        guard let local, !local.process.hasEnded else { throw notRunning }
        guard kind != .screen || stored.machine.definition.vnc else {
            throw error(.refused, "\(name) has no display because its definition sets `vnc: false`. Use the serial console instead.")
        }
        do {
            return try await local.channels.open(kind) { await self.ending(of: local) }
        } catch {
            // A QEMU that is exiting closes its sockets before the process ends.
            if error.code != .busy, await local.process.hasEnded(within: .seconds(2)) { throw notRunning }
            throw error
        }
    }

    /// Why a QEMU ended the connections to it. What becomes of a machine is known here a moment later.
    private func ending(of local: LocalMachine) async -> ChannelEnding {
        guard await local.process.hasEnded(within: .seconds(2)) else { return .failed("QEMU closed the connection.") }
        var ending: ChannelEnding?
        await changes.wait(within: .seconds(5)) {
            if isForgotten || record.map({ $0.owner != node }) == true {
                ending = .moved
            } else if self.local !== local, queue.lock.isFree, !isMigrating {
                let isAtRest = !stored.shouldRun || stored.awaitsNode == true
                ending = isAtRest ? .stopped : .failed(rest.note ?? "QEMU exited and was restarted.")
            }
            return ending != nil
        }
        return ending ?? .failed("QEMU exited.")
    }
}
