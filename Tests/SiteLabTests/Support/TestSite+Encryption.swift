import ClusterAPI
import ClusterModel
import NodeClient

@testable import ClusterTesting

extension TestSite {
    /// Adds the current key of the site, which repeats two hexadecimal digits.
    @discardableResult
    func addEncryptionKey(_ digits: String) async throws -> EncryptionKeyID {
        let request = AddEncryptionKeyRequest(key: Secret(String(repeating: digits, count: 32)), isCurrent: true)
        return try await client().call(Endpoints.addEncryptionKey, body: request).id
    }
}
