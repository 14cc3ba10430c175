import MachineRules
import TestSupport
import Testing

@Suite("Admission rule")
struct AdmissionTests {
    @Test("Nothing urgent waits for a bulk copy", arguments: VMActivity.allCases.filter(\.isBulkCopy) + [.siteMove, .liveRestore])
    func urgent(activity: VMActivity) {
        for operation: VMOperation in [.powerOff, .shutDown, .hostShutdown, .clusterShutdown, .failover, .restartAfterCrash, .growDisk] {
            #expect([.run, .cancel].contains(operation.admission(during: activity)), "\(operation)")
        }
    }

    @Test("A drain cancels only work that resumes")
    func drain() { #expect(VMActivity.allCases.filter { VMOperation.drain.admission(during: $0) == .cancel } == [.scheduledBackup]) }

    @Test("Nothing uses the disks beside a copy or a migration", arguments: VMOperation.allCases.filter { $0.access >= .process })
    func disks(operation: VMOperation) {
        for activity in VMActivity.allCases.filter(\.isBulkCopy) + [.creation, .migration, .siteMove, .handover] {
            #expect(operation.admission(during: activity) != .run, "\(activity)")
        }
    }

    @Test("Nothing starts from or copies inconsistent disks")
    func consistency() {
        for operation: VMOperation in [.start, .restartAfterCrash, .backUp, .clone, .snapshot, .convertDisks, .moveToSite, .replicate] {
            #expect(operation.admission(during: .interruptedRevert) != .run, "\(operation)")
            // A conversion preserves the content, so a replica allows it.
            #expect(operation.admission(during: .standby) == (operation == .convertDisks ? .run : .refuse), "\(operation)")
        }
    }

    @Test("A template refuses exactly the operations that run its guest or change it")
    func template() {
        let refused: Set<VMOperation> = [.start, .restart, .restartAfterCrash, .control, .change, .snapshot, .replaceQEMU, .buildStandby]
        for operation in VMOperation.allCases {
            let expected: OperationAdmission = refused.contains(operation) ? .refuse : .run
            #expect(operation.admission(during: .template) == expected, "\(operation)")
        }
    }

    @Test("Passthrough refuses exactly the operations that always transfer the memory")
    func passthrough() {
        let refused: Set<VMOperation> = [.save, .migrate, .rescue, .replaceQEMU, .buildStandby]
        for operation in VMOperation.allCases {
            #expect(operation.admission(during: .passthrough) == (refused.contains(operation) ? .refuse : .run), "\(operation)")
        }
    }

    @Test("Nothing that copies or changes the disks runs during checkpoints, and a power-off does not wait for the log")
    func checkpointing() {
        func operations(_ admission: OperationAdmission) -> Set<VMOperation> {
            Set(VMOperation.allCases.filter { $0.admission(during: .checkpointing) == admission })
        }
        #expect(Set(operations(.run).filter { $0.access >= .process }) == [.start, .buildStandby])
        #expect(operations(.refuse) == [.replicate, .moveToSite, .replaceQEMU, .moveDisks, .convertDisks])
        #expect(operations(.run).isSuperset(of: [.control, .editMetadata]))
        #expect(operations(.cancel) == [.powerOff, .failover])
        #expect(operations(.suspend).isSuperset(of: [.migrate, .drain, .backUp, .snapshot, .restartAfterCrash]))
        for activity in VMActivity.allCases where activity != .checkpointing {
            #expect([.wait, .refuse].contains(VMOperation.buildStandby.admission(during: activity)), "\(activity)")
            #expect(!VMOperation.allCases.contains { $0.admission(during: activity) == .suspend }, "\(activity)")
        }
    }

    @Test("The tables in the manual match the rule")
    func manual() throws {
        let tables = [true, false].map { isBulk in table(VMActivity.allCases.filter { $0.isBulkCopy == isBulk }) }.joined(separator: "\n")
        let page = Checkout.url("Docs/tasks.md")
        try expectGenerated(tables, in: page, between: "<!-- admission tables -->\n", and: "<!-- end of admission tables -->")
    }

    private func table(_ activities: [VMActivity]) -> String {
        let head = ["During:"] + activities.map { $0 == .shortOperation ? "short operation" : $0.noun }
        let rows = VMOperation.allCases.compactMap { operation in
            title(of: operation).map { [$0] + activities.map { cell(operation.admission(during: $0)) } }
        }
        return ([head, head.map { _ in "---" }] + rows).map { "| \($0.joined(separator: " | ")) |\n" }.joined()
    }

    private func cell(_ admission: OperationAdmission) -> String {
        switch admission {
        case .run: "runs"
        case .wait: "waits"
        case .refuse: "refused"
        case .finishFirst: "completes it"
        case .cancel: "**cancels it**"
        case .suspend: "**suspends it**"
        }
    }

    /// nil for operations that an administrator does not see.
    private func title(of operation: VMOperation) -> String? {
        switch operation {
        case .start: "Start"
        case .restart: "Restart"
        case .shutDown: "Stop"
        case .powerOff: "Stop or restart with `--force`"
        case .save: "Save, or discard a saved state"
        case .migrate: "Migrate"
        case .moveToSite: "Move to another site"
        case .change: "Change the definition, add vCPUs or memory, or delete a disk"
        case .snapshot: "Create, delete or revert a snapshot"
        case .clone: "Clone"
        case .backUp: "Back up"
        case .moveDisks: "Move, encrypt or decrypt disks"
        case .convertDisks: "Convert disks"
        case .replaceQEMU: "Replace QEMU"
        case .delete: "Delete"
        case .control: "Pause, resume or reset"
        case .editTemplate: "Rename a template or convert it to a VM"
        case .editMetadata: "Change only the tags or the description"
        case .replicate: "Replication cycle"
        case .growDisk: "Growth of a thin disk"
        case .resizeMemory: "Resize of dynamic memory"
        case .buildStandby: "New standby for fault tolerance"
        case .restartAfterCrash: "Automatic restart"
        case .drain: "Node drain"
        case .rescue: "Migration after I/O errors"
        case .hostShutdown: "Host shutdown"
        case .clusterShutdown: "Cluster shutdown"
        case .failover: "Failover"
        case .create, .reconcile, .step: nil
        }
    }
}
