import ClusterAPI
import ClusterModel
import Foundation
import Membership

/// The configuration as a file, and what comes back from it.
extension MembershipService: BackupOperations {
    public func backUpCluster() async throws(APIError) -> ClusterBackupFile {
        let view = try await memberView()
        guard view.standing.isCurrent, let backup = ClusterBackup(of: view.state) else {
            throw error(.refused, "\(node) has no quorum now, so what it knows may be old. Ask another node. See: apus cluster status")
        }
        do { return try ClusterBackupFile(backup, madeAt: Date(), apusVersion: ApusVersion.current) } catch {
            throw translate(error, while: "Making a backup of the cluster")
        }
    }

    public func restoreCluster(_ request: RestoreClusterRequest) async throws(APIError) -> ClusterChange {
        let member = try requireMember()
        let restoration = try restoration(request)
        guard restoration.file.configuration.cluster.id != member.clusterID else {
            throw error(
                .refused,
                "The backup is of this very cluster. A machine that was deleted comes back with: apus vm restore")
        }
        return try await begin(.restoreCluster, of: restoration.file.configuration.cluster.name.rawValue) { report in
            try await restoration.run(report)
        }
    }

    /// Reads the file, and refuses what cannot be done whatever is found later.
    func restoration(_ request: RestoreClusterRequest) throws(APIError) -> ClusterRestoration {
        let file: ClusterBackupFile
        do { file = try ClusterBackupFile(request.backup) } catch { throw self.error(.invalid, "\(error)") }
        guard request.formerNodesAreOff else {
            let nodes = file.configuration.nodes.map(\.name.rawValue).joined(separator: ", ")
            throw error(
                .refused,
                "The nodes of the cluster \(file.configuration.cluster.name) must be off for good, or erased: \(nodes). Nothing here can prove that, "
                    + "so say it with --former-nodes-are-off.")
        }
        return ClusterRestoration(
            file: file, startsMachines: request.start == true, machines: machines, port: configuration.apiPort, requester: requester)
    }
}
