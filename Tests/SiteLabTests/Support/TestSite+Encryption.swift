import ClusterAPI
import ClusterModel
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

extension TestSite {
    /// Adds the current key of the site, which repeats two hexadecimal digits.
    @discardableResult
    func addEncryptionKey(_ digits: String) async throws -> EncryptionKeyID {
        let request = AddEncryptionKeyRequest(key: Secret(String(repeating: digits, count: 32)), isCurrent: true)
        return try await client().call(Endpoints.addEncryptionKey, body: request).id
    }

    /// Whether the SAN's backing file of the volume `csv1` contains a text.
    func volumeContains(_ text: String) async throws -> Bool {
        let result = try await lab.san.exec(["grep", "-qF", text, lab.backingFile(lun: 2)], seconds: 240)
        try #require(result.code <= 1, "\(result.errors)")
        return result.isSuccess
    }
}
