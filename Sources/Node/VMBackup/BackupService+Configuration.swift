import ClusterAPI
import ClusterModel
import Foundation
import Membership
import NodeContext

/// The configuration as a file, and what comes back from it.
extension BackupService {
    public func backUpCluster() async throws(APIError) -> ClusterBackupFile {
        _ = try await memberView()
        guard let state = await context.engine.currentConfiguration(), let backup = ClusterBackup(of: state) else {
            throw error(
                .refused, "\(node) has no quorum, so its configuration may be out of date. Use another node. See: apus cluster status")
        }
        do { return try ClusterBackupFile(backup, madeAt: Date(), apusVersion: ApusVersion.current) } catch {
            throw translate(error, while: "Backing up the cluster configuration")
        }
    }

    public func restoreCluster(_ request: RestoreClusterRequest) async throws(APIError) -> ClusterChange {
        let member = try requireMember()
        let restoration = try restoration(request)
        guard restoration.file.configuration.cluster.id != member.clusterID else {
            throw error(
                .refused,
                "The backup belongs to this cluster. To undelete a VM, use: apus vm restore NAME")
        }
        return try await begin(.restoreCluster, of: restoration.file.configuration.cluster.name.rawValue) { report in
            try await restoration.run(report)
        }
    }

    /// Reads the file, and refuses what cannot be done whatever is found later.
    package func restoration(_ request: RestoreClusterRequest) throws(APIError) -> ClusterRestoration {
        let file: ClusterBackupFile
        do { file = try ClusterBackupFile(request.backup) } catch { throw self.error(.invalid, "\(error)") }
        guard request.formerNodesAreOff else {
            let nodes = file.configuration.nodes.map(\.name.rawValue).joined(separator: ", ")
            throw error(
                .refused,
                "The nodes of cluster \(file.configuration.cluster.name) must be permanently powered off or erased: \(nodes). "
                    + "Apus cannot verify this. Confirm it with --former-nodes-are-off.")
        }
        return restoration(of: file, startsMachines: request.start == true)
    }
}
