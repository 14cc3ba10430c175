import ClusterAPI
import ClusterModel
import MachineRules
import VMProcess

/// An optional capability of a VM that follows the lifecycle of its QEMU process (decision 0141).
///
/// Each controller has one instance of each feature, and calls it on its own actor. A feature does nothing for a VM that does not use it.
protocol VMFeature {
    /// Runs before an operation that has the lock and was admitted.
    func admit(_ vm: isolated some FeatureHandle, _ operation: VMOperation) async throws(APIError)
    /// Runs before a boot or the restore of a saved state changes the disks.
    func willBoot(_ vm: isolated some FeatureHandle) async throws
    /// Reserves what a new QEMU process needs on this node.
    func prepare(_ vm: isolated some FeatureHandle, for launch: Launch) async throws
    /// Checks a launch after all features have made their reservations.
    func verify(_ vm: isolated some FeatureHandle, _ launch: Launch) throws
    /// Configures a new QEMU process, before its guest runs or its memory arrives.
    func started(_ vm: isolated some FeatureHandle, _ local: LocalMachine, for launch: Launch) async throws
    /// Follows a change of the VM's QEMU process: a launch, an adoption, a replacement or an exit.
    func processChanged(_ vm: isolated some FeatureHandle)
    /// Continues the work of an earlier node service on its QEMU process.
    func adopted(_ vm: isolated some FeatureHandle) async
    /// Runs in each round of reconciliation while the VM has a QEMU process in its expected state.
    func reconcile(_ vm: isolated some FeatureHandle, with local: LocalMachine) async
    /// Frees the reservations after a failed launch, after the process has ended, and when the VM leaves the node. It is idempotent.
    func release(_ vm: isolated some FeatureHandle)
    /// Ends background work when the node service stops. The guest keeps running.
    func close(_ vm: isolated some FeatureHandle) async

    /// The condition that the admission rule must consider; nil if there is none.
    func activity(of vm: isolated some FeatureHandle) -> VMActivity?
    /// Adds the state of the feature to the status of the VM.
    ///
    /// Implementations must be `async` too: Swift 6.3 crashes on a synchronous one.
    func describe(_ vm: isolated some FeatureHandle, in status: inout VMStatus) async
}

extension VMFeature {
    func admit(_ vm: isolated some FeatureHandle, _ operation: VMOperation) async throws(APIError) {}
    func willBoot(_ vm: isolated some FeatureHandle) async throws {}
    func prepare(_ vm: isolated some FeatureHandle, for launch: Launch) async throws {}
    func verify(_ vm: isolated some FeatureHandle, _ launch: Launch) throws {}
    func started(_ vm: isolated some FeatureHandle, _ local: LocalMachine, for launch: Launch) async throws {}
    func processChanged(_ vm: isolated some FeatureHandle) {}
    func adopted(_ vm: isolated some FeatureHandle) async {}
    func reconcile(_ vm: isolated some FeatureHandle, with local: LocalMachine) async {}
    func release(_ vm: isolated some FeatureHandle) {}
    func close(_ vm: isolated some FeatureHandle) async {}
    func activity(of vm: isolated some FeatureHandle) -> VMActivity? { nil }
}

/// The features of one VM.
struct VMFeatures {
    let passthrough = Passthrough()
    let memory = DynamicMemory()
    let checkpointing = Checkpointing()

    /// The order of all steps except `release` and `close`. A missing device rejects a start before other guests shrink for it.
    var all: [any VMFeature] { [passthrough, memory, checkpointing] }

    /// Releases the features in reverse order.
    func release(_ vm: isolated some FeatureHandle) { for feature in all.reversed() { feature.release(vm) } }
}
