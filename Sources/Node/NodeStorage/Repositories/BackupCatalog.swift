import ClusterAPI
import ClusterModel
import Foundation
import NodeContext
import Restic
import VMDefinitions

/// A backup, and where it lies.
package struct FoundBackup: Sendable {
    package var repository: ResticRepository
    package var backup: ResticRepository.Backup

    /// Whether the last check of the repository found it damaged.
    package var isDamaged = false

    package init(repository: ResticRepository, backup: ResticRepository.Backup, isDamaged: Bool = false) {
        self.repository = repository
        self.backup = backup
        self.isDamaged = isDamaged
    }

    /// The UUID of the restored VM: that of the original, unless an existing or deleted VM has it.
    package func restoredID(among known: [VMDefinition]) -> UUID {
        known.contains { $0.id == backup.machineID } ? UUID() : backup.machineID
    }

    package var kept: KeptBackup {
        var kept = KeptBackup(id: backup.id, date: backup.date, machine: backup.machine, plan: backup.plan)
        (kept.machineID, kept.repository, kept.isDamaged) = (backup.machineID, repository.location, isDamaged ? true : nil)
        return kept
    }
}

/// Opens the cluster's backup repositories, and finds backups in them.
package struct BackupCatalog: NodeComponent {
    package let environment: NodeEnvironment

    package init(environment: NodeEnvironment) {
        self.environment = environment
    }

    /// A restarted service adopts its VMs before it has loaded the plans and keys. Returns nil on a node without a cluster.
    private func loadedState() async throws(APIError) -> ClusterState? {
        registry.nodeID == nil ? nil : try await registry.loadedState(on: node)
    }

    /// The repository that a plan writes to. Refuses another repository at its location, such as one below an unmounted share.
    package func repository(of plan: BackupPlanName) async throws(APIError) -> ResticRepository {
        guard let location = try await loadedState()?.backups?.plans[plan]?.plan.repository else {
            throw error(.notFound, "There is no backup plan \(plan). See: apus backup list")
        }
        return try await identifiedRepository(at: location)
    }

    /// A known repository, after a test that it is the one that the cluster has recorded. Records the ID of an older plan's repository.
    package func identifiedRepository(at location: String) async throws(APIError) -> ResticRepository {
        let repository = try await repository(at: location)
        do {
            let id = try await repository.open()
            guard let state = await registry.state else { return repository }
            var record = state.backups?.repositories?[location] ?? BackupRepository(id: nil)
            if let known = record.id {
                guard known == id else { throw otherRepository(at: location, id, insteadOf: known) }
            } else {
                record.id = id
                let change = BackupChange.setRepository(location: location, repository: record, login: nil)
                try await registry.settle(.changeBackups(change: change), requestedBy: nil) {
                    $0.backups?.repositories?[location]?.id == id
                }
            }
            return repository
        } catch { throw translate(error, while: "Opening the repository") }
    }

    package func otherRepository(at location: String, _ id: String, insteadOf known: String) -> APIError {
        error(
            .refused,
            "\(node) finds repository \(id.prefix(8)) in \(location), but the cluster uses repository \(known.prefix(8)). Check that the "
                + "right share is mounted. To change to this repository, run `apus backup add PLAN --new-repository`.")
    }

    /// The record of a repository with the connection settings of a request. Rejects settings that the cluster cannot store.
    package func proposedRecord(for access: RepositoryAccess, in state: ClusterState?) throws(APIError) -> BackupRepository {
        if let problem = access.s3?.validationError(for: access.location) { throw error(.invalid, problem) }
        var record = state?.backups?.repositories?[access.location] ?? BackupRepository(id: nil)
        record.updateConnection(s3: access.s3, proxyLogin: access.proxyLogin)
        guard record.proxyLogin == nil || record.s3?.proxy != nil else {
            throw error(.invalid, "A proxy login needs an S3 repository with a proxy. Specify the proxy with --proxy.")
        }
        return record
    }

    /// The repository at a location, with the stored credentials and settings.
    package func repository(at location: String) async throws(APIError) -> ResticRepository {
        try await repository(for: RepositoryAccess(location: location))
    }

    /// The repository of a request. Credentials and settings that the request omits are the stored ones.
    package func repository(for access: RepositoryAccess) async throws(APIError) -> ResticRepository {
        let state = try await loadedState()
        let location = access.location
        let record = try proposedRecord(for: access, in: state)
        guard let key = access.key ?? state?.backups?.key(of: location) else {
            throw error(.notFound, "The cluster has no key for \(location). Add it: apus backup repository add \(location) --key-file -")
        }
        let login = access.login ?? state?.backups?.logins?[location]
        guard login != nil || RepositoryLocation(location).kind != .s3 else {
            throw error(
                .invalid, "An S3 repository needs a login. Specify the access key with --user and the secret key with --password-file.")
        }
        let ssh = "/etc/apus/ssh_config"
        return ResticRepository(
            location: location, key: key, login: login, s3: record.s3, proxyLogin: record.proxyLogin,
            cache: configuration.directories.state + "/restic", cluster: state?.identity?.id,
            sshConfiguration: FileManager.default.fileExists(atPath: ssh) ? ssh : nil
        ) { [registry] host in
            let names = [host.lowercased(), String(host.lowercased().prefix { $0 != "." })]
            return await registry.state?.nodes.values.first { names.contains($0.name.rawValue.lowercased()) }?.presence.isHarmless == true
        }
    }
}

extension ResticRepository.OpenBackup {
    package func machine() throws -> VMDefinition { try VMDefinitionFile.parse(definition, fileName: "The definition in the backup") }
}

extension NodeSettings {
    /// Where the backup is mounted that a machine is made of.
    package func restoringPlace(of machine: UUID) -> String { directories.runtime + "/restoring/\(machine)" }
    /// What the paths of sockets begin with at which the disks of a backup are shown. Each is its user's alone, who passes through their folder.
    package func socketPrefix(_ name: String) -> String { directories.runtime + "/disk-\(name)-" }
}
