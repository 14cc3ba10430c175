import ClusterModel
import Corosync
import Crypto
import Foundation

extension ClusterMember {
    /// Derives a key that only members of the cluster know. It changes when a node is evicted.
    ///
    /// - Parameter use: The purpose of the key. Each purpose gets a different key.
    func key(for use: String) throws -> [UInt8]? {
        try corosyncKey().map { secret in
            HKDF<SHA256>.deriveKey(
                inputKeyMaterial: SymmetricKey(data: secret), info: Array("apus \(use) \(settings.cluster.uuidString.lowercased())".utf8),
                outputByteCount: 32
            ).withUnsafeBytes { Array($0) }
        }
    }

    /// The Corosync key from the configuration, or from the key file if the configuration has none yet.
    private func corosyncKey() throws -> [UInt8]? {
        if let key = configuration.corosyncKey { return Data(base64Encoded: key.exposed).map { [UInt8]($0) } }
        return try CorosyncFiles(folder: settings.corosyncFolder).key()
    }
}
