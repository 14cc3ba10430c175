import ClusterAPI
import ClusterModel
import Executors
import NodeClient
import NodeStorage
import SharedDisks

/// The cluster that a backup is of, as far as something of it may still be there.
package struct FormerCluster {
    let backup: ClusterBackup
    let storage: StorageAccess
    /// Of every node's API.
    let port: Int

    /// Every node writes its heartbeat twice a second.
    private static let patience = Duration.seconds(4)
    /// Nodes that joined since the backup have the next numbers.
    private static let newcomers: UInt16 = 16

    /// Looks whether it lives. That nothing is seen proves little: it may have no witness, or be cut off.
    ///
    /// - Returns: What was looked at in vain: a sentence.
    /// - Throws: ``APIError/Code/refused`` when it does.
    package func requireSilence() async throws(APIError) -> String {
        async let nodes = answering()
        let witness = await witness()
        let before = await Self.heartbeats(witness, ids)
        // Ends early when cancelled, and then nothing has moved yet.
        do { try await Task.sleep(for: Self.patience) } catch { throw APIError(.timeout, "The request was canceled.") }
        let moving = await Self.heartbeats(witness, ids).filter { before[$0.key] != $0.value }.keys.sorted()
        let answering = await nodes
        guard answering.isEmpty else {
            throw refusal("its certificates are still presented by \(answering.map(\.rawValue).joined(separator: ", "))")
        }
        guard moving.isEmpty else {
            let names = moving.map { id in backup.nodes.first { $0.id == id }?.name.rawValue ?? "node \(id)" }
            throw refusal("its witness still receives heartbeats from \(names.joined(separator: ", "))")
        }
        let looked = witness == nil ? "" : ", and its witness receives no heartbeats"
        return "No node of the original cluster \(backup.cluster.name) responds\(looked)."
    }

    private func refusal(_ sign: String) -> APIError {
        APIError(
            .refused,
            "The cluster \(backup.cluster.name) is still running: \(sign). Nothing was changed, because two clusters that "
                + "write to one disk corrupt its data. Power off its nodes permanently, or destroy it with `apus cluster destroy "
                + "\(backup.cluster.name)`, then repeat this command."
        )
    }

    private var ids: [NodeID] {
        let last = backup.nodes.map(\.id.rawValue).max() ?? 0
        return (1...last + Self.newcomers).compactMap { NodeID(rawValue: $0) }
    }

    /// nil where there is none, or it has another content by now.
    private func witness() async -> (any WitnessStore)? {
        switch backup.witness {
        case .none: nil
        case .disk(let id):
            if let disk = try? await storage.disk(id) { try? await WitnessVolume.open(disk, cluster: backup.cluster.id) } else { nil }
        case .fileShare(let path): try? await FileShareWitness.open(path, cluster: backup.cluster.id, within: .seconds(3))
        }
    }

    private static func heartbeats(_ witness: (any WitnessStore)?, _ ids: [NodeID]) async -> [NodeID: WitnessHeartbeatReading] {
        (try? await witness?.heartbeats(of: ids)) ?? [:]
    }

    /// Nodes that show the certificate that they had. A host that was installed anew, or left the cluster, has another one.
    private func answering() async -> [NodeName] {
        let isShown = await backup.nodes.mapAtOnce { node in
            guard let address = node.addresses.rings.first, let fingerprint = Self.bytes(node.certificate.fingerprint) else { return false }
            return await CertificateProbe.isShown(fingerprint, at: address, port: port, within: .seconds(3))
        }
        return isShown.filter(\.value).keys.map(\.name).sorted()
    }

    private static func bytes(_ hexadecimal: String) -> [UInt8]? {
        let digits = Array(hexadecimal.filter { $0 != ":" })
        guard digits.count == 64 else { return nil }
        let bytes = stride(from: 0, to: digits.count, by: 2).compactMap { UInt8(String(digits[$0...$0 + 1]), radix: 16) }
        return bytes.count == 32 ? bytes : nil
    }
}
