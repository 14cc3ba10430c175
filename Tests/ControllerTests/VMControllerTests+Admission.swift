import ClusterAPI
import ClusterModel
import Executors
import MachineRules
import QEMU
import Testing
import VMProcess

@testable import VMRuntime

/// Operations that meet a bulk copy. The copy never ends unless it is canceled, like that of a disk of any size.
extension VMControllerTests {
    private static let liveCopies: [VMActivity] = [.backup, .scheduledBackup, .clone, .diskMove, .zeroing]

    /// Returns when the copy has begun. The task returns the copy's error message.
    private func beginCopy(_ activity: VMActivity, on vm: isolated VMController) async -> Task<String?, Never> {
        let begun = Inbox<Void>()
        let task = Task { () -> String? in
            defer { begun.finish() }
            do throws(APIError) {
                try await vm.withOperationLock(for: .change, copyingAs: activity, while: "Copying") { _ in
                    begun.finish()
                    if vm.local != nil, !activity.isReadOnlyCopy {
                        await vm.yielding { await waitForCancellation() }
                    } else {
                        await waitForCancellation()
                    }
                    throw APIError(.failed, "The copy was interrupted.")
                }
                return nil
            } catch { return error.message }
        }
        for await _ in begun {}
        return task
    }

    @Test("a stop cancels a bulk copy, which reports the reason", arguments: liveCopies, [false, true])
    func stopDuringCopy(activity: VMActivity, force: Bool) async throws {
        try await withRunningVM { rig, qemu in
            let copy = await beginCopy(activity, on: rig.controller)
            try await rig.controller.stop(force: force)
            #expect(qemu.process.hasEnded)
            let reason = force ? "powered off" : "shut down"
            #expect(await copy.value == "The \(activity.noun) of web was canceled because the VM is being \(reason).")
            #expect(try await rig.controller.start())
        }
    }

    enum Change: CaseIterable { case stored, record, local, lock, siteMove, forgotten }

    @Test("the controller signals each change that a request can wait for", arguments: Change.allCases)
    func signals(change: Change) async throws {
        try await withRunningVM { rig, _ in try await expectSignal(after: change, on: rig.controller) }
    }

    /// The first evaluation of the condition makes the change, so only a signal causes a second one.
    private func expectSignal(after change: Change, on vm: isolated VMController) async throws {
        var hasChanged = false
        let isSignaled = try await vm.changes.wait(within: .seconds(60)) {
            if hasChanged { return true }
            switch change {
            case .stored: try vm.update { $0.shouldRun = false }
            case .record: vm.setRecord(nil)
            case .local: try await vm.endQEMU()
            case .lock: await vm.ifFree(for: .step) {}
            case .siteMove: vm.enter(.exclusive)
            case .forgotten: try await vm.forget()
            }
            hasChanged = true
            return false
        }
        #expect(isSignaled)
    }

    @Test("a guest that crashes during a bulk copy restarts", arguments: liveCopies)
    func crashDuringCopy(activity: VMActivity) async throws {
        try await withRunningVM { rig, qemu in
            let copy = await beginCopy(activity, on: rig.controller)
            try await qemu.process.kill()
            await rig.reconcile()
            #expect(await rig.node.launched.map(\.isRunning) == [false, true])
            #expect(await copy.value?.contains("its QEMU process has ended") == true)
        }
    }

    @Test("a backup that begins before the start after a failover does not keep the VM down")
    func copyBeforeStart() async throws {
        try await withController { rig in
            let copy = await beginCopy(.scheduledBackup, on: rig.controller)
            await rig.reconcile()
            #expect(await copy.value?.contains("the VM is being started") == true)
            _ = try await rig.boot()
        }
    }

    @Test("a refused stop, reconciliation and a snapshot list leave the copy of a stopped VM alone")
    func copyOfStoppedVM() async throws {
        try await withRunningVM { rig, _ in
            try await rig.controller.stop(force: true)
            let copy = await beginCopy(.conversion, on: rig.controller)
            await #expect { try await rig.controller.stop(force: true) } throws: { "\($0)".contains("already stopped") }
            await #expect { try await rig.controller.reboot(force: true) } throws: { "\($0)".contains("not running") }
            await rig.reconcile()
            #expect(try await Snapshots.all(rig.controller).isEmpty)
            copy.cancel()
            #expect(await copy.value == "The copy was interrupted.")
        }
    }

    @Test("the refused shutdown of a guest with I/O errors leaves its disk move alone")
    func stopWithIOErrors() async throws {
        try await withRunningVM { rig, qemu in
            let copy = await beginCopy(.diskMove, on: rig.controller)
            qemu.runState = "io-error"
            await rig.controller.local?.set(.ioError)
            await #expect { try await rig.controller.stop(force: false) } throws: { "\($0)".contains("cannot shut down") }
            copy.cancel()
            #expect(await copy.value == "The copy was interrupted.")
        }
    }

    @Test("reconciliation repeats the failed cleanup of a copy, and leaves a running copy alone")
    func failedCleanup() async throws {
        try await withRunningVM { rig, qemu in
            let local = try #require(await rig.controller.local)
            await local.note(.endOfCopies, isMet: false)
            await rig.reconcile()
            #expect(await local.mayNeed(.endOfCopies))
            qemu.failingCommand = "query-jobs"
            await #expect(throws: (any Error).self) { try await local.clearAwayCopies() }
            qemu.failingCommand = nil
            await rig.reconcile()
            #expect(await !local.mayNeed(.endOfCopies))
        }
    }

    @Test("an overdue cluster shutdown powers off a guest that cannot shut down")
    func overdueShutdown() async throws {
        try await withRunningVM { rig, qemu in
            qemu.runState = "io-error"
            await rig.controller.local?.set(.ioError)
            await rig.controller.shutDownForDrain(isOverdue: false)
            #expect(!qemu.process.hasEnded)
            for _ in 0..<2 { await rig.controller.shutDownForDrain(isOverdue: true) }
            #expect(qemu.process.hasEnded)
        }
    }

    @Test("a drain names the copy that it waits for, and a cluster shutdown cancels it", arguments: liveCopies)
    func drainDuringCopy(activity: VMActivity) async throws {
        try await withRunningVM { rig, qemu in
            let copy = await beginCopy(activity, on: rig.controller)
            #expect(await rig.controller.makeWay(for: .drain) == (activity == .scheduledBackup ? nil : activity))
            #expect(await rig.controller.makeWay(for: .clusterShutdown) == nil)
            #expect(await copy.value?.contains(activity == .scheduledBackup ? "migration" : "shut down") == true)
            await rig.controller.shutDownForDrain(isOverdue: false)
            #expect(qemu.runState == "shutdown")
        }
    }
}
