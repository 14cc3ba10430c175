import ClusterAPI
import ClusterModel
import DurableFiles
import Foundation
import Logging
import NodeClient
import NodeContext
import Synchronization
import VMRuntime

/// Keeps the ``SiteClearance`` in the runtime directory, where it survives a restart of the service but not of the host.
///
/// A host that has rebooted copies it from the other nodes, so the cluster loses it only if all nodes are down at once.
struct ClearanceFile: SitePart {
    let runtime: SiteRuntime

    private var path: String { configuration.directories.runtime + "/site-clearance-1.json" }

    var current: SiteClearance { update { $0 } }

    func add(_ other: SiteClearance) { update { SiteClearance(sites: $0.sites + other.sites, vms: $0.vms + other.vms) } }

    /// Adds what the other nodes know.
    func copyFromPeers() async {
        let others = await peers.answers { (peer) async throws(APIError) in try await peer.call(Endpoints.siteClearance) }
        for other in others.values { add(other) }
    }

    @discardableResult
    func update(_ change: (SiteClearance) -> SiteClearance) -> SiteClearance {
        contacts.clearance.withLock { cached in
            // A missing or damaged file allows nothing.
            let old =
                cached ?? (try? JSONDecoder().decode(SiteClearance.self, from: Data(contentsOf: URL(filePath: path)))) ?? SiteClearance()
            let new = change(old)
            cached = new
            do { if new != old { try DurableFile.replace(path, with: [UInt8](JSONEncoder().encode(new))) } } catch {
                logger.warning("failed to save the site clearance", metadata: ["reason": "\(error)"])
            }
            return new
        }
    }
}
