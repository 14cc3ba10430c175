import Checksums
import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import Membership
import NodeContext

/// Manages the encryption keys of the cluster, and the encryption policy of its volumes. No reply contains a key.
package struct EncryptionService: ClusterComponent {
    package let environment: NodeEnvironment
    package let context: ClusterContext

    package init(environment: NodeEnvironment, context: ClusterContext) { (self.environment, self.context) = (environment, context) }

    /// The endpoints that this component handles.
    package static let routes: [Route<EncryptionService>] = [
        Route(Endpoints.encryptionStatus) { service, _ in try await service.status() },
        Route(Endpoints.addEncryptionKey) { try await $0.addKey($1.body) },
        Route(Endpoints.removeEncryptionKey) { try await $0.removeKey(EncryptionKeyID(rawValue: $1.text("id"))) },
        Route(Endpoints.setVolumeEncryption) { try await $0.setPolicy($1.body) },
    ]

    private func status() async throws(APIError) -> EncryptionStatus {
        let state = try await memberView().state
        let keys = (state.encryptionKeys ?? []).map {
            EncryptionKeyStatus(
                id: $0.id, addedAt: $0.addedAt.date, isCurrent: $0.id == state.currentEncryptionKey?.id, vms: state.users(ofKey: $0.id))
        }
        return EncryptionStatus(keys: keys, requiredVolumes: state.volumesRequiringEncryption)
    }

    private func addKey(_ request: AddEncryptionKeyRequest) async throws(APIError) -> EncryptionKeyStatus {
        if let problem = EncryptionKey.problem(of: request.key) { throw error(.invalid, problem) }
        let id = EncryptionKeyID(rawValue: String(FileChecksum(.sha256, of: Data(request.key.exposed.utf8)).digits.prefix(16)))
        let key = EncryptionKey(id: id, secret: request.key, addedAt: WallTime(Date()))
        try await change(.changeEncryption(change: .addKey(key: key, isCurrent: request.isCurrent)))
        guard let added = try await status().keys.first(where: { $0.id == id }) else {
            throw error(.refused, "Another request has removed the key \(id). Add it again.")
        }
        return added
    }

    private func removeKey(_ id: EncryptionKeyID) async throws(APIError) {
        // The message omits the argument, which may be a key by mistake.
        guard try await memberView().state.encryptionKey(id) != nil else {
            throw error(.notFound, "There is no encryption key with this ID. See: apus encryption status")
        }
        try await change(.changeEncryption(change: .removeKey(id: id)))
    }

    private func setPolicy(_ request: VolumeEncryptionRequest) async throws(APIError) -> EncryptionStatus {
        let volumes = try await memberView().state.volumes
        guard let disk = volumes.first(where: { $0.value == request.volume || $0.key.rawValue == request.volume })?.key else {
            throw error(.notFound, "There is no volume \(request.volume). See: apus disk list")
        }
        try await change(.changeEncryption(change: .setRequired(disk: disk, isRequired: request.isRequired)))
        return try await status()
    }
}
