import ClusterModel
import Lab
import LabTesting
import NodeClient

/// Plays one story on the lab of its suite.
///
/// It begins and ends with a whole cluster. While it goes on all nodes are watched, so that never two partitions are open, and somebody
/// changes the configuration all the time; at the end every change that was acknowledged is in the history of every node.
func story(_ body: (ClusterStage) async throws -> Void) async throws {
    let stage = try ClusterStage.get()
    try await stage.heal()
    try await stage.settle()
    try await stage.waitForDisks()
    let watch = PartitionWatch(stage)
    let writer = ChangeWriter(stage)
    var failure: (any Error)?
    do {
        try await writer.begun()
        try await body(stage)
    } catch { failure = error }
    try await stage.heal()
    await writer.stop()
    await watch.verify()
    // What went wrong first says most.
    if let failure { throw failure }
    try await stage.settle()
    try await writer.verify()
}

extension ClusterStage {
    /// Waits until each node has read its disks. After an outage of the SAN, a node has its vote back before it has done that.
    ///
    /// A power cut during those reads would be a second, unplanned fault: tgt answers no other node while it has unsent data for a dead one.
    fileprivate func waitForDisks() async throws {
        guard lab.description.storage.hasSAN else { return }
        for node in nodes {
            // The request fails until the node has a new session.
            let hasDisks = try await eventually(within: Self.patience) {
                (try? await client(of: node).waiting(.seconds(30)).disks())?.isEmpty == false
            }
            if !hasDisks { throw MissedDeadline("\(node) does not see the disks of the SAN.") }
        }
    }
}
