import ClusterModel
import Foundation
import Lab
import Testing

@testable import ClusterTesting

/// Sixteen nodes, as many as Apus is made for: they form a cluster and stay one, also without one of them.
///
/// Two processors are just enough for what sixteen Corosyncs and services do when nothing happens, so there any fault may last for ever.
@Suite(
    .serialized, .cluster(nodes: 16, hasWitness: true), .enabled(if: geteuid() == 0, "The lab needs root."),
    .enabled(
        if: Extent.isFull || ProcessInfo.processInfo.activeProcessorCount >= 8,
        "Needs a processor for every two nodes; APUS_CLUSTER=1 asks for it all the same."), .tags(.failureDetection, .exclusive))
struct ManyNodeTests {
    @Test("they stay, and go on when one is lost")
    func formAndStay() async throws {
        try await story { stage in
            try await Task.sleep(for: .seconds(20))
            try await stage.wait(open: stage.nodes, "after 20 s")
            let lost = stage.nodes[7]
            try await stage.powerOff([lost])
            try await stage.wait(open: stage.others(lost), "one lost")
        }
    }
}
