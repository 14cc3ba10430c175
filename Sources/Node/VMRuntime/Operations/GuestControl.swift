import ClusterAPI
import ClusterModel
import Executors
import MachineRules
import NodeContext
import QMP
import VMProcess

/// Pauses, resumes and resets a guest. A pause is written to the log first, so reconciliation completes it and keeps it.
package enum GuestControl {
    enum Action: String {
        case pause = "Pausing"
        case resume = "Resuming"
        case reset = "Resetting"
    }

    static func run(_ vm: isolated some PowerHandle, _ action: Action) async throws(APIError) {
        try await vm.withOperationLock(for: .control, while: "\(action.rawValue) \(vm.name)") {
            let entry = try await vm.entryForPowerChange()
            let local = try await vm.requireGuest()
            switch action {
            case .pause:
                try await vm.commit(.pause, basedOn: entry)
                // A backup may have frozen the guest's file systems, and must thaw them first.
                try await local.copyGate.run { () async throws in try await local.pause() }
            case .resume:
                guard entry.isPaused == true else { throw vm.error(.refused, "\(vm.name) is not paused.") }
                try await vm.commit(.resume, basedOn: entry)
                try await continueGuest(vm, local)
            case .reset:
                guard entry.isPaused != true else {
                    throw vm.error(.refused, "\(vm.name) is paused. Resume it first with: apus vm resume \(vm.name)")
                }
                try await local.monitor.execute(.systemReset)
                try await vm.commit(.reset, basedOn: entry)
            }
        }
    }

    /// Lets a stopped guest run. If a user has paused it, it is paused again at once: only `cont` reactivates the disks after a transfer.
    package static func continueGuest(_ vm: isolated some PowerHandle, _ local: LocalMachine) async throws {
        let isPaused = await vm.logEntry?.isPaused == true
        guard await vm.mayKeepRunning(since: vm.stored.epoch) else {
            throw vm.error(.refused, "\(vm.node) has lost quorum or no longer owns \(vm.name). See: apus cluster status")
        }
        try await local.run()
        if isPaused { try await local.pause() }
    }
}
